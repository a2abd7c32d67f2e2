package entity_test

import (
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// runner is a counter that calls the functions that it receives as messages.
type runner struct{ counter }

func (*runner) HandleInfo(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	if f, ok := message.(func(*gen.ServerProcess)); ok {
		f(p)
	}
	return gen.ServerStatusOK
}

// gatedServer replies to a call once its gate is open.
type gatedServer struct {
	gen.Server
	gate *gate
}

func (s *gatedServer) HandleCall(*gen.ServerProcess, gen.ServerFrom, etf.Term) (etf.Term, gen.ServerStatus) {
	s.gate.pass()
	return true, gen.ServerStatusOK
}

// inCall returns the process of an entity once its HandleInfo is in ergo's Call, which returns when
// the gate opens, or after some seconds.
func (f *fixture) inCall(id string, g *gate, seconds int) gen.Process {
	callee, err := f.Node(0).Spawn("", gen.ProcessOptions{}, &gatedServer{gate: g})
	require.NoError(f.t, err)
	pid := f.pid(0, id)
	require.NoError(f.t, callee.Send(pid, func(p *gen.ServerProcess) {
		_, _ = p.CallWithTimeout(callee.Self(), custom, seconds) // one test lets it time out
	}))
	g.awaitEntered(f.t)
	return f.Node(0).ProcessByPid(pid)
}

func TestFloodDuringCallLosesNoRequestOrNotice(t *testing.T) {
	t.Parallel()
	const mailboxSize = 4
	f, g := start(t, 1, entity.Kind{Actor: new(runner), Options: gen.ProcessOptions{MailboxSize: mailboxSize}}), newGate(t)
	p := f.inCall("a", g, int(expect.Timeout.Seconds()))
	for i := range mailboxSize {
		require.NoError(t, p.Send(p.Self(), i))
	}
	expect.Eventually(t, "ergo defers the flood", func() bool { return len(p.ProcessChannels().Mailbox) == 0 })

	require.NoError(t, f.Cast(apptest.Context(t), f.Node(0), "a", bump))
	noticed := make(chan struct{})
	ergoext.Deliver(p, func(*gen.ServerProcess) { close(noticed) })
	g.open()
	expect.Receive(t, "the notice", noticed)
	require.Equal(t, 1, f.call(0, "a", get))
}

func TestRequestIsHandledAfterCallTimesOut(t *testing.T) {
	t.Parallel()
	f := start(t, 1, entity.Kind{Actor: new(runner)})
	f.inCall("a", newGate(t), 1)
	require.Equal(t, 1, f.call(0, "a", bump))
}

// The callback is for a direct message, so the host has no request in progress.
func TestCallbackOfDirectMessageCastsToItselfInDrain(t *testing.T) {
	t.Parallel()
	f, g := start(t, 3, entity.Kind{Actor: new(runner), Shutdown: expect.Timeout}), newGate(t)
	id, result := f.idOn(0), make(chan error, 1)
	require.NoError(t, apptest.Spawn(t, f.Node(0)).Send(f.pid(0, id), func(p *gen.ServerProcess) {
		g.pass()
		result <- f.Cast(t.Context(), p, id, add)
	}))
	g.awaitEntered(t)
	go f.Store(0).Close()
	f.awaitHosts(1, 2)
	g.open()
	require.NoError(t, expect.Receive(t, "the result of the cast", result))
	require.Equal(t, 1, f.call(1, id, get))
}

// A callback of over a second makes the host repeat its wakeup, so that an old one precedes the
// job's next message.
func TestJobWithSlowStepsFinishesBeforeMove(t *testing.T) {
	t.Parallel()
	const steps = 3
	joined := newGate(t)
	f := startWith(t, 2, entity.Kind{Actor: &counter{custom: func(p *gen.ServerProcess, _ gen.ServerFrom) (etf.Term, gen.ServerStatus) {
		state := p.State.(*count)
		state.n, state.unsaved = state.n+1, true
		if state.n == steps {
			return nil, gen.ServerStatusOK
		}
		joined.pass()
		time.Sleep(1200 * time.Millisecond)
		return nil, p.Cast(p.Self(), custom)
	}}}, paxoskvtest.Options{})
	id := idOfSecondHost()
	f.supervise(0, f.Host())
	require.NoError(t, f.Node(0).ProcessByName(f.Name).Send(f.pid(0, id), etf.Tuple{etf.Atom("$gen_cast"), custom}))
	joined.awaitEntered(t)
	f.host(1, f.Kind)
	f.awaitHosts(0, 2)
	joined.open()
	f.awaitMetric(0, "entities", 0)
	require.Equal(t, steps, f.call(0, id, get))
}
