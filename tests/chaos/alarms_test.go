//go:build linux

package chaos

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/alarms"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// The hosts of the counters also host the timers of package alarms.

const (
	// maxClockOffset bounds how wrong a clock is.
	maxClockOffset = time.Minute
	// maxClockSampleAge bounds for how long a host relies on a reading of a member's clock,
	// including a pause of an Erlang host.
	maxClockSampleAge = 15 * time.Second
)

func (w *world) loadAlarms() {
	c, commands := w.newCommand(), rand.New(rand.NewPCG(w.seed, 120))
	var err error
	w.alarms, err = alarms.Start(alarms.Cluster{
		Journal: w.alarmJournal, WithErlang: len(w.counters.erlang) > 0, Send: w.callTimer,
		Command: func(input string, args ...string) (string, error) {
			c.input = input
			out, errs, status := c.run(commands, 2*callTimeout, args...)
			if status != 0 && !alarms.IsSplitBackup(out) {
				return "", fmt.Errorf("exit status %d of %v: %s", status, args, errs)
			}
			return out, nil
		},
		Lead: w.boundByRecord(w.quorumLead),
	}, w.seed)
	require.NoError(w.t, err)
	w.t.Cleanup(w.alarms.Close)
}

// boundByRecord applies quorumLead or quorumLag to the readings that a host may use between two
// true times.
func (w *world) boundByRecord(bound func(from, to int64) time.Duration) alarms.Lead {
	return func(from, to time.Time) time.Duration {
		w.mu.Lock()
		defer w.mu.Unlock()
		return bound(w.timeOf(from.Add(-maxClockSampleAge)), w.timeOf(to))
	}
}

// timeOf converts a true time to the clock of the record.
func (r *record) timeOf(t time.Time) int64 { return t.UnixNano() - r.wallAtZero }

func (w *world) callTimer(request alarms.Request) {
	r := rand.New(rand.NewPCG(w.seed, uint64(request.Number)))
	if n := w.availableFirst(r)[0].node; n != nil {
		_ = n.Agent.Call("CallTimer", request, &struct{}{}, agentPatience) // the journal has the outcome
	}
}

// finishAlarms returns the findings. A wrong clock may have delayed the repetition of an alarm.
func (w *world) finishAlarms() []string {
	began := time.Now()
	findings := w.alarms.Finish(expect.Timeout + maxClockOffset)
	w.t.Logf("%s; the check took %v", w.alarms.Summary(), time.Since(began).Round(time.Millisecond))
	return findings
}

// quorumLead returns the greatest offset that each clock of a quorum has reached between two times.
// It is 0 if only a minority was ahead.
func (r *record) quorumLead(from, to int64) time.Duration { return r.quorumOffset(from, to, 1) }

// quorumLag is quorumLead for clocks that are behind. It is not negative either.
func (r *record) quorumLag(from, to int64) time.Duration { return r.quorumOffset(from, to, -1) }

func (r *record) quorumOffset(from, to, sign int64) time.Duration {
	leads := make([]int64, r.nodes)
	for _, c := range r.clocks {
		if c.from <= to && (c.to == 0 || c.to >= from) {
			leads[c.machine] = max(leads[c.machine], sign*c.offset)
		}
	}
	slices.Sort(leads)
	lead := time.Duration(leads[r.nodes-paxos.Quorum(r.size)])
	if lead > 0 {
		lead += clockDoubt
	}
	return lead
}

func TestOnlyQuorumOfClocksExcusesEarlyAlarm(t *testing.T) {
	r := record{nodes: 3, size: 3, clocks: []clock{
		{machine: 0, from: 10, offset: 900},
		{machine: 1, from: 30, to: 40, offset: 500},
		{machine: 2, from: 10, offset: -900},
	}}
	require.Zero(t, r.quorumLead(0, 29))
	require.Equal(t, 500+clockDoubt, r.quorumLead(20, 50))
	require.Zero(t, r.quorumLead(41, 50))
	require.Zero(t, r.quorumLag(0, 50))
}
