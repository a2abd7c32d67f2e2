package preload

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

const (
	// slowCopy is the longest of the silence, replacement and handover timeouts.
	slowCopy = driver.DefaultHandoverTimeout
	// maxRepairInterval is how long a member may take to notice that it has missed a write.
	maxRepairInterval = time.Minute
	// pollInterval is the time between two evaluations of a cheap condition.
	pollInterval = 20 * time.Millisecond
)

// Await polls until missing returns "". It fails the test after expect.Timeout in which no copy
// has advanced.
func (d *Data) Await(missing func() string) {
	d.t.Helper()
	d.await(expect.Timeout, pollInterval, missing)
}

func (d *Data) await(timeout, interval time.Duration, missing func() string) {
	d.t.Helper()
	deadline := d.copies.newDeadline(time.Now(), timeout)
	for what := missing(); what != ""; what = missing() {
		require.False(d.t, deadline.hasPassed(time.Now()), "after %v without progress: %s", timeout, what)
		time.Sleep(interval)
	}
}

// AwaitCopies waits until every seat has a running member, and no node reports that it is behind.
// Each member must then store all keys that never change.
func (d *Data) AwaitCopies() {
	if !d.Exists() {
		return
	}
	var members []Node
	d.await(expect.Timeout, sampleInterval, func() (missing string) {
		members, missing = d.caughtUpMembers()
		return missing
	})
	require.Empty(d.t, firstDifference(members, d.constant), "a member lacks data, but does not report that it is behind")
}

// caughtUpMembers returns all members, or describes a node that is absent or behind.
func (d *Data) caughtUpMembers() (members []Node, missing string) {
	size := 0
	for _, n := range d.nodes() {
		s, err := d.sample(n)
		if err != nil {
			return nil, err.Error()
		}
		if !s.isCaughtUp() {
			return nil, fmt.Sprintf("%s has not caught up: %+v", n.Name, s)
		}
		if s.hasSeat == 1 {
			members = append(members, n)
		}
		size = max(size, s.size)
	}
	if len(members) != size {
		return nil, fmt.Sprintf("%d running nodes have one of the %d seats", len(members), size)
	}
	return members, ""
}

// firstDifference describes a member that does not store the keys as expected, or returns "".
func firstDifference(members []Node, keys []*key) string {
	for _, n := range members {
		stored, err := n.stored()
		if err != nil {
			return err.Error()
		}
		if difference := compare(keys, stored).String(); difference != "" {
			return n.Name + " has " + difference
		}
	}
	return ""
}

// awaitStored waits until every member stores the expected state of all keys.
func (d *Data) awaitStored() {
	d.await(maxRepairInterval+expect.Timeout, sampleInterval, func() string {
		members, missing := d.caughtUpMembers()
		if missing != "" {
			return missing
		}
		return firstDifference(members, d.keys)
	})
}

// ExpectSlowCopy returns a function that fails the test unless a copy that was completed in the
// meantime has outlasted the timeouts. A run without a bandwidth limit needs none.
func (d *Data) ExpectSlowCopy() (check func()) {
	before := len(d.copies.durations())
	return func() {
		if !d.isSlow() {
			return
		}
		for _, n := range d.nodes() { // a copy may have just ended
			_, _ = d.sample(n)
		}
		durations := d.copies.durations()[before:]
		require.True(d.t, slices.ContainsFunc(durations, func(took time.Duration) bool { return took > slowCopy }),
			"no copy has outlasted %v: they took %v; raise -data or lower -bandwidth", slowCopy, durations)
	}
}

// Verify checks that every member catches up and stores the keys, and only then reads each key.
// The calls of ChangeNext must have ended.
func (d *Data) Verify() {
	if !d.Exists() {
		return
	}
	began := time.Now()
	d.AwaitCopies()
	if d.isUncertain {
		require.NoError(d.t, d.ChangeNext(func(line, body string, expected ...int) error {
			_, err := d.nodes()[0].Send(expect.Timeout, line, body, expected...)
			return err
		}))
	}
	d.awaitStored()
	d.LimitBandwidth(false)
	require.NoError(d.t, d.eachKey(checkRead))
	changed := len(d.keys) - len(d.constant) - len(d.pending)
	require.Positive(d.t, changed, "no preloaded key was overwritten or deleted")
	d.t.Logf("%d preloaded keys were changed; the nodes copied %d MB; full copies took %v, and the last check %v",
		changed, d.copies.receivedBytes()/1e6, d.copies.durations(), time.Since(began).Round(100*time.Millisecond))
}

// checkRead returns an error unless a read finds the expected state of a key.
func checkRead(n Node, k *key) error {
	status, text, err := n.request(expect.Timeout, "GET "+k.target(), "")
	switch {
	case err != nil:
		return err
	case k.value == nil && status != http.StatusNotFound:
		return fmt.Errorf("%s responds with %d for the deleted key %s: %.200q", n.Name, status, k.name, text)
	case k.value != nil && text != string(k.value):
		return fmt.Errorf("%s responds with %d, and without the value of %s: %.200q", n.Name, status, k.name, text)
	}
	return nil
}
