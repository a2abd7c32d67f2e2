package main

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
)

// testsByDir has the names of tests, by the directory of their package.
type testsByDir map[string][]string

// beamSuites has the test of tests/clients that runs the test files in each directory.
var beamSuites = map[string]string{
	"clients/erlang/paxos_kv/test/": "TestErlangClientUnitTestsPass",
	"clients/elixir/test/":          "TestElixirClientSuitePasses",
}

// changedTests compares the working tree with the commit at which it has branched from base.
func changedTests(base string) (testsByDir, error) {
	commit, err := git("merge-base", base, "HEAD")
	if err != nil {
		return nil, err
	}
	commit = strings.TrimSpace(commit)
	added, err := gitFiles("ls-files", "--others", "--exclude-standard")
	if err != nil {
		return nil, err
	}
	edited, err := gitFiles("diff", "--name-only", "--no-renames", commit)
	if err != nil {
		return nil, err
	}
	before, err := declarationsAt(commit)
	if err != nil {
		return nil, err
	}
	files := append(edited, added...)
	tests := make(testsByDir)
	for _, file := range files {
		dir := path.Dir(file)
		if _, seen := tests[dir]; seen || !isTestFile(file) {
			continue
		}
		now, err := declarationsIn(dir)
		if err != nil {
			return nil, err
		}
		tests[dir] = affectedTests(now, func(d declaration) bool { return slices.Contains(files, d.file) && !before[d.code] })
	}
	for dir, test := range beamSuites {
		isChanged := slices.ContainsFunc(files, func(file string) bool { return strings.HasPrefix(file, dir) })
		if isChanged && !slices.Contains(tests["tests/clients"], test) {
			tests["tests/clients"] = append(tests["tests/clients"], test)
		}
	}
	return tests, nil
}

// declarationsAt returns the code that the edited and deleted test files had at a commit. It is one
// set for all files, so a test that has only moved is unchanged.
func declarationsAt(commit string) (map[string]bool, error) {
	files, err := gitFiles("diff", "--name-only", "--no-renames", "--diff-filter=MD", commit, "--", "*_test.go")
	if err != nil {
		return nil, err
	}
	code := make(map[string]bool)
	for _, file := range files {
		source, err := git("show", commit+":"+file)
		if err != nil {
			return nil, err
		}
		declarations, err := parse(file, source)
		if err != nil {
			return nil, err
		}
		for _, d := range declarations {
			code[d.code] = true
		}
	}
	return code, nil
}

func isTestFile(file string) bool {
	return strings.HasSuffix(file, "_test.go") && !strings.Contains(file, "testdata/")
}

// gitFiles runs a command of git that lists files.
func gitFiles(command string, args ...string) ([]string, error) {
	out, err := git(append([]string{command, "-z"}, args...)...)
	return strings.FieldsFunc(out, func(r rune) bool { return r == 0 }), err
}

func git(args ...string) (string, error) {
	cmd := exec.Command("git", args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w", strings.Join(args, " "), err)
	}
	return string(out), nil
}
