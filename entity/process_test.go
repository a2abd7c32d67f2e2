package entity_test

import (
	"io/fs"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func TestTypedInstanceGetsProcessWhenItsPidIsRequested(t *testing.T) {
	t.Parallel()
	n, g := startNotes(t, 0), newGate(t)
	processes := len(n.Node(0).ProcessList())
	token := n.token()
	require.NoError(t, n.do(func(_ *note, c *entity.Context) error { return n.replace.Cast(n.ctx, c, "b", nil) }))
	require.LessOrEqual(t, len(n.Node(0).ProcessList()), processes)

	n.script.Store(func(s *note, _ *entity.Context) error { g.pass(); s.Text += "x"; return nil })
	require.NoError(t, n.run.Cast(n.ctx, n.on, "a", nil))
	g.awaitEntered(t)
	pid, host := n.pid(0, "a"), n.Node(0).ProcessByName(n.Name)
	for range 90 { // within ergo's default size of a mailbox
		require.NoError(t, host.Send(pid, etf.Tuple{etf.Atom("$gen_cast"), etf.Atom("run")}))
	}
	require.Empty(t, g.entered, "a message to the pid has overlapped the running handler")
	g.open()
	require.Len(t, n.text(), 91)
	require.Equal(t, token, n.token())
	children, err := host.Children()
	require.NoError(t, err)
	require.ElementsMatch(t, []etf.Pid{pid, n.pid(0, "b")}, children)

	n.Node(0).ProcessByPid(pid).Kill()
	n.log.await(t, "id=a err=kill")
	require.Greater(t, n.token(), token)
}

func TestProcessExitsIfRunningHandlerStopsItsInstance(t *testing.T) {
	t.Parallel()
	n, g := startNotes(t, 0), newGate(t)
	n.script.Store(func(_ *note, c *entity.Context) error { g.pass(); c.Stop(); return nil })
	require.NoError(t, n.run.Cast(n.ctx, n.on, "a", nil))
	g.awaitEntered(t)
	pid := n.pid(0, "a")
	g.open()
	apptest.WaitExit(t, n.Node(0), pid)
	n.awaitRecord(0, "a", nil)
}

func TestHandlerUsesItsLocalAsProcess(t *testing.T) {
	t.Parallel()
	n := startNotes(t, 0)
	other := n.pid(0, "b")
	var self etf.Pid
	for range 2 { // the first handler starts the process
		require.NoError(t, n.do(func(s *note, c *entity.Context) error {
			p := c.Local.(*gen.ServerProcess)
			reply, err := p.CallWithTimeout(other, etf.Tuple{etf.Atom("replace"), note{Text: s.Text + "x"}}, int(expect.Timeout.Seconds()))
			if err != nil {
				return err
			}
			self = p.Self()
			return p.Cast(self, etf.Tuple{etf.Atom("replace"), reply.(etf.Tuple)[1].(term.Raw)})
		}))
	}
	require.Equal(t, "xx", n.text())
	require.Equal(t, self, n.pid(0, "a"))
}

func TestPanicInErrorOfHandlerEndsOnlyItsInstance(t *testing.T) {
	withAndWithoutBatch(t, func(t *testing.T, r *repeating) {
		r.do("a", appendText("a"))
		_, err := r.play(r.ctx, r.Node(0), "a", r.register(func(s *note, _ *entity.Context) error {
			s.Text = "lost"
			return (*fs.PathError)(nil) // its Unwrap panics
		}))
		require.ErrorIs(t, err, paxoskv.ErrIndeterminate)
		r.log.await(t, "PathError")
		require.Equal(t, "a", r.text("a"))
	})
}
