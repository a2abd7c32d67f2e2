package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// event is a line of go test -json: see "go doc test2json" and "go help buildjson".
type event struct {
	Action, Package, Test, Output string
	ImportPath, FailedBuild       string
}

// failure is a failed top-level test, or with an empty test a package that has failed outside its
// tests.
type failure struct{ pkg, test, output string }

// packageRun has the output of a running package.
type packageRun struct {
	events []event
	// suspects has the tests and subtests that have started, and have neither passed nor been
	// skipped. After a panic or a timeout, go test reports no result for them.
	suspects map[string]bool
}

// collect reads the events of go test. It prints the result of each package, the tests of
// omitted parts and the output of the failures, or with verbose all output.
func collect(events io.Reader, console io.Writer, verbose bool) (failures []failure, err error) {
	running, buildOutput := make(map[string]*packageRun), make(map[string]string)
	for lines := bufio.NewReader(events); ; {
		line, err := lines.ReadBytes('\n')
		if err == io.EOF {
			return failures, nil
		} else if err != nil {
			return failures, err
		}
		var e event
		if json.Unmarshal(line, &e) != nil {
			e.Output = string(line)
		}
		if verbose || e.Package == "" {
			fmt.Fprint(console, e.Output)
		}
		if e.Package == "" {
			buildOutput[e.ImportPath] += e.Output
			continue
		}
		if running[e.Package] == nil {
			running[e.Package] = &packageRun{suspects: make(map[string]bool)}
		}
		p := running[e.Package]
		p.add(e)
		if e.Test != "" || e.Action != "pass" && e.Action != "fail" {
			continue
		}
		delete(running, e.Package)
		if !verbose {
			fmt.Fprint(console, p.result(e.Action == "pass"), p.omissions())
		}
		if e.FailedBuild != "" {
			failures = append(failures, failure{pkg: e.Package, output: buildOutput[e.FailedBuild]})
		} else if e.Action == "fail" {
			failures = append(failures, p.failures(e.Package)...)
		}
	}
}

func (p *packageRun) add(e event) {
	switch e.Action {
	case "run", "cont":
		p.suspects[e.Test] = true
	case "pass", "skip", "pause":
		delete(p.suspects, e.Test)
	case "output":
		if !strings.HasPrefix(e.Output, "=== ") {
			p.events = append(p.events, e)
		}
	}
}

// result returns what go test prints for the package without -v.
func (p *packageRun) result(passed bool) string {
	if passed {
		return p.events[len(p.events)-1].Output
	}
	return p.outputOf(func(string) bool { return true })
}

// omissions returns a line for each test of an omitted part. Subtests share the line of their test,
// because there are hundreds of mutants.
func (p *packageRun) omissions() string {
	type omission struct{ test, part string }
	skipped := make(map[omission][]string)
	for _, e := range p.events {
		if _, part, found := strings.Cut(e.Output, parts.OmittedPrefix); found {
			test, _, _ := strings.Cut(e.Test, "/")
			o := omission{test, part}
			skipped[o] = append(skipped[o], e.Test)
		}
	}
	var lines []string
	for o, tests := range skipped {
		subject := tests[0]
		if len(tests) > 1 {
			subject = fmt.Sprintf("%s: %d subtests", o.test, len(tests))
		}
		lines = append(lines, fmt.Sprintf("    %s %s%s", subject, parts.OmittedPrefix, o.part))
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}

func (p *packageRun) failures(pkg string) (failures []failure) {
	for _, test := range slices.Sorted(maps.Keys(p.suspects)) {
		if !strings.Contains(test, "/") {
			output := p.outputOf(func(name string) bool { return strings.HasPrefix(name+"/", test+"/") })
			failures = append(failures, failure{pkg, test, output})
		}
	}
	if len(failures) == 0 {
		return []failure{{pkg: pkg, output: p.result(false)}}
	}
	return failures
}

// outputOf returns the output of the selected suspects, and what the package has printed outside
// its tests. The latter includes a crash, which go test attributes to the last test with output.
func (p *packageRun) outputOf(isSelected func(test string) bool) string {
	var output strings.Builder
	hasCrashed := false
	for _, e := range p.events {
		hasCrashed = hasCrashed || strings.HasPrefix(e.Output, "panic: ") || strings.HasPrefix(e.Output, "fatal error: ")
		if e.Test == "" || hasCrashed || p.suspects[e.Test] && isSelected(e.Test) {
			output.WriteString(e.Output)
		}
	}
	return output.String()
}
