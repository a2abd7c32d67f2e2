package main

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// maxLines limits the output of one test in the report. The console has all of it.
const maxLines = 120

var (
	// nodeLog matches the lines that a test copies from the logs of the store's nodes.
	nodeLog = regexp.MustCompile(`^ +(time=|--- process )`)
	// logHeading matches the first line of a message that has the log of a node in any format.
	logHeading = regexp.MustCompile(`: log of `)
)

// withoutLogs removes the logs of nodes. go test indents a message's lines more than its first.
func withoutLogs(lines []string) (rest []string) {
	inLog, headingIndent := false, 0
	for _, line := range lines {
		indent := len(line) - len(strings.TrimLeft(line, " "))
		if !inLog || indent <= headingIndent {
			inLog, headingIndent = logHeading.MatchString(line), indent
		}
		if !inLog && !nodeLog.MatchString(line) {
			rest = append(rest, line)
		}
	}
	return rest
}

// excerpt shortens long output: first by the logs of the nodes, and then by its middle.
func excerpt(output string) string {
	lines := slices.Collect(strings.Lines(output))
	total := len(lines)
	if total <= maxLines {
		return output
	}
	lines = withoutLogs(lines)
	if len(lines) > maxLines {
		lines = slices.Replace(lines, maxLines/2, len(lines)-maxLines/2, "[...]\n")
	}
	return strings.Join(lines, "") + fmt.Sprintf("[an excerpt; the output of the step has all %d lines]\n", total)
}

// settings has the environment variables that determine how tests are built and what they run.
var settings = []string{"GOFLAGS", "CGO_ENABLED", "PAXOSKV_REQUIRE", "PAXOSKV_QUICK", "PAXOSKV_SAMPLE",
	"PAXOSKV_OMIT", "PAXOSKV_NEWEST_BEAM", "CI_BASE"}

// repeatCommand returns the shell command that runs only the failed test, with the settings and
// flags of this run. dir is the working directory, relative to the root of the repository.
func repeatCommand(dir string, args []string, f failure) string {
	var words []string
	for _, name := range settings {
		if value := os.Getenv(name); value != "" {
			words = append(words, name+"="+quote(value))
		}
	}
	words = append(words, "go", "test")
	if dir != "" {
		words = append(words, "-C", quote(dir))
	}
	words = append(words, f.pkg)
	if f.test != "" {
		words = append(words, "-run", quote("^"+f.test+"$"))
	}
	for i := 0; i < len(args); i++ {
		switch arg := args[i]; {
		case arg == "-run" && f.test != "":
			i++
		case arg != "." && !strings.HasPrefix(arg, "./"):
			words = append(words, quote(arg))
		}
	}
	return strings.Join(words, " ")
}

var plainWord = regexp.MustCompile(`^[\w./=,:+-]+$`)

// quote returns text as one word of a shell command.
func quote(text string) string {
	switch {
	case plainWord.MatchString(text):
		return text
	case !strings.ContainsAny(text, "\"$`\\!"):
		return `"` + text + `"`
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
