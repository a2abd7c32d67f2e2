package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/parts"
)

const sample = `package sample

import (
	"flag"
	"os"
	"testing"
)

var seed = flag.String("seed", "", "")

func TestMain(m *testing.M) {
	if m.Run() == 0 && *seed == "leak" {
		println("a leak")
		os.Exit(1)
	}
}

func TestPasses(t *testing.T) { t.Log("noise") }

func TestSkips(t *testing.T) {
	t.Run("slow", func(t *testing.T) { t.Skip("noise") })
	t.Run("old", func(t *testing.T) { t.Skip("` + parts.OmittedPrefix + `archives") })
}

func TestFails(t *testing.T) {
	t.Parallel()
	t.Run("good", func(t *testing.T) { t.Log("noise") })
	t.Run("bad", func(t *testing.T) { t.Error("first", *seed, os.Getenv("PAXOSKV_SAMPLE")) })
}

func TestFailsToo(t *testing.T) {
	t.Parallel()
	t.Error("second")
}

func TestCrashes(t *testing.T) {
	t.Run("good", func(t *testing.T) {})
	go panic("third")
	select {}
}
`

// runSample runs go test in a nested module of a new repository, and returns each entry of the
// report.
func runSample(t *testing.T, args ...string) (console string, entries []string, err error) {
	t.Chdir(t.TempDir())
	require.NoError(t, exec.Command("git", "init").Run())
	require.NoError(t, os.CopyFS("nested", fstest.MapFS{
		"go.mod":                {Data: []byte("module sample\n")},
		"sample_test.go":        {Data: []byte(sample)},
		"broken/broken_test.go": {Data: []byte("package broken\n\nvar _ = missing\n")},
	}))
	t.Chdir("nested")
	var printed, report strings.Builder
	err = run(args, &printed, &report)
	return printed.String(), strings.Split(report.String(), "-- FAILED: ")[1:], err
}

func TestPassedPackageIsOneLine(t *testing.T) {
	console, entries, err := runSample(t, ".", "-run", "Passes")
	require.NoError(t, err)
	require.Empty(t, entries)
	require.Regexp(t, `^ok\s+sample.*\n$`, console)
}

func TestOmittedTestsAreListed(t *testing.T) {
	console, entries, err := runSample(t, ".", "-run", "Skips")
	require.NoError(t, err)
	require.Empty(t, entries)
	require.Regexp(t, `^ok\s+sample.*\n +TestSkips/old skipped: .* omits archives\n$`, console)
}

func TestEachFailureHasItsOutputAndCommand(t *testing.T) {
	t.Setenv("PAXOSKV_SAMPLE", "7")
	console, entries, err := runSample(t, ".", "-run", "Passes|Fails", "-args", "-seed", "it's $5")
	require.Error(t, err)
	require.Contains(t, console, "second")
	require.Len(t, entries, 2)
	require.Contains(t, entries[1], "second")

	t.Setenv("PAXOSKV_SAMPLE", "")
	output, command, _ := strings.Cut(entries[0], "-- repeat it:\n")
	repeated, err := exec.Command("sh", "-c", "cd .. && "+command).CombinedOutput()
	require.Error(t, err)
	for _, text := range []string{output, string(repeated)} {
		require.Contains(t, text, "first it's $5 7")
		require.NotRegexp(t, "second|noise", text)
	}
}

func TestFailuresWithoutResultAreReported(t *testing.T) {
	for want, args := range map[string][]string{
		"^sample TestCrashes\n.*panic: third":   {"."},
		"^sample \n.*a leak":                    {".", "-run", "Passes", "-seed", "leak"},
		"^sample/broken \n.*undefined: missing": {"./broken"},
	} {
		_, entries, err := runSample(t, args...)
		require.Error(t, err)
		require.Len(t, entries, 1)
		require.Regexp(t, "(?s)"+want, entries[0])
	}
}

func TestExcerptKeepsAssertionBetweenLogs(t *testing.T) {
	log := strings.Repeat("    time=1 level=INFO\n", maxLines)
	short := excerpt(log + "assertion\n" + log + strings.Repeat("stack\n", 10*maxLines) + "result\n")
	require.Regexp(t, "(?s)^assertion\n.*result\n", short)
	require.Less(t, strings.Count(short, "\n"), 2*maxLines)
}

// The logs of Erlang nodes and of ergo have other formats than those of the store.
func TestExcerptOmitsLogsOfAnyFormat(t *testing.T) {
	log := "    a_test.go:2: log of erlang1:\n" + strings.Repeat("        =WARNING REPORT====\n        \n", maxLines)
	cause := "    a_test.go:1: violations:\n        a call has failed\n"
	require.Regexp(t, "^"+cause+cause+`--- FAIL\n\[an excerpt`, excerpt(cause+log+cause+log+"--- FAIL\n"))
}
