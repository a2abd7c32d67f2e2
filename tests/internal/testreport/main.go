// Command testreport runs go test, and appends each failed test to a report, with the test's output
// and the command that repeats it. .ci/run ends with that report.
//
//	TEST_REPORT=FILE testreport ARGUMENT...
//
// The arguments are those of go test, with packages given as relative paths.
package main

import (
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"slices"
	"strings"
)

func main() {
	log.SetFlags(0)
	report, err := os.OpenFile(os.Getenv("TEST_REPORT"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		log.Fatalf("cannot open the report: %v; set TEST_REPORT to a file", err)
	}
	if err := errors.Join(run(os.Args[1:], os.Stdout, report), report.Close()); err != nil {
		log.Fatal("go test: ", err)
	}
}

// run returns an error if go test fails.
func run(args []string, console, report io.Writer) error {
	prefix, err := exec.Command("git", "rev-parse", "--show-prefix").Output()
	if err != nil {
		return fmt.Errorf("finding the root of the repository: %w", err)
	}
	dir := strings.TrimSpace(string(prefix))
	cmd := exec.Command("go", append([]string{"test", "-json"}, args...)...)
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	failures, err := collect(events, console, slices.Contains(args, "-v"))
	for _, f := range failures {
		fmt.Fprintf(report, "\n-- FAILED: %s %s\n%s-- repeat it:\n%s\n", f.pkg, f.test, excerpt(f.output), repeatCommand(dir, args, f))
	}
	return errors.Join(err, cmd.Wait())
}
