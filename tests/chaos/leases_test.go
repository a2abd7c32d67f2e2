//go:build linux

package chaos

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/lan"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// lease is a key with a deadline, which its holder renews.
type lease struct {
	key string
	// tied reports that the key is also tied to the holder's node.
	tied bool
}

var leases = []lease{{"lease0", false}, {"lease1", true}, {"lease2", false}, {"lease3", true}}

const (
	// renewInterval is the pause between two renewals.
	renewInterval = 250 * time.Millisecond
	// leaseTimeout is the timeout of a call on a lease.
	leaseTimeout = time.Second
)

// deadline returns a new deadline for the lease, in milliseconds since 1970. That of a tied lease
// is later than the silence timeout, so that a partition erases the key first.
func (l lease) deadline() int64 {
	if l.tied {
		return time.Now().Add(8 * time.Second).UnixMilli()
	}
	return time.Now().Add(time.Second).UnixMilli()
}

// contendForLeases starts clients that acquire leases on random nodes, and renew them for up to
// 4 s.
func (w *world) contendForLeases() {
	for i := range uint64(len(leases) + 2) {
		w.every(70+i, 100*time.Millisecond, func(r *rand.Rand) {
			if n, at := w.anyNode(r); n != nil {
				w.hold(n, at, leases[r.IntN(len(leases))], time.Duration(r.Int64N(int64(4*time.Second))))
			}
		})
	}
}

// hold tries once to acquire a lease on the node of a machine, and renews it for some time or until
// it is notified. Then it releases a tied lease, and waits for the expiry of any other.
func (w *world) hold(n *cluster.Node, machine int, l lease, long time.Duration) {
	t := &tenure{lease: l, machine: machine, asked: now(), acknowledged: l.deadline()}
	key, o := etf.Atom(l.key), cluster.Options{Until: time.UnixMilli(t.acknowledged), Timeout: leaseTimeout}
	if l.tied {
		o.Nodes = []string{n.Name}
	}
	e, err := n.Put(key, w.values.Add(1), o)
	if err != nil || !e.Created {
		return
	}
	t.since, t.from, t.requested = internalRev(e.Since), now(), t.acknowledged
	w.locked(func() { w.tenures = append(w.tenures, t) })
	loss, notified := n.Lost(key, e.Rev, 24*time.Hour), make(chan struct{})
	go func() {
		at := (<-loss).At
		w.locked(func() { t.notified = at })
		close(notified)
	}()
	for end := time.Now().Add(long); w.await(notified, time.After(renewInterval)) && time.Now().Before(end); {
		e = w.renew(n, t, e)
	}
	if !l.tied {
		w.await(notified, nil)
		return
	}
	w.locked(func() { t.released = now() })
	_ = n.Release(key, e.Rev, o) // if it fails, the deadline erases the key
}

// locked calls change with w.mu held.
func (w *world) locked(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
}

// await waits for a timer, and reports false if a holder was notified first or the run has ended.
func (w *world) await(notified <-chan struct{}, timer <-chan time.Time) bool {
	select {
	case <-timer:
		return true
	case <-notified:
	case <-w.stop:
	}
	return false
}

// renew renews a tenure once, and returns its last known entry.
func (w *world) renew(n *cluster.Node, t *tenure, e cluster.Result) cluster.Result {
	began, until := now(), t.deadline()
	next, err := n.Renew(etf.Atom(t.key), e.Rev, cluster.Options{Until: time.UnixMilli(until), Timeout: leaseTimeout})
	w.mu.Lock()
	defer w.mu.Unlock()
	t.requested = until
	if errors.Is(err, paxoskv.ErrErased) && t.over == 0 {
		t.over = now()
	}
	if err != nil {
		return e
	}
	assert.Equal(w.t, []any{e.Since, e.Value}, []any{next.Since, next.Value}, "a renewal has changed the token or the value of %s", t)
	t.acknowledged, t.renewed = until, began
	t.renewals++
	return next
}

// finishLeases returns the findings about all tenures. The faults must be over, and the clients
// stopped.
func (w *world) finishLeases() []string {
	allowance := w.allowance()
	w.mu.Lock()
	defer w.mu.Unlock()
	findings, timed := w.checkTenures(w.tenures, allowance)
	renewals := 0
	for _, t := range w.tenures {
		renewals += t.renewals
	}
	w.t.Logf("%d tenures of leases with %d renewals; %d loss notices had a time limit", len(w.tenures), renewals, timed)
	if renewals == 0 {
		findings = append(findings, "a client did no work: no renewal succeeded")
	}
	return findings
}

// A member and a spare each hold two leases beyond the first deadline, and are then isolated. There
// is no other fault, so nothing excuses a late notice.
func TestRenewedHoldersAreNotifiedInPartition(t *testing.T) {
	parts.Need(t, parts.Network)
	w := newWorld(t, &options{size: 3, spares: 1})
	w.measureDelays()
	members := w.hosts[0].node.Cluster().Members
	spare := slices.IndexFunc(w.hosts, func(h *host) bool { return !slices.Contains(members, h.node.Name) })
	isolated, successor := []int{spare, (spare + 1) % w.nodes}, (spare+2)%w.nodes
	// acquire has one node contend for each lease until the end, and returns tenures on those nodes
	// that meet a condition.
	acquire := func(machine func(lease int) int, what string, condition func(*tenure) bool) []*tenure {
		for i, l := range leases {
			h := w.hosts[machine(i)]
			w.every(uint64(i), 20*time.Millisecond, func(*rand.Rand) { w.hold(h.node, h.index, l, time.Hour) })
		}
		tenures := make([]*tenure, len(leases))
		expect.Eventually(t, what, func() bool {
			w.mu.Lock()
			defer w.mu.Unlock()
			clear(tenures)
			for _, x := range w.tenures {
				if i := slices.Index(leases, x.lease); x.machine == machine(i) && condition(x) {
					tenures[i] = x
				}
			}
			return !slices.Contains(tenures, nil)
		})
		return tenures
	}
	holders := acquire(func(i int) int { return isolated[i/2] }, "each holder has renewed its lease for more than a second",
		func(x *tenure) bool { return x.renewals > int(time.Second/renewInterval) && x.notified == 0 })
	heal := w.disturbPaths("isolate", func(from, to int) bool { return slices.Contains(isolated, from) || slices.Contains(isolated, to) },
		lan.Path{Cut: true})
	successors := acquire(func(int) int { return successor }, "each lease has a successor", func(*tenure) bool { return true })

	allNotified := func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		return !slices.ContainsFunc(holders, func(x *tenure) bool { return x.notified == 0 })
	}
	expect.Within(2*lateBound, allNotified) // otherwise the notice comes with the heal, and is found to be late
	heal()
	expect.Eventually(t, "all holders are notified", allNotified)
	w.unload()
	require.Empty(t, w.finishLeases())
	for i, x := range holders {
		if x.tied {
			require.Less(t, x.notified, successors[i].from+int64(w.allowance()), "%s: %s; %s", lateNotice, x, successors[i])
		}
	}
}
