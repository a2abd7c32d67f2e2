// Command ergosuite runs ergo's own multi-node tests from the module cache, with only the start function replaced. It
// prints how many pass with ergo.StartNode, dist.Start and dist.StartNode, and fails if one that uses no proxy fails
// with dist.StartNode. No test is retried.
//
// Each test runs in its own process and network namespace, because the tests use fixed ports. That needs the commands
// unshare and ip, and root or unprivileged user namespaces.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv/tests/ergosuite/starter"
)

// multiNodeCount is the number of multi-node tests in ergo v1.999.224.
const multiNodeCount = 35

var (
	only   = flag.String("run", "", "run only the tests that match this regular expression")
	starts = flag.String("start", starter.DropIn+","+starter.Ergo+","+starter.Raw, "start functions to use, separated by commas")
	count  = flag.Int("count", 1, "run each test this many times, to measure how often it fails")
	detail = flag.Bool("v", false, "print the duration of each test, and the output of every failure")
)

// result is the outcome of one test with one start function.
type result struct {
	test
	start  string
	passed bool
	took   time.Duration
	output string
}

// required reports whether the test must pass.
func (r *result) required() bool { return r.start == starter.DropIn && !r.usesProxy }

func main() {
	log.SetFlags(0)
	flag.Parse()
	if err := run(); err != nil {
		log.Fatal("ergosuite: ", err)
	}
}

func run() error {
	selected, err := regexp.Compile(*only)
	if err != nil {
		return err
	}
	if out, err := isolated(context.Background(), "true").CombinedOutput(); err != nil {
		return fmt.Errorf("cannot create a network namespace: %w: %s", err, out)
	}
	dir, err := os.MkdirTemp("", "ergosuite")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	binary, tests, err := buildSuite(dir)
	if err != nil {
		return err
	}
	if len(tests) != multiNodeCount {
		return fmt.Errorf("found %d multi-node tests, expected %d", len(tests), multiNodeCount)
	}
	tests = slices.DeleteFunc(tests, func(t test) bool { return !selected.MatchString(t.name) })
	var results []*result
	for start := range strings.SplitSeq(*starts, ",") {
		results = append(results, runAll(binary, start, slices.Repeat(tests, *count))...)
	}
	return report(results)
}

// runAll runs the tests with one start function. They mostly wait, so several run at a time.
func runAll(binary, start string, tests []test) (results []*result) {
	parallel, timeout := 4, 2*time.Minute
	if start == starter.Raw {
		parallel, timeout = len(tests), 10*time.Second
	}
	var group errgroup.Group
	group.SetLimit(parallel)
	for _, t := range tests {
		r := &result{test: t, start: start}
		results = append(results, r)
		group.Go(func() error {
			ctx, cancel := context.WithTimeout(context.Background(), timeout+5*time.Second)
			defer cancel()
			cmd := isolated(ctx, binary, "-test.v", "-test.run=^"+t.name+"$", "-test.timeout="+timeout.String())
			cmd.Env = append(os.Environ(), starter.Env+"="+start, "ERL_EPMD_PORT=")
			began := time.Now()
			out, err := cmd.CombinedOutput()
			r.output, r.took = string(out), time.Since(began)
			r.passed = err == nil && strings.Contains(r.output, "--- PASS: "+t.name+" ")
			return nil
		})
	}
	group.Wait()
	return results
}

// isolated returns a command that runs in a new network namespace, which has only loopback.
func isolated(ctx context.Context, command ...string) *exec.Cmd {
	args := []string{"--net", "sh", "-c", `ip link set lo up && exec "$@"`, "sh"}
	if os.Geteuid() != 0 {
		args = append([]string{"--map-root-user"}, args...)
	}
	return exec.CommandContext(ctx, "unshare", append(args, command...)...)
}

// report prints the counts, and returns an error if a required test has failed.
func report(results []*result) (err error) {
	for _, r := range results {
		if *detail {
			fmt.Printf("%-15s %-60s passed=%-5t %v\n", r.start, r.name, r.passed, r.took.Round(time.Millisecond))
		}
		if !r.passed && (r.required() || *detail && !r.usesProxy) {
			fmt.Printf("--- %s with %s:\n%s\n", r.name, r.start, r.output)
		}
		if !r.passed && r.required() {
			err = errors.Join(err, fmt.Errorf("%s failed with %s", r.name, r.start))
		}
	}
	for _, start := range []string{starter.Ergo, starter.Raw, starter.DropIn} {
		var all, passed, direct, directPassed int
		var names []string
		for _, r := range results {
			if r.start != start {
				continue
			}
			all, passed = all+1, passed+one(r.passed)
			direct, directPassed = direct+one(!r.usesProxy), directPassed+one(!r.usesProxy && r.passed)
			if !r.passed && start != starter.Raw && (start == starter.Ergo || !r.usesProxy) {
				names = append(names, r.name)
			}
		}
		if all > 0 {
			fmt.Printf("%-15s %2d of %d multi-node tests pass; %2d of the %d that use no proxy\n", start+":", passed, all, directPassed, direct)
		}
		if len(names) > 0 {
			fmt.Printf("%-15s failed: %s\n", "", strings.Join(names, ", "))
		}
	}
	return err
}

func one(b bool) int {
	if b {
		return 1
	}
	return 0
}
