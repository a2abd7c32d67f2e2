// Command ergosuite runs ergo's own multi-node tests from the module cache, with only the start
// function replaced. It prints how many pass with ergo.StartNode, dist.Start and dist.StartNode,
// and fails if one that uses no proxy fails with dist.StartNode. No run is repeated because it
// failed.
//
// Each test runs in its own process and network namespace, because the tests use fixed ports. That
// needs the commands unshare and ip, and root or unprivileged user namespaces.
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
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/paxoskv/paxoskv/tests/ergosuite/starter"
)

// multiNodeCount is the number of multi-node tests in ergo v1.999.224.
const multiNodeCount = 35

// racy lists the tests that have a race inside ergo, and so fail now and then on any network stack.
var racy = map[string]string{
	"TestNodeResolveExtra": "the test reconnects before the peer may have noticed the disconnection",
	"TestRaftAppend":       "gen.Raft records a request only after sending it",
	"TestRaftGet":          "gen.Raft records a request only after sending it",
	"TestRaftLeader":       "gen.Raft's election can stall, or exclude the highest serial",
	"TestStageDistributed": `a busy gen.Server may exit with "kill" instead of the given reason`,
}

// A racy test runs racyRuns times, on one CPU, and passes if racyPasses of the runs do.
const racyRuns, racyPasses = 7, 2

// maxBusy limits the concurrent runs, so that the tests' timeouts of 2 s hold.
const maxBusy = 4

// heavy lists the tests that must do much work within such a timeout. Each runs alone.
var heavy = []string{"TestNodeFragmentation", "TestSagaDist"}

var (
	only   = flag.String("run", "", "run only the tests that match this regular expression")
	starts = flag.String("start", starter.Ergo+","+starter.Raw+","+starter.DropIn, "start functions to use, separated by commas")
	detail = flag.Bool("v", false, "print the result of each test, and the output of every failure")
)

// result is the outcome of one test with one start function.
type result struct {
	test
	start string
	runs  int

	mu       sync.Mutex
	failures []string // the output of each failed run
}

func (r *result) passed() bool { return r.runs-len(r.failures) >= min(r.runs, racyPasses) }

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
	return report(runAll(binary, strings.Split(*starts, ","), tests))
}

// runAll runs the tests with each start function.
func runAll(binary string, starts []string, tests []test) (results []*result) {
	var all sync.WaitGroup
	busy := semaphore.NewWeighted(maxBusy)
	// launch starts a run once it has the slots. It frees them when the run ends, or after hold: a
	// run that takes longer only waits for its timeout.
	launch := func(slots int64, hold time.Duration, run func()) {
		_ = busy.Acquire(context.Background(), slots) // fails only if the context ends
		release := sync.OnceFunc(func() { busy.Release(slots) })
		time.AfterFunc(hold, release)
		all.Go(func() {
			defer release()
			run()
		})
	}
	for _, start := range starts {
		for _, t := range tests {
			r := &result{test: t, start: start, runs: 1}
			results = append(results, r)
			switch {
			case start == starter.Raw:
				launch(1, 100*time.Millisecond, func() { r.run(binary, 10*time.Second) })
			case racy[t.name] != "":
				r.runs = racyRuns
				for range r.runs {
					launch(1, 500*time.Millisecond, func() { r.run(binary, 20*time.Second, "GOMAXPROCS=1") })
				}
			case slices.Contains(heavy, t.name):
				launch(maxBusy, time.Minute, func() { r.run(binary, time.Minute) })
			case t.callsExit:
				launch(1, 3*time.Second, func() { r.run(binary, time.Minute, "GOMAXPROCS=1", "GODEBUG=asyncpreemptoff=1") })
			default:
				launch(1, 3*time.Second, func() { r.run(binary, time.Minute) })
			}
		}
	}
	all.Wait()
	return results
}

// run runs the test once.
func (r *result) run(binary string, timeout time.Duration, env ...string) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout+5*time.Second)
	defer cancel()
	cmd := isolated(ctx, binary, "-test.v", "-test.run=^"+r.name+"$", "-test.timeout="+timeout.String())
	cmd.Env = append(append(os.Environ(), env...), starter.Env+"="+r.start, "ERL_EPMD_PORT=")
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "--- PASS: "+r.name+" ") {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.failures = append(r.failures, fmt.Sprintf("%s%v", out, err))
	}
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
		if !r.passed() && r.required() {
			err = errors.Join(err, fmt.Errorf("%s failed with %s", r.name, r.start))
		}
		if len(r.failures) > 0 && (*detail || !r.passed() && r.required()) {
			fmt.Printf("--- %s with %s:\n%s\n", r.name, r.start, r.failures[0])
		}
	}
	for _, r := range results {
		unexpected := len(r.failures) > 0 && (r.start == starter.Ergo || r.required())
		if *detail || unexpected {
			fmt.Printf("%-15s %s passed %d of %d runs", r.start, r.name, r.runs-len(r.failures), r.runs)
			if race := racy[r.name]; race != "" {
				fmt.Printf(" (race in ergo: %s)", race)
			}
			fmt.Println()
		}
	}
	for start := range strings.SplitSeq(*starts, ",") {
		count := func(matches func(*result) bool) int {
			return len(slices.DeleteFunc(slices.Clone(results), func(r *result) bool { return r.start != start || !matches(r) }))
		}
		fmt.Printf("%-15s %2d of %d multi-node tests pass; %2d of the %d that use no proxy\n", start+":",
			count((*result).passed), count(func(*result) bool { return true }),
			count(func(r *result) bool { return r.passed() && !r.usesProxy }), count(func(r *result) bool { return !r.usesProxy }))
	}
	return err
}
