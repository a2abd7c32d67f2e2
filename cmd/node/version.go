package main

import (
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
)

// ergoModule is the module that says most about a node, besides the program's own.
const ergoModule = "github.com/ergo-services/ergo"

// version says what the program was built from: "paxoskv v1.2.3 4f2a9c1, ergo v1.999.224,
// go1.26.0". Without a version stamp from go build it has "(devel)" and no revision.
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
