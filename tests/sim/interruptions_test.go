package sim

import (
	"flag"
	"fmt"
	"io"
	"os"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/parts"
)

var (
	strideFlag = flag.Int("sim.stride", 151, "TestInterruptedChanges runs one in so many interruptions")
	onlyFlag   = flag.String("sim.only", "", "a regular expression that selects the interruptions")
)

func changeNamed(name string) *change {
	return changes[slices.IndexFunc(changes, func(c *change) bool { return c.name == name })]
}

// interruptions returns every run of a change.
func interruptions(t *testing.T, c *change, seed uint64) (all []interruption) {
	for _, standbys := range []bool{false, true} {
		i := interruption{change: c, seed: seed, standbys: standbys}
		steps, v := i.countSteps()
		require.Nil(t, v, "%s without a fault", c.name)
		for _, i.mishap = range c.mishaps() {
			for _, i.undoes = range []bool{false, true} {
				for i.step = 0; i.step <= steps; i.step++ {
					all = append(all, i)
				}
			}
		}
	}
	return all
}

// check runs an interruption, and reports its violation or panic.
func (i interruption) check(t *testing.T) {
	replay := fmt.Sprintf("go test ./tests/sim -run InterruptedChanges -sim.seed=%d -sim.stride=1 -sim.only='^%s$' -sim.trace", i.seed, i)
	defer func() {
		if r := recover(); r != nil {
			t.Errorf("%s: panic: %v\n  replay: %s\n%s", i, r, replay, debug.Stack())
		}
	}()
	var trace io.Writer
	if *traceFlag {
		trace = os.Stdout
	}
	if v := i.run(trace); v != nil {
		t.Errorf("%s: %v\n  replay: %s", i, v, replay)
	}
}

// Consecutive samples of CI run different interruptions.
func TestInterruptedChangesCanBeFinishedAndUndone(t *testing.T) {
	parts.Long(t)
	only, offset := regexp.MustCompile(*onlyFlag), int(parts.CurrentSample(t))
	for _, c := range changes {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			all, ran := interruptions(t, c, *seedFlag), 0
			for n, i := range all {
				if (n+offset)%*strideFlag == 0 && only.MatchString(i.String()) {
					i.check(t)
					ran++
				}
			}
			t.Logf("ran %d of %d interruptions", ran, len(all))
		})
	}
}

// The sample rarely has these interruptions at the few steps at which they are critical.
func TestCriticalInterruptions(t *testing.T) {
	for name, stride := range map[string]int{
		"grow-3-5/standbys/failed-de/undo": 30, // the new members fail before they have merged
		"shrink-5-3/spares/restart/finish": 12, // the others forget that the retired member has merged
		"grow-3-4/spares/disk-b/finish":    6,  // the survivors have accepted the fourth member
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := changeNamed(name[:strings.Index(name, "/")])
			isOther := func(i interruption) bool { return i.step%stride != 0 || !strings.HasPrefix(i.String(), name) }
			selected := slices.DeleteFunc(interruptions(t, c, 1), isOther)
			require.NotEmpty(t, selected)
			for _, i := range selected {
				i.check(t)
			}
		})
	}
}
