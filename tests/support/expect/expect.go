// Package expect waits for conditions and channel values in tests.
package expect

import (
	"testing"
	"time"
)

// Timeout is how long a test waits for something that must happen. It is far longer than anything
// takes on a loaded machine, because only a failing test reaches it.
const Timeout = time.Minute

// Silence is the silence timeout for tests that are not about failure detection. With the default,
// a node that gets no CPU time for a second or two on a loaded machine gives up its locks, names
// and entities.
const Silence = time.Minute

// ProductSilence is the silence timeout of a node that sets none. The fixtures default to Silence,
// so a test asks for this one if it needs failure detection, or if its nodes have to match those of
// cmd/node or paxoskv.Start, which have no setting.
const ProductSilence = 5 * time.Second

// maxPollInterval is the limit up to which the polling interval doubles, starting from one
// millisecond.
const maxPollInterval = 10 * time.Millisecond

// Condition reports whether an expected state was reached. The second form also returns the
// observed state, for the failure message.
type Condition interface {
	func() bool | func() (ok bool, observed any)
}

// Eventually polls a condition until it is true, and fails the test after Timeout. Unlike
// require.Eventually, it calls the condition on the test's goroutine, so the condition may use
// require.
func Eventually[C Condition](t testing.TB, what string, condition C) {
	t.Helper()
	switch condition := any(condition).(type) {
	case func() bool:
		if !Within(Timeout, condition) {
			t.Fatalf("timed out after %v waiting for: %s", Timeout, what)
		}
	case func() (bool, any):
		var observed any
		if !Within(Timeout, func() (ok bool) { ok, observed = condition(); return ok }) {
			t.Fatalf("timed out after %v waiting for: %s; last observed: %v", Timeout, what, observed)
		}
	}
}

// Within polls a condition and reports whether it became true before the timeout.
func Within(timeout time.Duration, condition func() bool) bool {
	deadline := time.Now().Add(timeout)
	for interval := time.Millisecond; !condition(); interval = min(2*interval, maxPollInterval) {
		if time.Now().After(deadline) {
			return false
		}
		time.Sleep(interval)
	}
	return true
}

// Receive returns the next value from a channel, and fails the test after Timeout.
func Receive[T any](t testing.TB, what string, c <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(Timeout):
		t.Fatalf("timed out after %v waiting to receive: %s", Timeout, what)
	}
	return v
}
