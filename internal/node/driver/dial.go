package driver

import (
	"context"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/node/peers"
)

// DialTimeout limits one connection attempt of Dial.
const DialTimeout = 700 * time.Millisecond

// attemptTimeout limits how long the outcome of such an attempt is awaited in the background. It
// exceeds the transports' timeouts for a TCP connection.
const attemptTimeout = 5 * time.Second

// Reach returns the creation of another node, or 0 if it is not connected. It first waits for Dial,
// unless ctx is done.
func (d *Driver) Reach(ctx context.Context, name string, want uint32) uint32 {
	if done := d.Dial(name, want); done != nil {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
	return d.Creation(name)
}

// dials are the connection attempts in progress, by node name.
type dials struct {
	mu   sync.Mutex
	done map[string]chan struct{}

	seeds seedDials
}

// Dial starts a connection attempt to a node, or joins the one in progress, and returns a channel
// that is closed when the attempt is over. It returns nil if no attempt is needed or possible. want
// is the creation that the caller expects, or 0 for any.
func (d *Driver) Dial(name string, want uint32) <-chan struct{} {
	known := d.Creation(name)
	transport := d.peers.Transport()
	if !transport.Features().Links || known != 0 && (want == 0 || want == known) {
		return nil
	}
	if linked, _ := transport.Link(name); linked != 0 && linked == known {
		return nil
	}
	pending := &d.dials
	pending.mu.Lock()
	defer pending.mu.Unlock()
	if pending.done[name] == nil {
		if pending.done == nil {
			pending.done = make(map[string]chan struct{})
		}
		pending.done[name] = make(chan struct{})
		go d.dial(transport, name)
	}
	return pending.done[name]
}

// dial makes the connection attempt of Dial, and wakes its waiters on failure or timeout. On
// success, Network wakes them as soon as the state machine knows of the connection.
func (d *Driver) dial(transport peers.Transport, name string) {
	ctx, cancel := context.WithTimeout(context.Background(), DialTimeout)
	defer cancel()
	result := make(chan error, 1)
	go func() { result <- d.attempt(transport, name) }()
	select {
	case err := <-result:
		if err == nil {
			d.awaitConnection(ctx, transport, name)
		}
	case <-ctx.Done():
	}
	d.finishDial(name)
}

// attempt dials a node and records the outcome. It outlasts DialTimeout, so that a slow rejection
// is not taken for silence.
func (d *Driver) attempt(transport peers.Transport, name string) error {
	ctx, cancel := context.WithTimeout(d.ctx, attemptTimeout)
	defer cancel()
	err := transport.Dial(ctx, name)
	d.dials.seeds.record(name, err)
	return err
}

// connectionPoll is how often a dial checks whether the ergo runtime has registered its connection.
const connectionPoll = 10 * time.Millisecond

// awaitConnection waits until the state machine knows of the connection to a node, or ctx is done.
// It does not rely on the network event: of several nodes in one program, ergo sends events only on
// the one that started last.
func (d *Driver) awaitConnection(ctx context.Context, transport peers.Transport, name string) {
	for ; ctx.Err() == nil; time.Sleep(connectionPoll) {
		d.Network()
		if linked, _ := transport.Link(name); linked == d.Creation(name) {
			return
		}
	}
}

// finishDial wakes the callers that wait for a connection attempt to a node, if there are any.
func (d *Driver) finishDial(name string) {
	pending := &d.dials
	pending.mu.Lock()
	defer pending.mu.Unlock()
	if done := pending.done[name]; done != nil {
		close(done)
		delete(pending.done, name)
	}
}

// Ask calls a gen_server on a node over the existing connections, and waits for the reply until ctx
// is done. ctx must have a deadline.
func (d *Driver) Ask(ctx context.Context, node, server string, request etf.Term) (ergoext.Reply, error) {
	from, ok := d.node.(ergoext.Spawner)
	if !ok {
		return ergoext.Reply{}, ergoext.ErrNoNode
	}
	return ergoext.Call(ctx, from, gen.ProcessID{Name: server, Node: node}, request)
}
