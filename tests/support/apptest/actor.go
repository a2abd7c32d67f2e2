package apptest

import (
	"errors"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// Actor is a process that runs functions for a test and collects the messages that it receives.
type Actor struct {
	gen.Process
	// Messages delivers the messages that are neither calls nor casts.
	Messages chan etf.Term
}

type actor struct {
	gen.Server
	messages chan etf.Term
}

// Spawn starts an actor on a node.
func Spawn(t testing.TB, n node.Node) *Actor {
	t.Helper()
	messages := make(chan etf.Term, 10000)
	p, err := n.Spawn("", gen.ProcessOptions{}, &actor{messages: messages})
	require.NoError(t, err)
	return &Actor{Process: p, Messages: messages}
}

// Start spawns a process with any behavior. It fails the test if Spawn hangs.
func Start(t testing.TB, n node.Node, name string, b gen.ProcessBehavior) (p gen.Process, err error) {
	t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		p, err = n.Spawn(name, gen.ProcessOptions{}, b)
	}()
	expect.Receive(t, "Spawn returns", done)
	return p, err
}

// Do runs f in the actor, where it may call other processes.
func (a *Actor) Do(t testing.TB, f func(p *gen.ServerProcess) (etf.Term, error)) etf.Term {
	t.Helper()
	v, err := a.DirectWithTimeout(f, int(expect.Timeout.Seconds()))
	require.NoError(t, err)
	return v
}

// Ask makes a gen_server call to a local registered process, with the default timeout of 5 s, and
// returns the reply.
func (a *Actor) Ask(t testing.TB, name string, message etf.Term) etf.Term {
	t.Helper()
	return a.Do(t, func(p *gen.ServerProcess) (etf.Term, error) { return p.Call(name, message) })
}

// RequireNoMessage fails the test if Messages has an unread message.
func (a *Actor) RequireNoMessage(t testing.TB) {
	t.Helper()
	select {
	case m := <-a.Messages:
		require.Fail(t, "unexpected message", "%v", m)
	default:
	}
}

// HandleDirect runs a function passed to Do.
func (*actor) HandleDirect(p *gen.ServerProcess, _ etf.Ref, message any) (any, gen.DirectStatus) {
	if f, ok := message.(func(*gen.ServerProcess) (etf.Term, error)); ok {
		return f(p)
	}
	return nil, errors.New("not a function of the test")
}

// HandleInfo forwards a message to Messages.
func (a *actor) HandleInfo(_ *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	a.messages <- message
	return gen.ServerStatusOK
}
