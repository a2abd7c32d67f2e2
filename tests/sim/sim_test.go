package sim

import (
	"flag"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

var (
	seedFlag    = flag.Uint64("sim.seed", 1, "the seed of TestSeed")
	profileFlag = flag.String("sim.profile", string(Mixed), "the profile of TestSeed and TestSeeds")
	traceFlag   = flag.Bool("sim.trace", false, "have TestSeed print what happens, in a schedule cut down as far as it fails")
	seedsFlag   = flag.Uint64("sim.seeds", 300, "how many seeds TestSeeds runs")
	fromFlag    = flag.Uint64("sim.from", 1, "the first of them")
	forFlag     = flag.Duration("sim.for", 0, "how long TestSeeds goes on with further seeds")
)

// A schedule allocates much and retains little, so fewer collections save 40 % of the run time.
func init() { debug.SetGCPercent(800) }

// inBubble calls f, in a synctest bubble if the schedule needs one.
func inBubble(t *testing.T, o Options, f func()) {
	if o.Transactors == 0 {
		f()
		return
	}
	synctest.Test(t, func(*testing.T) { f() })
}

// runSchedule runs a schedule of any profile.
func runSchedule(t *testing.T, o Options) (stats Stats, v *Violation) {
	inBubble(t, o, func() { stats, v = runSafely(o) })
	return stats, v
}

// runSeeds runs the schedules of a range of seeds in parallel, and continues with further seeds
// until the time until. It stops at the first failure.
func runSeeds(t *testing.T, p Profile, from, seeds uint64, until time.Time) (total Stats) {
	var (
		mu      sync.Mutex
		workers sync.WaitGroup
	)
	next, said := from, time.Now()
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			mu.Lock()
			defer mu.Unlock()
			for !t.Failed() && (next < from+seeds || time.Now().Before(until)) {
				o := Draw(p, next)
				next++
				mu.Unlock()
				stats, v := runSchedule(t, o)
				mu.Lock()
				total.Add(stats)
				if v != nil {
					t.Error(failure(p, o, v))
				}
				if testing.Verbose() && time.Since(said) >= 10*time.Second {
					said = time.Now()
					fmt.Fprintf(os.Stderr, "%d schedules, %d messages\n", total.Schedules, total.Messages)
				}
			}
		})
	}
	workers.Wait()
	t.Logf("%+v", total)
	return total
}

// failure describes a violation and how to reproduce it.
func failure(p Profile, o Options, v *Violation) string {
	return fmt.Sprintf("seed %d: %v\n  replay: go test ./tests/sim -run 'TestSeed$' -sim.profile=%s -sim.seed=%d -sim.trace\n  %+v",
		o.Seed, v, p, o.Seed, o)
}

// TestSeeds runs many schedules.
func TestSeeds(t *testing.T) {
	runSeeds(t, Profile(*profileFlag), *fromFlag, *seedsFlag, time.Now().Add(*forFlag))
}

// rangeShares is the number of consecutive samples that cover the seeds of TestRange.
const rangeShares = 4

// TestRange runs a fixed range of seeds for each profile. The mutants of package mutants must fail
// within it, and the unchanged core must pass.
func TestRange(t *testing.T) {
	parts.Long(t)
	for p, seeds := range map[Profile]uint64{Main: 1000, Rounds: 6000, Churn: 1500, Fast: 3000, Seats: 2500, Merges: 4000,
		Names: 600, Conditional: 150, Disk: 2000, Recovery: 1500, Pairs: 1500, Watches: 600, Owners: 600, Holders: 600, Rollbacks: 600, Tokens: 1000,
		Swaps: 1000, Renewals: 300, Locks: 300, Deploys: 300, Successions: 200, Wide: 400, Downgrades: 200, Surveys: 800,
		Repairs: 2000, OneDisk: 400, Evictions: 2000, Damage: 1000, Fills: 1000, Vacancies: 200} {
		t.Run(string(p), func(t *testing.T) {
			first, count := parts.CurrentSample(t).Seeds(seeds, rangeShares)
			runSeeds(t, p, first, count, time.Time{})
		})
	}
}

// TestSeed replays one schedule.
func TestSeed(t *testing.T) {
	p := Profile(*profileFlag)
	o := Draw(p, *seedFlag)
	stats, v := runSchedule(t, o)
	t.Logf("%+v\n%+v", o, stats)
	if *traceFlag {
		if v != nil {
			inBubble(t, o, func() { o = Shrink(o) })
		}
		inBubble(t, o, func() { Run(o, os.Stdout) })
	}
	if v != nil {
		t.Fatal(failure(p, o, v))
	}
}

func TestSameSeedProducesSameTrace(t *testing.T) {
	parts.Long(t)
	from, count := parts.CurrentSample(t).Seeds(20, rangeShares)
	for _, p := range Profiles {
		for seed := from; seed < from+count; seed++ {
			var first, second strings.Builder
			o := Draw(p, seed)
			inBubble(t, o, func() { Run(o, &first) })
			inBubble(t, o, func() { Run(o, &second) })
			require.Equal(t, first.String(), second.String(), "%s %d", p, seed)
		}
	}
}

// Every kind of fault occurs, as do erasures, collections and new epochs. Recoveries and every kind
// of watch event occur in their profiles.
func TestProfilesCoverTheirFaultsAndEvents(t *testing.T) {
	parts.Long(t)
	for _, p := range []Profile{Main, Seats, Recovery, Watches, Fast} {
		stats := runSeeds(t, p, 1, 100, time.Time{})
		if p == Fast { // more than a third of its puts are fast, despite faults and erasures
			require.Greater(t, 3*stats.Fast, stats.Puts)
			continue
		}
		for k, n := range stats.Faults {
			require.True(t, n > 0 || fault(k) == faultRollback, "%s: no %s", p, fault(k))
		}
		require.Positive(t, stats.Erasures, p)
		require.Positive(t, stats.Releases, p)
		require.Positive(t, stats.Collected, p)
		require.Greater(t, stats.Epochs, stats.Schedules, p)
		if p == Recovery {
			require.Positive(t, stats.Recoveries)
			require.Positive(t, stats.Rebootstraps)
			require.Positive(t, stats.Salvages)
		}
		if p == Watches {
			require.Positive(t, stats.Listings)
		}
		for k := watch.Chosen; k <= watch.Current && p == Watches; k++ {
			require.Positive(t, stats.WatchEvents[k], "%s was told", k)
		}
	}
}

// The violation here is a lack of progress on a network that is too slow.
func TestShrinkKeepsViolatedRule(t *testing.T) {
	o := Draw(Rounds, 1)
	o.Delay, o.Late = 2*progressTimeout, 2*progressTimeout
	small := Shrink(o)
	_, v := Run(small, io.Discard)
	require.NotNil(t, v)
	require.Equal(t, "no progress", v.Rule)
	require.Equal(t, [3]int{1, 1, 1}, [3]int{small.Keys, small.Clients, small.Calls})
	require.Empty(t, small.Faults.String())
}

// A configuration round that times out gives the next one more time, so a network may be slower
// than Timing expects.
func TestClusterFormsOnSlowNetwork(t *testing.T) {
	for seed := uint64(1); seed <= 20; seed++ {
		o := Draw(Recovery, seed)
		o.Delay, o.Late = timing.Round, 4*timing.Round
		_, v := Run(o, nil)
		require.Nil(t, v, "seed %d", seed)
	}
}
