package app_test

import (
	"errors"
	"io"
	"log"
	"os"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// told builds the message that a watcher of the default bucket receives.
func told(what any) etf.Term { return tuple{atom("paxos_kv"), atom("PaxosKV"), what} }

func revOf(e paxoskv.Entry) etf.Term {
	return tuple{e.Rev.Token, []byte(e.Rev.Node), e.Rev.Incarnation}
}

// A process can watch one key or all keys.
func TestWatcherGetsEventsUntilUnsubscribed(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	kv := apptest.Handle(t, n)
	ctx := apptest.Context(t)
	a, b, owner := apptest.Spawn(t, n), apptest.Spawn(t, n), apptest.Spawn(t, n)
	ask := func(request ...etf.Term) {
		t.Helper()
		require.Equal(t, atom("ok"), a.Ask(t, toLearner, tuple(request)))
	}
	hears := func(x *apptest.Actor, what any) {
		t.Helper()
		require.Equal(t, told(what), expect.Receive(t, "a message", x.Messages))
	}
	ask(atom("watch"), a.Self(), atom("k"))
	ask(atom("watch"), b.Self())
	hears(a, tuple{atom("current"), atom("k")})
	hears(b, atom("current"))

	r, err := kv.Put(ctx, atom("k"), atom("v"), paxoskv.TiedToPID(owner.Self()))
	require.NoError(t, err)
	chosen := tuple{atom("chosen"), atom("k"), revOf(r), atom("v"), list{tuple{atom("pid"), owner.Self()}}}
	hears(a, chosen)
	hears(b, chosen)
	ask(atom("watch"), a.Self(), atom("k"))
	hears(a, chosen) // again, from the start
	hears(a, tuple{atom("current"), atom("k")})
	owner.Kill()
	hears(a, tuple{atom("erased"), atom("k"), revOf(r)})
	hears(b, tuple{atom("erased"), atom("k"), revOf(r)})

	service := func() []etf.Pid { return n.ProcessByName(toLearner).Monitors() }
	require.Len(t, service(), 2)
	ask(atom("unwatch"), a.Self(), atom("k"))
	ask(atom("unwatch"), a.Self(), atom("k"))
	ask(atom("unwatch"), b.Self())
	expect.Eventually(t, "they are forgotten", func() bool { return len(service()) == 0 })
	_, err = kv.Put(ctx, atom("k"), atom("w"))
	require.NoError(t, err)
	a.RequireNoMessage(t)
	b.RequireNoMessage(t)

	require.Equal(t, failed(atom("invalid_value")),
		a.Ask(t, toLearner, tuple{atom("watch"), etf.Pid{Node: "no@where", ID: 1, Creation: 1}}))
}

// A watcher that exits is removed. When the learner exits, the watchers are notified.
func TestWatchStopsWhenWatcherOrLearnerExits(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	a, b := apptest.Spawn(t, n), apptest.Spawn(t, n)
	for _, x := range []*apptest.Actor{a, b} {
		require.Equal(t, atom("ok"), x.Ask(t, toLearner, tuple{atom("watch"), x.Self()}))
		require.Equal(t, told(atom("current")), expect.Receive(t, "a message", x.Messages))
	}
	b.Kill()
	expect.Eventually(t, "it is forgotten", func() bool { return len(n.ProcessByName(toLearner).Monitors()) == 1 })
	apptest.KillAndAwaitRestart(t, n, toLearner)
	for {
		m := expect.Receive(t, "a message", a.Messages)
		if m.(tuple)[2] == atom("closed") {
			break
		}
		// The feed briefly had no learner, and the event about that may arrive first.
		require.Contains(t, []etf.Term{told(atom("behind")), told(atom("current"))}, m)
	}
	require.Equal(t, atom("ok"), a.Ask(t, toLearner, tuple{atom("watch"), a.Self()}))
	require.Equal(t, told(atom("current")), expect.Receive(t, "a message", a.Messages))
}

// sleeper is a process that reads nothing from its mailbox until it is woken.
type sleeper struct {
	gen.Server
	wake chan struct{}
	got  chan etf.Term
}

func (s *sleeper) HandleInfo(_ *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	s.got <- message
	<-s.wake
	return gen.ServerStatusOK
}

func (s *sleeper) HandleDirect(*gen.ServerProcess, etf.Ref, any) (any, gen.DirectStatus) {
	return nil, errors.New("no requests")
}

// A watcher with a full mailbox delays no other process. It gets missed, and then the current
// state.
func TestWatcherWithFullMailboxGetsMissed(t *testing.T) {
	t.Parallel()
	log.SetOutput(io.Discard) // the ergo runtime logs each message that finds the mailbox full
	t.Cleanup(func() { log.SetOutput(os.Stderr) })
	n := apptest.Store(t)
	kv := apptest.Handle(t, n)
	ctx := apptest.Context(t)
	s := &sleeper{wake: make(chan struct{}), got: make(chan etf.Term, 1<<16)}
	p, err := n.Spawn("", gen.ProcessOptions{MailboxSize: 10}, s)
	require.NoError(t, err)
	a := apptest.Spawn(t, n)
	require.Equal(t, atom("ok"), a.Ask(t, toLearner, tuple{atom("watch"), p.Self()}))
	// The watcher has caught up, and no further event is pending.
	require.Equal(t, atom("current"), expect.Receive(t, "a message", s.got).(tuple)[2])
	const keys = 3000
	for i := range keys {
		_, err := kv.Put(ctx, i, i)
		require.NoError(t, err)
	}
	close(s.wake)
	view, missed := map[any]bool{}, 0
	for deadline := time.Now().Add(expect.Timeout); ; {
		require.True(t, time.Now().Before(deadline), "%d keys, %d times missed", len(view), missed)
		what := expect.Receive(t, "a message", s.got).(tuple)[2]
		if x, ok := what.(tuple); ok {
			require.Equal(t, atom("chosen"), x[0])
			view[x[1]] = true
			continue
		}
		switch what {
		case atom("missed"):
			missed++
			clear(view)
		case atom("current"):
			if len(view) == keys {
				require.Positive(t, missed)
				return
			}
		}
	}
}

// A holder gets one message when its entry is erased or the learner exits, unless it has
// unsubscribed.
func TestHolderNotifiedOnceOfLoss(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	kv := apptest.Handle(t, n)
	ctx := apptest.Context(t)
	a, owner := apptest.Spawn(t, n), apptest.Spawn(t, n)
	put := func(key any) etf.Term {
		r, err := kv.Put(ctx, key, 1, paxoskv.TiedToPID(owner.Self()))
		require.NoError(t, err)
		return revOf(r)
	}
	lost := func(key, rev any) {
		t.Helper()
		require.Equal(t, atom("ok"), a.Ask(t, toLearner, tuple{atom("lost"), a.Self(), key, rev}))
	}
	one := put(atom("one"))
	two := put(atom("two"))
	lost(atom("one"), one)
	lost(atom("two"), two)
	require.Equal(t, atom("ok"), a.Ask(t, toLearner, tuple{atom("unwatch"), a.Self(), atom("two")}))
	owner.Kill()
	require.Equal(t, told(tuple{atom("lost"), atom("one"), one, atom("erased")}),
		expect.Receive(t, "the loss", a.Messages))
	lost(atom("two"), two) // afterwards
	require.Equal(t, told(tuple{atom("lost"), atom("two"), two, atom("erased")}),
		expect.Receive(t, "the loss", a.Messages))

	owner = apptest.Spawn(t, n)
	three := put(atom("three"))
	lost(atom("three"), three)
	n.ProcessByName(toLearner).Kill()
	require.Equal(t, told(tuple{atom("lost"), atom("three"), three, atom("closed")}),
		expect.Receive(t, "the end of the learner", a.Messages))
	a.RequireNoMessage(t)
}
