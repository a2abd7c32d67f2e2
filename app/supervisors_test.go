package app_test

import (
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

func TestBucketSupervisorIsRegistered(t *testing.T) {
	t.Parallel()
	onEveryKind(t, func(t *testing.T, k kind) {
		h := k.host(t, app.NewWith(app.Options{Size: 1, InMemory: true}, map[string]sup.BucketOptions{"jobs": {SupervisorName: "my.jobs"}}))
		has := func(p gen.Process, name string) bool { return h.ProcessByName(name) == p }
		require.True(t, has(h.ProcessByName("PaxosKV.Sup"), "PaxosKV"))
		require.True(t, has(h.ProcessByName("jobs.Sup"), "my.jobs"))
		require.Nil(t, h.ProcessByName("jobs"))
		named := h.spawn(t, "spec", sup.Bucket("named"))
		require.True(t, has(named, "named") && has(named, "spec"))
		require.True(t, has(h.spawn(t, "same", sup.Bucket("same")), "same"))
		require.False(t, has(h.spawn(t, "", sup.BucketWith("none", sup.BucketOptions{Unregistered: true})), "none"))
		require.False(t, has(h.spawn(t, "", sup.Bucket("x.Learner")), "x.Learner"))

		other := h.spawn(t, "taken", &scripted{})
		h.spawn(t, "", sup.Bucket("taken"))
		require.True(t, has(other, "taken"))
		require.NoError(t, h.store(t).Bucket("taken").WaitForBucket(apptest.Context(t)))
		_, err := apptest.Start(t, h, "", sup.BucketWith("b", sup.BucketOptions{SupervisorName: "taken"}))
		require.ErrorIs(t, err, lib.ErrTaken)
		_, err = apptest.Start(t, h, "", sup.BucketWith("b", sup.BucketOptions{SupervisorName: "c", Unregistered: true}))
		require.ErrorIs(t, err, paxoskv.ErrRefused)

		a := apptest.Spawn(t, h)
		ref := a.MonitorProcess("named")
		require.NoError(t, named.Exit("shutdown"))
		require.Equal(t, gen.MessageDown{Ref: ref, ProcessID: gen.ProcessID{Name: "named", Node: h.Name()}, Reason: "shutdown"},
			expect.Receive(t, "the DOWN message", a.Messages))

		h.spawn(t, "", treeOf(sup.Bucket("restarted")))
		apptest.KillAndAwaitRestart(t, h, "restarted")
	})
}

func TestBucketsStartUnderSimpleOneForOne(t *testing.T) {
	t.Parallel()
	onEveryKind(t, func(t *testing.T, k kind) {
		h, ctx := k.host(t, app.New(app.Options{Size: 1, InMemory: true})), apptest.Context(t)
		tree := &userTree{strategy: gen.SupervisorStrategySimpleOneForOne, children: []gen.SupervisorChildSpec{{Name: "bucket", Child: sup.Bucket("")}}}
		parent, kv := h.spawn(t, "", tree), h.store(t)
		start := func(args ...etf.Term) gen.Process {
			p, err := tree.StartChild(parent, "bucket", args...)
			require.NoError(t, err)
			return p
		}
		a, b := start("a"), start(atom("b"), sup.BucketOptions{Emptiable: true})
		require.True(t, h.ProcessByName("a") == a && h.ProcessByName("b") == b)
		for _, name := range []string{"a", "b"} {
			e, err := kv.Bucket(name).Put(ctx, "k", name)
			require.NoError(t, err)
			require.True(t, e.Created)
		}
		require.ErrorIs(t, kv.Bucket("a").Empty(ctx), paxoskv.ErrRefused)

		apptest.KillAndAwaitRestart(t, h, "b")
		require.NoError(t, kv.Bucket("b").Empty(ctx), "the bucket restarts with its arguments")
		require.NoError(t, a.Exit("shutdown"))
		apptest.WaitNameFree(t, h, "a")
		start("a")
		got, err := paxoskv.As[string](kv.Bucket("a").Get(ctx, "k"))
		require.NoError(t, err)
		require.Equal(t, "a", got)

		apptest.WaitExit(t, h, start("a").Self())
		require.NoError(t, kv.Bucket("b").Empty(ctx), "a second start of a bucket affects no other")
	})
}

func TestQuorumSubscribersSurviveRestartOfService(t *testing.T) {
	t.Parallel()
	onEveryKind(t, func(t *testing.T, k kind) {
		a, b, caller := k.host(t, app.New(app.Options{Size: 2, InMemory: true})), k.host(t, app.New(app.Options{Size: 2, InMemory: true})), k.host(t)
		caller.connect(t, a)
		subscribers := []client{{Actor: apptest.Spawn(t, a)}, {Actor: apptest.Spawn(t, caller), Servers: paxoskv.Servers{Node: a.Name()}}}
		allReceive := func(reached bool) {
			t.Helper()
			for _, c := range subscribers {
				require.Equal(t, paxoskv.MessageQuorum{Reached: reached}, c.next(t))
			}
		}
		for _, c := range subscribers {
			storetest.ResultOf(t, c.Process, c.Subscribe())
		}
		allReceive(false)
		apptest.KillAndAwaitRestart(t, a, "PaxosKV.Cluster")
		a.connect(t, b)
		allReceive(true)
		apptest.KillAndAwaitRestart(t, a, "PaxosKV.Cluster")
		b.Stop()
		allReceive(false)
	})
}

// A process that is busy when the quorum changes or its watch closes still receives the message.
func TestLastMessagesWaitForFullMailbox(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	n := apptest.Store(t)
	s := &sleeper{wake: make(chan struct{}), got: make(chan etf.Term, 100)}
	p, err := n.Spawn("", gen.ProcessOptions{MailboxSize: 1}, s)
	require.NoError(t, err)
	c := client{Actor: &apptest.Actor{Process: p, Messages: s.got}}
	storetest.ResultOf(t, c.Process, c.WatchAll())
	await[paxoskv.MessageEvent](t, c)
	require.NoError(t, p.Send(p.Self(), "fills the mailbox"))
	storetest.ResultOf(t, c.Process, c.Subscribe())
	apptest.KillAndAwaitRestart(t, n, toLearner)
	close(s.wake)
	for closed, quorum := false, false; !closed || !quorum; {
		m := c.next(t)
		_, isClosed := m.(paxoskv.MessageClosed)
		_, isQuorum := m.(paxoskv.MessageQuorum)
		closed, quorum = closed || isClosed, quorum || isQuorum
	}
}
