// Package parts skips tests and says so: those that need more than Go, unless they are
// asked for, and in "make test" those that take long.
package parts

import (
	"os"
	"slices"
	"strings"
	"testing"
)

const (
	// requireEnv lists the parts that have to run. The test fails if something that they
	// need is missing. The word "all" stands for every part.
	requireEnv = "PAXOSKV_REQUIRE"
	// quickEnv is set by "make test". Without it, go test runs all tests of a package.
	quickEnv = "PAXOSKV_QUICK"
)

// Part is a word of PAXOSKV_REQUIRE.
type Part string

// The parts.
const (
	History  Part = "history"
	Erlang   Part = "erlang"
	Elixir   Part = "elixir"
	Network  Part = "netns"
	Strace   Part = "strace"
	Chromium Part = "chromium"
)

var needs = map[Part]string{
	History:  "git, and the history of the repository",
	Erlang:   "Erlang of OTP 25 and 27",
	Elixir:   "Elixir on OTP 25 and 27",
	Network:  "root, the commands ip and wget, and /dev/net/tun",
	Strace:   "strace",
	Chromium: "Chromium",
}

// Required says whether a part has to run.
func Required(p Part) bool {
	asked := strings.Split(os.Getenv(requireEnv), ",")
	return slices.Contains(asked, string(p)) || slices.Contains(asked, "all")
}

// Environ is the environment for the product: without the variables of the tests, which it would
// name as mistakes.
func Environ() []string {
	return slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "PAXOSKV_") })
}

// Need skips the test unless all of the parts have to run.
func Need(t testing.TB, all ...Part) {
	t.Helper()
	for _, p := range all {
		if !Required(p) {
			t.Skipf("left out: it needs %s; .ci/run runs it, and so does %s=%s", needs[p], requireEnv, p)
		}
	}
}

// Long skips the test in "make test".
func Long(t testing.TB) {
	t.Helper()
	if os.Getenv(quickEnv) != "" {
		t.Skip("left out: it takes long; make check runs it")
	}
}
