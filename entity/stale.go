package entity

import (
	"context"

	"github.com/paxoskv/paxoskv/internal/entities/hosting"
)

// Stale calls the Method without the read from a quorum that confirms a reply without a save. The
// reply is faster, but may come from an instance that a successor has replaced, as after a pause.
// Use it only for a read that may be outdated.
func (m Method[Q, R]) Stale(ctx context.Context, on Local, id string, request Q) (R, error) {
	return m(ctx, acceptingStale{on}, id, request)
}

// acceptingStale makes a Method send a call whose reply needs no confirmation.
type acceptingStale struct{ Local }

// CallStale is [Kind.Call] with a reply that may be outdated; see [Method.Stale].
func (k Kind) CallStale(ctx context.Context, on Local, id string, request, reply any) error {
	return k.call(ctx, on, hosting.Request{Op: hosting.Call, ID: id, AcceptsStale: true}, request, reply)
}
