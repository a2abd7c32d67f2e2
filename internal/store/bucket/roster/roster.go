// Package roster is the protocol of EndsWithLast: it records which nodes have a supervisor of a
// bucket, and empties the bucket when the last one leaves.
//
// A release may take effect arbitrarily late, so it must name only an entry on which no supervisor
// will rely. This file ensures that for registrations, and ending.go for generations.
//
// The protocol needs no swaps, and shares its keys with the supervisors of releases 0.2 to 0.5. See
// "The last supervisor" in docs/internals/protocol.md.
package roster

import (
	"context"
	"fmt"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// Supervisor is one run of a bucket's supervisor. Join and Leave may be repeated after an error.
// The calls of one node must not overlap, and Join must not follow Leave or a later run's Join.
type Supervisor struct {
	Store Store
	Node  string
	// ID is not empty, and differs from that of every other run.
	ID string
	// IsSuperseded reports whether the node has started a later run.
	IsSuperseded func() bool
}

// Join registers the supervisor. Once it has returned nil, no ending erases a key that the
// supervisor writes, until its node calls Leave.
func (s Supervisor) Join(ctx context.Context) error {
	for {
		registration, err := s.register(ctx, Key{Type: Registration, Node: s.Node})
		if err != nil {
			return err
		}
		if registration.Value == s.ID {
			return s.deregister(ctx, registration.Key)
		}
		// An earlier run has left this entry, and may have sent its release. A temporary
		// registration keeps the node registered while the entry is replaced.
		if _, err := s.register(ctx, Key{Type: Registration, Node: s.Node, ID: s.ID}); err != nil {
			return err
		}
		if err := s.Store.Release(ctx, registration); err != nil {
			return err
		}
	}
}

// register puts a registration, and finishes the ending that may have missed it. Every later ending
// finds it.
func (s Supervisor) register(ctx context.Context, key Key) (Entry, error) {
	registration, err := s.putReleasable(ctx, key, s.ID)
	if err != nil {
		return Entry{}, err
	}
	return registration, FinishEnding(ctx, s.Store)
}

// deregister releases the registrations of this node, except for one. It releases none if they may
// belong to a later run.
func (s Supervisor) deregister(ctx context.Context, except Key) error {
	registrations, err := s.Store.Registrations(ctx)
	if err != nil || s.IsSuperseded() {
		return err
	}
	for _, r := range registrations {
		if r.Key.Node != s.Node || r.Key == except {
			continue
		}
		if err := s.Store.Release(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

// Leave deregisters the node, and empties the bucket if no other node is registered.
func (s Supervisor) Leave(ctx context.Context) error {
	if err := s.deregister(ctx, Key{}); err != nil {
		return err
	}
	for {
		abandoned, err := abandonedGeneration(ctx, s.Store)
		if err != nil {
			return err
		}
		if !abandoned.Exists() || s.IsSuperseded() {
			return FinishEnding(ctx, s.Store) // a failed call may have left one
		}
		ending, err := s.putReleasable(ctx, Key{Type: Ending}, hasDecision)
		if err != nil {
			return err
		}
		// Another node's ending may have found this node still registered, so check again.
		if emptied, err := finish(ctx, s.Store, ending); err != nil || emptied {
			return err
		}
	}
}

// putReleasable puts an entry that only a release erases. It is tied to a permanent key, because an
// entry without ties cannot be released.
func (s Supervisor) putReleasable(ctx context.Context, key Key, value string) (Entry, error) {
	kind, err := s.Store.Get(ctx, Key{Type: Kind})
	if err != nil {
		return Entry{}, err
	}
	if !kind.Exists() {
		return Entry{}, fmt.Errorf("%w: the node has changed its cluster; repeat the request", status.ErrNoQuorum)
	}
	return s.Store.Put(ctx, key, value, kind)
}
