//go:build linux

package planned

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/alarms"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/transfers"
)

// The applications host and call the accounts of package transfers. Each backup is audited.

func (w *world) transferJournal() string { return filepath.Join(w.dir, "transfers") }

func (w *world) startTransfers() {
	var err error
	w.transfers, err = transfers.Start(transfers.Cluster{Journal: w.transferJournal(), WithErlang: true,
		Callers: w.transferCallers, HasExited: w.hasExited, BackUp: w.takeBackup, Throttle: w.awaitCapacity,
		Clocks: transfers.Clocks{Lead: alarms.NoLead, Lag: alarms.NoLead}}, *seed)
	require.NoError(w.t, err)
	w.t.Cleanup(w.transfers.Close)
}

// transferCallers returns a caller for each application, including those that stop.
func (w *world) transferCallers() (callers []transfers.Caller) {
	for _, n := range w.running() {
		if n.role != standalone && !n.crowded && n.wasReady.Load() {
			callers = append(callers, func(order string) {
				_, _ = fmt.Fprintln(n.process.In, "transfer", order) // it may have exited
			})
		}
	}
	return callers
}

func (w *world) finishTransfers() {
	w.requireNoFinding(w.transfers.Finish(expect.Timeout))
	var findings []string
	judged := 0
	for _, c := range w.transfers.Calls() {
		if !c.HasDefaultTimeout() || w.periods.overlap(outagePeriod, c) {
			continue
		}
		judged++
		if !c.HasReply() && !w.periods.excuse(c) {
			findings = append(findings, fmt.Sprint("a call has failed: ", c))
		}
	}
	w.requireNoFinding(findings)
	w.t.Logf("%d keyed calls had the default timeout, and met no outage", judged)
}

// The names of the periods, besides the name of a node for its stop.
const outagePeriod, fullPeriod = "outage", "full"

// period has the zero end while it lasts.
type period struct {
	name       string
	begin, end time.Time
}

type periods []period

func (w *world) beginPeriod(name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.periods = append(w.periods, period{name: name, begin: time.Now()})
}

func (w *world) endPeriod(name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	i := slices.IndexFunc(w.periods, func(p period) bool { return p.name == name && p.end.IsZero() })
	w.periods[i].end = time.Now()
}

func (w *world) hasExited(node string, ranAt time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.periods, func(p period) bool { return p.name == node && p.end.After(ranAt) })
}

func (all periods) overlap(name string, c *transfers.Call) bool {
	return slices.ContainsFunc(all, func(p period) bool {
		return p.name == name && p.begin.Before(c.End) && (p.end.IsZero() || p.end.After(c.Begin))
	})
}

// excuse reports whether a full cluster or the stop of its caller allows the failure of a call.
func (all periods) excuse(c *transfers.Call) bool {
	switch c.Outcome {
	case transfers.Full:
		return all.overlap(fullPeriod, c)
	case transfers.Refused, transfers.Unanswered:
		return all.overlap(c.Node, c)
	}
	return false
}

func TestOnlyFullClusterOrOwnStopExcusesKeyedCall(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	all := periods{{fullPeriod, at(10), at(20)}, {name: "stopping", begin: at(30)}}
	isExcused := func(node string, begin int64, o transfers.Outcome) bool {
		return all.excuse(&transfers.Call{Node: node, Begin: at(begin), End: at(begin + 2), Outcome: o})
	}
	assert.True(t, isExcused("other", 9, transfers.Full))
	assert.False(t, isExcused("other", 21, transfers.Full))
	assert.False(t, isExcused("other", 15, transfers.Indeterminate))
	assert.False(t, isExcused("other", 15, transfers.Refused))
	assert.True(t, isExcused("stopping", 29, transfers.Refused))
	assert.False(t, isExcused("stopping", 25, transfers.Refused))
	assert.False(t, isExcused("stopping", 31, transfers.Indeterminate))
	assert.False(t, isExcused("other", 31, transfers.Refused))
}
