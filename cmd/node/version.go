package main

import (
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
)

// ergoModule is the one dependency whose version is printed.
const ergoModule = "github.com/ergo-services/ergo"

// version returns the build information, for example "paxoskv v1.2.3 4f2a9c1, ergo v1.999.224,
// go1.26.0". Without a version stamp from go build, the version is "(devel)" and the revision is
// omitted.
func version() string {
	b, ok := debug.ReadBuildInfo()
	if !ok {
		return "paxoskv (unknown)"
	}
	own := []string{"paxoskv", b.Main.Version}
	for _, s := range b.Settings {
		if s.Key == "vcs.revision" {
			own = append(own, s.Value)
		}
	}
	out := strings.Join(slices.DeleteFunc(own, func(s string) bool { return s == "" }), " ")
	for _, m := range b.Deps {
		if m.Path == ergoModule {
			out += ", ergo " + m.Version
		}
	}
	return fmt.Sprintf("%s, %s", out, b.GoVersion)
}
