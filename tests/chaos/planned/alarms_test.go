//go:build linux

package planned

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/alarms"
	"github.com/paxoskv/paxoskv/tests/support/hooks"
)

// The applications host the timers of package alarms. All Erlang nodes have wrong clocks, and one
// Go application at a time, which is a minority of the members.

// clockError is how far a wrong clock is ahead or behind.
const clockError = 20 * time.Second

func (w *world) alarmJournal() string { return filepath.Join(w.dir, "alarms") }

func (w *world) startAlarms() {
	var err error
	w.alarms, err = alarms.Start(alarms.Cluster{Journal: w.alarmJournal(), WithErlang: true,
		Send: w.callTimer, Command: w.backUpOrRestore, Lead: alarms.NoLead, Throttle: w.throttleAlarms}, *seed)
	require.NoError(w.t, err)
	w.t.Cleanup(w.alarms.Close)
}

// throttleAlarms delays a client of the alarms longer than the others. Those clients cause most
// writes, and no operation waits for their progress.
func (w *world) throttleAlarms(ctx context.Context) { AwaitCapacity(ctx, w.dir, 5*MaxRoundDelay) }

// callTimer passes a request to a Go application, which reports a failed call.
func (w *world) callTimer(request alarms.Request) {
	text, err := json.Marshal(request)
	assert.NoError(w.t, err)
	for _, n := range w.targets() {
		if n.role == embedded {
			_, _ = fmt.Fprintf(n.process.In, "timer %s\n", text) // it may have exited
			return
		}
	}
}

// backUpOrRestore runs a command. Only a concurrent change of a record may fail it.
func (w *world) backUpOrRestore(input string, args ...string) (out string, err error) {
	const taken = 6
	w.attempt(commandClient, args[0]+" of timers", func() error {
		out, err = w.commandWithInput(input, args...)
		if alarms.IsSplitBackup(out) {
			err = nil
		}
		var failure statusError
		if errors.As(err, &failure) && failure.status == taken {
			return nil
		}
		return err
	})
	return out, err
}

func (w *world) requireNoFinding(findings []string) {
	w.t.Helper()
	if len(findings) > 0 {
		w.t.Fatalf("violations:\n%s", strings.Join(findings[:min(len(findings), 10)], "\n"))
	}
}

// nextClockOffset returns the offset for a node that is launched. The wrong clocks of each role are
// alternately ahead and behind.
func (w *world) nextClockOffset(r role) time.Duration {
	isWrong := func(n *node) bool { return n.clockOffset != 0 }
	if r == standalone || r == embedded && slices.ContainsFunc(w.stores(), isWrong) {
		return 0
	}
	w.wrongClocks[r]++
	if w.wrongClocks[r]%2 == 0 {
		return -clockError
	}
	return clockError
}

// clockVariable returns the environment variable that sets the clock of a Go application.
func (w *world) clockVariable(n *node) string {
	file := n.name + ".clock"
	w.write(file, string(hooks.ClockOffset(n.clockOffset)))
	return hooks.ClockEnv + "=" + filepath.Join(w.dir, file)
}
