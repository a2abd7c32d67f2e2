package stopstate

import (
	"fmt"
	"sync/atomic"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// ErrStopping is the error of a request that a stopping node has refused, or whose wait it has
// ended. The request has changed nothing.
var ErrStopping = fmt.Errorf("%w: the node is stopping; use another node", status.ErrClosed)

// Gate counts the requests of all interfaces from their arrival to their reply, so that a clean
// stop can finish them. The steps of an admitted request and the node's own work do not pass it.
type Gate struct {
	admitted atomic.Int64
	isClosed atomic.Bool
	closed   chan struct{}
}

// NewGate returns an open gate.
func NewGate() *Gate { return &Gate{closed: make(chan struct{})} }

// Enter admits a request, which must call Leave, or returns ErrStopping.
func (g *Gate) Enter() error {
	g.admitted.Add(1) // before the check, so that IsEmpty cannot miss an admitted request
	err := g.Err()
	if err != nil {
		g.Leave()
	}
	return err
}

// Leave ends an admitted request.
func (g *Gate) Leave() { g.admitted.Add(-1) }

// Err returns ErrStopping once the gate is closed.
func (g *Gate) Err() error {
	if g.isClosed.Load() {
		return ErrStopping
	}
	return nil
}

// Close refuses all further requests.
func (g *Gate) Close() {
	if !g.isClosed.Swap(true) {
		close(g.closed)
	}
}

// Closed returns a channel that Close closes. Watches and lock waiters end with it, because they
// could wait indefinitely, and can continue on another node.
func (g *Gate) Closed() <-chan struct{} { return g.closed }

// IsEmpty reports whether all admitted requests have ended.
func (g *Gate) IsEmpty() bool { return g.admitted.Load() == 0 }
