//go:build linux

package chaos

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/confirm"
)

// tenure is the time for which one client has held a lease. Times are those of the record; 0 means
// that the event is not known to have happened.
type tenure struct {
	lease
	machine int
	since   paxos.Rev
	// asked and from are when its put began and returned.
	asked, from int64
	// acknowledged is the last deadline that the store has confirmed, and requested is the last one
	// that it may have stored. Both are milliseconds since 1970.
	acknowledged, requested int64
	// renewals counts the successful renewals, and renewed is when the last one began.
	renewals int
	renewed  int64
	// notified is when the holder's node canceled the context of While, released is when the holder
	// began to release the key, and over is when a renewal had returned ErrErased.
	notified, released, over int64
}

// String shows the tenure on one line.
func (t *tenure) String() string {
	return fmt.Sprintf("%s (tied %t) on %d since %s: put [%s, %s], %d renewals until %s, deadline %d to %d, notified %s, released %s, erased %s",
		t.key, t.tied, t.machine, t.since, seconds(t.asked), seconds(t.from), t.renewals, seconds(t.renewed), t.acknowledged, t.requested,
		seconds(t.notified), seconds(t.released), seconds(t.over))
}

// The findings of checkTenures.
const (
	lowerToken   = "a later holder of a lease has a lower token"
	earlyErasure = "a lease ended before its renewed deadline"
	lateRenewal  = "a lease was renewed after its end"
	lateNotice   = "a holder was notified late"
)

// firstConfirmations is how long a new holder's node may rely on confirmations before it has read
// the entry's deadline.
const firstConfirmations = confirm.DefaultValidity * time.Millisecond

// checkTenures checks that the tenures of each lease exclude each other, and that their holders
// were notified in time. timed is the number of notices for which the faults allow a time limit.
func (r *record) checkTenures(tenures []*tenure, allowance time.Duration) (findings []string, timed int) {
	acquired := make(map[string]int64) // by key, the first time at which a tenure with a higher token had begun
	for _, t := range slices.SortedFunc(slices.Values(tenures), func(a, b *tenure) int { return b.since.Compare(a.since) }) {
		next := cmp.Or(acquired[t.key], never)
		acquired[t.key] = min(next, t.from)
		ended, finding := min(next, cmp.Or(t.over, never)), ""
		due := r.noticeDue(t, ended)
		if due != never {
			timed++
		}
		switch {
		case next < t.asked:
			finding = lowerToken
		case ended < t.renewed:
			finding = lateRenewal
		case ended < r.earliestEnd(t):
			finding = earlyErasure
		case due != never && r.runningTime(t.machine, due, min(t.notified, cmp.Or(t.released, never))) > lateBound+allowance:
			finding = lateNotice
		default:
			continue
		}
		findings = append(findings, fmt.Sprintf("%s: %s; it had ended by %s, and its deadline passed at %s\n%s",
			finding, t, seconds(ended), seconds(r.passes(&call{until: t.acknowledged})), r.excerpt(nil)))
	}
	return findings, timed
}

// earliestEnd returns the earliest time at which a tenure may have ended.
func (r *record) earliestEnd(t *tenure) int64 {
	at := min(r.earliestExpiry(t), cmp.Or(t.released, never))
	if t.tied {
		at = min(at, r.apart(t.machine, all, t.asked, never))
	}
	return at
}

// earliestExpiry returns the earliest time at which some clock may have shown the acknowledged
// deadline of a tenure.
func (r *record) earliestExpiry(t *tenure) int64 {
	recent := *r
	recent.clocks = slices.DeleteFunc(slices.Clone(r.clocks), func(c clock) bool { return c.to != 0 && c.to+int64(lateBound) < t.asked })
	return recent.erasable(&call{begin: t.asked, until: t.acknowledged})
}

// noticeDue returns when the holder of a tenure that had ended by a given time must have been
// notified; never if the guarantees give no such time, or if its node was killed first.
func (r *record) noticeDue(t *tenure, ended int64) int64 {
	if t.notified == 0 || t.renewals == 0 {
		return never
	}
	due := int64(never)
	// A node extrapolates a member's clock from its last sample, however old. So the estimate may
	// be wrong for any time after a jump of that clock, or of its own.
	if !slices.ContainsFunc(r.clocks, func(c clock) bool { return c.offset != 0 && c.from < t.notified }) {
		if due = r.passes(&call{until: t.requested}); !t.tied {
			due = min(due, ended) // the stored deadline had passed by then, whichever renewals took effect
		}
	}
	// Before the deadline, only lost connections can have erased the key. The holder is notified
	// first unless a restart has closed them.
	restart := func(d *disturbance) bool {
		return slices.Contains([]string{"kill", "crash", "wipe", "outage"}, d.why) && d.from < ended && (d.to == 0 || d.to+int64(reconnect) > t.asked)
	}
	if t.tied && ended < min(r.earliestExpiry(t), cmp.Or(t.released, never)) && !slices.ContainsFunc(r.disturbances, restart) {
		due = min(due, ended)
	}
	return max(due, t.from+int64(firstConfirmations))
}

func TestLeaseCheckerDetectsViolations(t *testing.T) {
	type faults = []*disturbance
	during := func(why string, machine int, from, to int64) *disturbance {
		return &disturbance{a: machine, b: all, from: from * s, to: to * s, why: why}
	}
	tie, requestLater := func(t *tenure) { t.tied = true }, func(t *tenure) { t.requested = 39_000 }
	isolated := during("isolate", 0, 21, 40)
	// The holder on machine 0 acquires the lease at second 10, and at second 20 renews it until
	// second 30.
	for _, c := range []struct {
		name, finds         string // finds is "" for a good record
		notified, successor int64  // in seconds
		change              func(*tenure)
		faults              faults
		clocks              []clock
	}{
		{name: "an expiry", notified: 30, successor: 31},
		{name: "a successor before the deadline", finds: earlyErasure, notified: 25, successor: 26},
		{name: "a successor before the deadline in a partition", finds: earlyErasure, notified: 25, successor: 26, faults: faults{isolated}},
		{name: "a renewal finds it erased", finds: earlyErasure, notified: 25, successor: 31, change: func(t *tenure) { t.over = 26 * s }},
		{name: "a release", notified: 39, successor: 26, change: func(t *tenure) { t.released = 25 * s }},
		{name: "a clock is ahead", notified: 25, successor: 26, clocks: []clock{{1, 22 * s, 27 * s, 9 * s}}},
		{name: "a clock was ahead", finds: earlyErasure, notified: 25, successor: 26, clocks: []clock{{1, s, 2 * s, 60 * s}}},
		{name: "a renewal after the successor", finds: lateRenewal, notified: 30, successor: 15},
		{name: "a higher token before the put", finds: lowerToken, notified: 30, successor: 5},

		{name: "a notice after the heal", finds: lateNotice, notified: 40, successor: 31, faults: faults{isolated}},
		{name: "a notice after a pause", notified: 40, successor: 31, faults: faults{during("pause", 0, 29, 39)}},
		{name: "a notice after another node's pause", finds: lateNotice, notified: 40, successor: 31, faults: faults{during("pause", 1, 29, 39)}},
		{name: "a notice after an indeterminate renewal", notified: 40, successor: 41, change: requestLater},
		{name: "a notice after a renewal without effect", finds: lateNotice, notified: 40, successor: 31, change: requestLater},
		{name: "a notice after a clock was behind", notified: 40, successor: 31, clocks: []clock{{1, s, 2 * s, -20 * s}}},
		{name: "no notice on a killed node", successor: 31},

		{name: "tied, and notified first", notified: 24, successor: 26, change: tie, faults: faults{isolated}},
		{name: "tied, and erased without a fault", finds: earlyErasure, notified: 24, successor: 26, change: tie},
		{name: "tied, and notified only of the deadline", finds: lateNotice, notified: 30, successor: 26, change: tie, faults: faults{isolated}},
		{name: "tied, and notified after a restart", notified: 30, successor: 26, change: tie, faults: faults{isolated, during("kill", 1, 24, 25)}},
	} {
		t.Run(c.name, func(t *testing.T) {
			holder := &tenure{since: paxos.Rev{Counter: 1}, asked: 9 * s, from: 10 * s, acknowledged: 30_000, requested: 30_000,
				renewals: 1, renewed: 20 * s, notified: c.notified * s}
			if c.change != nil {
				c.change(holder)
			}
			next := &tenure{machine: 1, since: paxos.Rev{Counter: 2}, asked: c.successor*s - 1, from: c.successor * s, acknowledged: 60_000}
			r := record{disturbances: c.faults, clocks: c.clocks, nodes: 3, size: 3}
			findings, _ := r.checkTenures([]*tenure{holder, next}, 0)
			if c.finds == "" {
				require.Empty(t, findings)
				return
			}
			require.Len(t, findings, 1)
			require.Contains(t, findings[0], c.finds)
		})
	}
}
