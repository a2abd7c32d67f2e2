package peers

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	ergodist "github.com/ergo-services/ergo/proto/dist"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
)

const (
	// assumedSilence is the silence timeout from which a node on ergo's own network stack derives
	// the timing of its holders. ergo disconnects a silent peer only after a minute, but members on
	// package dist do so after their default.
	assumedSilence = ergoext.DefaultSilence
	// dialStagger is the mean time for which the node with the greater name delays an attempt to
	// connect. If two nodes dial each other at once, ergo can close both connections, and the
	// nodes' ticks are aligned.
	dialStagger = 100 * time.Millisecond
	// attemptOverdue is the age at which an attempt to connect stops blocking the next one. ergo
	// queries EPMD without a timeout, so an attempt that began during a partition can last for
	// minutes.
	attemptOverdue = 3 * time.Second
	// maxAttempts limits the unfinished attempts to connect to one node.
	maxAttempts = 64
	// probeRetry is the delay before a probe is first repeated. ergo loses a DOWN that overtakes
	// the registration of its monitor.
	probeRetry = 100 * time.Millisecond
	// probeName is a process name that is never registered, so a running node replies to a monitor
	// on it with noproc.
	probeName = "PaxosKV.Nobody"
)

// ergoTransport is the Transport of a node that runs ergo's own network stack. Its only
// diagnostics are the errors of Dial.
type ergoTransport struct {
	Bare
	node        node.Node
	connections ergoext.Connections

	mu sync.Mutex
	// attempts are the unfinished attempts to connect, by node, oldest first.
	attempts map[string][]*attempt
}

// attempt is one call of ergo's Connect, which cannot be canceled.
type attempt struct {
	started time.Time
	done    chan struct{}
	err     error
}

func (a *attempt) isOverdue() bool { return time.Since(a.started) > attemptOverdue }

func (*ergoTransport) Features() Features                  { return Features{Links: true, Probes: true, Blocks: true} }
func (*ergoTransport) IsErgo(string) bool                  { return true }
func (*ergoTransport) Silence() time.Duration              { return assumedSilence }
func (t *ergoTransport) Link(name string) (uint32, uint64) { return t.connections.Identify(name) }

func (t *ergoTransport) isConnected(name string) bool {
	_, serial := t.Link(name)
	return serial != 0
}

// Queued reports a backlog that pauses the peer's queues, before ergo's own send queues are full.
func (t *ergoTransport) Queued(name string) int {
	if t.connections.IsBacklogged(name) {
		return maxTransportBacklog + 1
	}
	return 0
}

func (t *ergoTransport) Dial(ctx context.Context, name string) error {
	if t.isConnected(name) {
		return nil
	}
	a := t.joinAttempt(name)
	select {
	case <-a.done:
		return a.err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// joinAttempt returns the latest attempt to connect to a node, and starts one if there is none or
// it is overdue.
func (t *ergoTransport) joinAttempt(name string) *attempt {
	t.mu.Lock()
	defer t.mu.Unlock()
	if all := t.attempts[name]; len(all) == maxAttempts || len(all) > 0 && !all[len(all)-1].isOverdue() {
		return all[len(all)-1]
	}
	a := &attempt{started: time.Now(), done: make(chan struct{})}
	t.attempts[name] = append(t.attempts[name], a)
	go func() {
		defer close(a.done)
		a.err = t.connect(name)
		t.mu.Lock()
		defer t.mu.Unlock()
		t.attempts[name] = slices.DeleteFunc(t.attempts[name], func(x *attempt) bool { return x == a })
		if len(t.attempts[name]) == 0 {
			delete(t.attempts, name)
		}
	}()
	return a
}

var errNodeStopped = errors.New("the node has stopped")

// connect makes one attempt to connect to a node.
func (t *ergoTransport) connect(name string) (err error) {
	defer func() {
		if r := recover(); r != nil { // ergo panics if EPMD closes the connection without a reply
			err = fmt.Errorf("connect to %s: %v", name, r)
		}
	}()
	if t.node.Name() > name {
		time.Sleep(dialStagger/2 + rand.N(dialStagger))
	}
	if !t.node.IsAlive() {
		return errNodeStopped
	}
	began := time.Now()
	err = t.node.Connect(name)
	elapsed := time.Since(began)
	if err != nil && t.connectWithVersion6(name) {
		err = nil
	}
	if err == nil && !t.node.IsAlive() { // ergo has closed only the connections that it had when it stopped
		return errors.Join(errNodeStopped, t.node.Disconnect(name))
	}
	if err != nil {
		return fmt.Errorf("%w: %w", err, t.explainFailure(name, elapsed))
	}
	return nil
}

// connectWithVersion6 connects to an Erlang node through a temporary static route, and reports
// whether it succeeded. OTP 25.0 to 25.2 reject the handshake with which ergo opens by default.
func (t *ergoTransport) connectWithVersion6(name string) bool {
	if _, static := t.node.StaticRoute(name); static {
		return false
	}
	if route, err := t.node.Resolve(name); err != nil || route.Options.IsErgo || t.hasOverdueAttempt() {
		return false
	}
	handshake := ergodist.CreateHandshake(ergodist.HandshakeOptions{Version: ergodist.HandshakeVersion6})
	if t.node.AddStaticRouteOptions(name, node.RouteOptions{Handshake: handshake}) != nil {
		return false
	}
	defer t.node.RemoveStaticRoute(name)
	return t.node.Connect(name) == nil
}

// hasOverdueAttempt reports whether a query of EPMD may be hanging. A change of the static routes
// would wait for it, and would block all other attempts of the node meanwhile.
func (t *ergoTransport) hasOverdueAttempt() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, all := range t.attempts {
		if all[0].isOverdue() {
			return true
		}
	}
	return false
}

// Probe monitors an unregistered name from a temporary process, and waits for the DOWN.
func (t *ergoTransport) Probe(ctx context.Context, name string) bool {
	b := &prober{reasons: make(chan string, 1)}
	p, err := t.node.Spawn("", gen.ProcessOptions{}, b)
	if err != nil {
		return false
	}
	defer ergoext.Kill(p)
	canSend := func() bool { return t.isConnected(name) && !t.connections.IsBacklogged(name) }
	var monitors []etf.Ref
	defer func() {
		for _, ref := range monitors {
			if canSend() {
				p.DemonitorProcess(ref) // sends nothing for a monitor that has fired
			}
		}
	}()
	for delay := probeRetry; t.isConnected(name); delay *= 2 {
		if canSend() {
			monitors = append(monitors, p.MonitorProcess(gen.ProcessID{Name: probeName, Node: name}))
		}
		select {
		case reason := <-b.reasons:
			return reason == "noproc"
		case <-ctx.Done():
			return false
		case <-time.After(delay):
		}
	}
	return false
}

// prober is the process of one Probe. It passes on the reason of the first DOWN.
type prober struct {
	ergoext.Server
	reasons chan string
}

func (b *prober) HandleInfo(_ *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	if down, ok := message.(gen.MessageDown); ok && len(b.reasons) == 0 {
		b.reasons <- down.Reason
	}
	return gen.ServerStatusOK
}
