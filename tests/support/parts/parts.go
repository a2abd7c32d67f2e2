// Package parts skips optional tests and logs the reason: tests that need more than Go unless
// PAXOSKV_REQUIRE selects them, slow tests in "make test", repetitions in "make race", and the
// conditional parts that a run of CI omits.
package parts

import (
	"os"
	"slices"
	"strings"
	"testing"
)

const (
	// requireEnv lists the parts that must run; "all" selects every part. A selected test fails if
	// a prerequisite is missing.
	requireEnv = "PAXOSKV_REQUIRE"
	// quickEnv is set by "make test" and "make race". Without it, go test runs all tests.
	quickEnv = "PAXOSKV_QUICK"
	// quickRace is the value of quickEnv in "make race".
	quickRace = "race"
)

// Part is a group of tests with a common prerequisite, named as in PAXOSKV_REQUIRE.
type Part string

// The parts.
const (
	History  Part = "history"
	Erlang   Part = "erlang"
	Elixir   Part = "elixir"
	Network  Part = "netns"
	Strace   Part = "strace"
	Chromium Part = "chromium"
	Scripts  Part = "scripts"
	Pebble   Part = "pebble"
	Deploy   Part = "deploy"
)

var needs = map[Part]string{
	History:  "git, and the history of the repository",
	Erlang:   "Erlang of OTP 25, OTP 27 and the newest OTP, and a C compiler",
	Elixir:   "Elixir on OTP 25, OTP 27 and the newest OTP",
	Network:  "root, the command ip, and /dev/net/tun",
	Strace:   "strace",
	Chromium: "Chromium",
	Scripts:  "Python 3, and Node.js 18 or later",
	Pebble:   "the ACME test server Pebble",
	Deploy:   "systemd-analyze, and Debian with micromamba for .ci/tools",
}

// Required reports whether PAXOSKV_REQUIRE selects a part.
func Required(p Part) bool {
	asked := strings.Split(os.Getenv(requireEnv), ",")
	return slices.Contains(asked, string(p)) || slices.Contains(asked, "all")
}

// Environ returns the environment without the PAXOSKV_ variables, because cmd/node would report
// those of the tests as unknown.
func Environ() []string {
	return slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "PAXOSKV_") })
}

// Need skips the test unless all given parts are required.
func Need(t testing.TB, all ...Part) {
	t.Helper()
	for _, p := range all {
		if !Required(p) {
			t.Skipf("skipped: needs %s; run it with .ci/run or %s=%s", needs[p], requireEnv, p)
		}
	}
}

// Long skips the test in "make test".
func Long(t testing.TB) {
	t.Helper()
	if os.Getenv(quickEnv) != "" {
		t.Skip("skipped: slow; run it with make check")
	}
}

// Repetition skips the test in "make race", where it would take ten times as long. It is for a case
// of a search whose goroutines, if it starts any, run only code that the remaining cases run too.
func Repetition(t testing.TB) {
	t.Helper()
	if os.Getenv(quickEnv) == quickRace {
		t.Skip("skipped: has no further concurrent code for the race detector; run it with make test")
	}
}
