// Package cleanstop runs the steps that precede the clean stop of a node, whatever has requested
// it. "Stop sequence" in docs/internals/operations.md describes them.
//
// The steps only delay the stop, so agreement does not depend on them: a node may crash at any
// time.
package cleanstop

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/stopstate"
)

const (
	// finishTimeout is how long the admitted requests may take. It exceeds their default timeout.
	finishTimeout = 5 * time.Second
	// quietTime is how long no request of another node must arrive before the connections close.
	// A request that is in flight then has an unknown outcome for its sender.
	quietTime = 250 * time.Millisecond
	// disconnectTimeout bounds the wait for quietTime, and for the HTTP clients to disconnect.
	disconnectTimeout = time.Second
	// pollInterval is the delay between two checks of this node's state.
	pollInterval = 2 * time.Millisecond
)

// stop is the clean stop of one store.
type stop struct {
	once  sync.Once
	store *bucket.Store
	// handover is canceled when the handover timeout, which all waits for other nodes share,
	// expires.
	handover context.Context
	hosts    hostActivity
}

// Prepare returns when the node can stop without failing a call. The caller must then stop the
// store. Concurrent calls share one run.
func Prepare(s *bucket.Store) {
	st := bucket.Shared[stop](s)
	st.once.Do(func() {
		st.store = s
		st.run()
	})
}

func (st *stop) run() {
	s := st.store
	s.StopState.SetPhase(stopstate.Stopping)
	s.StopState.Drain()

	handover, cancel := context.WithTimeout(s.Driver.Context(), s.Driver.HandoverTimeout())
	defer cancel()
	st.handover = handover
	st.handOver()
	s.StopState.SetPhase(stopstate.Stopping)
	st.waitWhile(st.reasonToServe)

	s.Gate.Close()
	closedAt := status.Monotonic()
	s.StopState.Announce()
	st.finishRequests()
	s.StopState.SetPhase(stopstate.Finished)

	st.waitWhile(st.reasonToVote)
	st.disconnectClients(closedAt)
}

// finishRequests waits for the admitted requests, unless they have no quorum. Reads of Go callers
// are only in the driver's count, which keeps those from memory free of shared writes.
func (st *stop) finishRequests() {
	s := st.store
	ctx, cancel := context.WithTimeout(s.Driver.Context(), finishTimeout)
	defer cancel()
	for s.Driver.Serves() && (!s.Gate.IsEmpty() || s.Driver.HasRequests()) {
		if !sleep.For(ctx, pollInterval) {
			st.warn("stopping although requests are still running; their results are indeterminate",
				"timeout", finishTimeout)
			return
		}
	}
}

// disconnectClients waits until the clients have their replies and use other nodes.
func (st *stop) disconnectClients(closedAt time.Duration) {
	s := st.store
	ctx, cancel := context.WithTimeout(s.Driver.Context(), disconnectTimeout)
	defer cancel()
	var lastNotice time.Duration
	if st.hasClients() {
		lastNotice = closedAt
	}
	s.StopState.ShutdownHTTP(ctx)
	for sleep.For(ctx, pollInterval) {
		last := max(lastNotice, s.StopState.LastRefusal())
		if (last == 0 || status.Monotonic()-last >= quietTime) && !s.Driver.HasUnsentReplies() {
			return
		}
	}
}

// hasClients reports whether a node without a store is connected.
func (st *stop) hasClients() bool {
	stores := st.store.ClusterInfo().Nodes
	for name := range st.store.Driver.Peers().Connections() {
		if !slices.Contains(stores, name) {
			return true
		}
	}
	return false
}

// warn logs that a wait has timed out, unless the store has stopped.
func (st *stop) warn(message string, attributes ...any) {
	if !st.store.Driver.IsStopped() {
		st.store.Driver.Logger().Warn(message, attributes...)
	}
}
