package proposer_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

// lockClient is a process that sends requests to the proposer of a node, which may be another one
// than its own.
type lockClient struct {
	*apptest.Actor
	t        *testing.T
	from, to node.Node
}

func newLockClient(t *testing.T, from, to node.Node) lockClient {
	return lockClient{apptest.Spawn(t, from), t, from, to}
}

// send sends {name, args...} without waiting. Its last argument are the options.
func (c lockClient) send(name etf.Atom, args ...etf.Term) <-chan etf.Term {
	ctx, replies := apptest.Context(c.t), make(chan etf.Term, 1)
	go func() {
		r, err := ergoext.Call(ctx, c.from, gen.ProcessID{Name: "PaxosKV.Proposer", Node: c.to.Name()}, append(etf.Tuple{name}, args...))
		if err != nil {
			r.Term = err
		}
		replies <- r.Term
	}()
	return replies
}

// call returns the formatted reply to a request.
func (c lockClient) call(name etf.Atom, args ...etf.Term) string {
	return term.Format(expect.Receive(c.t, "the reply", c.send(name, args...)))
}

// as returns options that name the client as the holder.
func (c lockClient) as(more ...etf.Term) etf.List {
	return append(etf.List{option("pid", c.Self())}, more...)
}

func option(name etf.Atom, v etf.Term) etf.Term { return etf.Tuple{name, v} }

var forever = option("timeout", etf.Atom("infinity"))

// granted returns the rev of the reply {ok, Rev}.
func granted(t *testing.T, replies <-chan etf.Term) etf.Term {
	t.Helper()
	reply := expect.Receive(t, "the reply", replies)
	require.Regexp(t, `^\{ok,\{\d+,`, term.Format(reply))
	return reply.(etf.Tuple)[1]
}

func (c lockClient) awaitWaiters(n int) {
	c.t.Helper()
	expect.Eventually(c.t, "the length of the queue", func() (bool, any) {
		got := bucket.OfNode(c.to).Driver.Waiters()
		return got == n, got
	})
}

// awaitLongWait waits until the proposer of the client's own node monitors it, which happens when
// the request reads its key.
func (c lockClient) awaitLongWait() {
	c.t.Helper()
	proposer := c.to.ProcessByName("PaxosKV.Proposer").Self()
	expect.Eventually(c.t, "the monitor of the waiter", func() bool { return slices.Contains(c.MonitoredBy(), proposer) })
}

func (c lockClient) notice() paxoskv.MessageLost {
	return paxoskv.DecodeMessage(expect.Receive(c.t, "the loss notice", c.Messages)).(paxoskv.MessageLost)
}

func TestLockRequests(t *testing.T) {
	n, ctx := apptest.Store(t), apptest.Context(t)
	a, b := newLockClient(t, n, n), newLockClient(t, n, n)
	rev := granted(t, a.send("lock", "k", a.as()))
	e, err := paxoskv.Get(ctx, "k")
	require.NoError(t, err)
	require.Equal(t, etf.Atom(n.Name()), e.Value)
	require.Equal(t, []etf.Pid{a.Self()}, e.Ties.PIDs)

	require.Equal(t, "{error,{locked,'"+n.Name()+"'}}", b.call("try_lock", "k", b.as()))
	require.Equal(t, "{error,timeout}", b.call("lock", "k", b.as(option("timeout", 20))))
	require.Equal(t, "{error,never_free}", a.call("lock", "k", a.as()))
	require.Equal(t, "{error,never_free}", b.call("lock", "k", b.as(option("held", etf.List{a.Self()}))))
	require.Equal(t, rev, granted(t, a.send("lock", "k", a.as(etf.Atom("resume")))))

	// A waiter is canceled by unlock, and by its own next request.
	canceled := b.send("lock", "k", b.as(forever))
	b.awaitWaiters(1)
	require.Equal(t, "ok", b.call("unlock", "k", etf.Atom("any"), b.as()))
	require.Equal(t, "{error,canceled}", term.Format(expect.Receive(t, "the reply", canceled)))
	b.awaitWaiters(0)
	replaced := b.send("lock", "k", b.as(forever))
	b.awaitWaiters(1)
	next := b.send("lock", "k", b.as(forever, option("value", 7)))
	require.Equal(t, "{error,canceled}", term.Format(expect.Receive(t, "the reply", replaced)))

	require.Equal(t, "ok", a.call("unlock", "k", rev, etf.List{}))
	granted(t, next)
	require.Equal(t, "ok", a.call("unlock", "k", rev, etf.List{}), "it does not affect the next holder")
	e, err = paxoskv.Get(ctx, "k")
	require.NoError(t, err)
	require.Equal(t, 7, e.Value)

	require.NoError(t, paxoskv.Default().Release(ctx, e))
	require.Equal(t, paxoskv.MessageLost{Bucket: "PaxosKV", Key: "k", Rev: e.Rev, Err: paxoskv.ErrErased}, b.notice())
	require.Empty(t, a.Messages, "a holder that has unlocked is not notified")

	granted(t, a.send("try_lock", "k", a.as()))
	require.Equal(t, "ok", a.call("unlock", "k", etf.Atom("any"), a.as()))
	granted(t, b.send("try_lock", "k", b.as()))
	apptest.KillAndAwaitRestart(t, n, "PaxosKV.Proposer")
	require.ErrorIs(t, b.notice().Err, paxoskv.ErrClosed)
}

func TestMalformedLockRequestsAreRejected(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	c := newLockClient(t, n, n)
	window := option("window", etf.Tuple{1, 2})
	for _, r := range []etf.Tuple{
		{"lock", "k"},
		{"lock", "k", etf.List{option("pid", 1)}},
		{"lock", "k", etf.List{option("until", 1)}},
		{"lock", "k", etf.List{option("held", etf.List{1})}},
		{"lock", "k", etf.List{etf.Atom("value")}},
		{"lock", "k", etf.List{window}},
		{"try_lock", "k", etf.List{forever}},
		{"unlock", "k", etf.Atom("all"), etf.List{}},
		{"register", "n", 1, etf.List{}},
		{"register", "n", c.Self(), etf.List{option("registration", c.Self())}},
		{"register", "n", c.Self(), etf.List{window}},
		{"put", "k", 1, etf.List{etf.Atom("resume")}},
	} {
		require.Contains(t, c.call(etf.Atom(r[0].(string)), r[1:]...), "{error,{bad_request,", r)
	}
}

// The holders run on another node than the one that serves them, as Erlang processes do.
func TestRemoteLockHolders(t *testing.T) {
	t.Parallel()
	c := storetest.WithSpare(t)
	for served := range 4 {
		from := (served + 1) % 4
		client := func() lockClient { return newLockClient(t, c.Node(from), c.Node(served)) }
		holder, dead, next := client(), client(), client()
		granted(t, holder.send("lock", served, holder.as()))
		abandoned := dead.send("lock", served, dead.as(forever))
		dead.awaitWaiters(1)
		waits := next.send("lock", served, next.as(forever))
		next.awaitWaiters(2)
		dead.Kill()
		require.Equal(t, "{error,canceled}", term.Format(expect.Receive(t, "the reply", abandoned)))
		require.Equal(t, "{error,invalid_value}", dead.call("try_lock", "other", dead.as()), "its node has not been checked recently")
		holder.Kill()
		require.Equal(t, "ok", next.call("unlock", served, granted(t, waits), etf.List{}))
	}
}

// A caller that has no reply repeats its request on another node. Both requests are queued when one
// of them acquires the key, so the other has to detect that the entry is its holder's.
func TestResumedLockDoesNotWaitForItsOwnEntry(t *testing.T) {
	t.Parallel()
	c := storetest.WithSpare(t)
	var held []*paxoskv.Lock
	var clients []lockClient
	var replies [][2]<-chan etf.Term
	for key := range 4 { // each node, the spare too, serves one first and one repeated request
		l, err := c.Store(0).Lock(apptest.Context(t), key)
		require.NoError(t, err)
		client := newLockClient(t, c.Node(key), c.Node((key+1)%4))
		opts := client.as(forever, etf.Atom("resume"))
		first := client.send("lock", key, opts)
		expect.Eventually(t, "the first request is queued", func() bool { return storetest.WaitersOn(c, 0, 1, 2, 3) == 2*key+1 })
		client.to = client.from
		held, clients, replies = append(held, l), append(clients, client), append(replies, [2]<-chan etf.Term{first, client.send("lock", key, opts)})
		expect.Eventually(t, "the second request is queued", func() bool { return storetest.WaitersOn(c, 0, 1, 2, 3) == 2*key+2 })
	}
	for key, client := range clients {
		proposer := client.to.ProcessByName("PaxosKV.Proposer").Self()
		expect.Eventually(t, "the request has waited for long", func() bool { return slices.Contains(client.MonitoredBy(), proposer) })
		held[key].Unlock()
	}
	for _, r := range replies {
		require.Equal(t, term.Format(granted(t, r[0])), term.Format(granted(t, r[1])))
	}
	expect.Eventually(t, "the queues are empty", func() bool { return storetest.WaitersOn(c, 0, 1, 2, 3) == 0 })
}

// The waiter is the second of its node, so it gets no turn. The first may be putting when the
// partition begins, and its outcome is then indeterminate.
func TestWaiterFailsWhenItsNodeLosesTheQuorum(t *testing.T) {
	t.Parallel()
	c := storetest.WithSpare(t)
	_, err := c.Store(1).Lock(apptest.Context(t), "k")
	require.NoError(t, err)
	first, client := newLockClient(t, c.Node(1), c.Node(1)), newLockClient(t, c.Node(1), c.Node(1))
	first.send("lock", "k", first.as(forever))
	first.awaitWaiters(1)
	waits := client.send("lock", "k", client.as(forever, option("no_quorum", etf.Atom("return"))))
	client.awaitWaiters(2)
	client.awaitLongWait()
	_, err = c.Store(1).Get(apptest.Context(t), "k") // follows the waiter's own read, which would fail without a quorum too
	require.NoError(t, err)
	c.Partition(1)
	require.Equal(t, "{error,no_quorum}", term.Format(expect.Receive(t, "the reply", waits)))
	client.awaitWaiters(1)
}

// A process that keeps running is not left with a lock that its request has acquired without its
// knowledge.
func TestIndeterminateLockIsReleased(t *testing.T) {
	parts.Long(t)
	c := apptest.Cluster(t, 3)
	client, unknown := newLockClient(t, c.Node(0), c.Node(0)), 0
	for key := 0; unknown < 5; key++ {
		require.Less(t, key, 100_000, "no request was canceled during its put")
		request := etf.Tuple{etf.Atom("lock"), key, etf.List{}}
		reply := client.Do(t, func(p *gen.ServerProcess) (etf.Term, error) {
			// The second request cancels the first, and then fails without a put.
			_ = p.Send("PaxosKV.Proposer", etf.Tuple{etf.Atom("$gen_call"), etf.Tuple{p.Self(), p.MakeRef()}, request})
			for range key % 200 {
				_, _ = paxoskv.Default().Get(t.Context(), make(chan int))
			}
			return p.Call("PaxosKV.Proposer", etf.Tuple{etf.Atom("lock"), key, etf.List{option("value", make(chan int))}})
		})
		require.Contains(t, term.Format(reply), "bad_request")
		if first := expect.Receive(t, "the first reply", client.Messages); term.Format(first.(etf.Tuple)[1]) == "{error,indeterminate}" {
			unknown++
			_, err := c.Store(1).Get(apptest.Context(t), key)
			require.ErrorIs(t, err, paxoskv.ErrNotFound)
		}
	}
}

// registered returns the process and the registration of a name, or zeros.
func registered(t *testing.T, kv *paxoskv.Store, name any) (pids [2]etf.Pid) {
	e, err := kv.Get(apptest.Context(t), coord.NameKey(name))
	if !errors.Is(err, paxoskv.ErrNotFound) {
		require.NoError(t, e.Decode(&pids))
	}
	return pids
}

func TestRegisterRequests(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	kv, none := apptest.Handle(t, n), etf.List{}
	a, b, keeper := newLockClient(t, n, n), newLockClient(t, n, n), newLockClient(t, n, n)
	granted(t, a.send("register", "name", a.Self(), none))
	require.Equal(t, "{error,{taken,"+term.Format(a.Self())+"}}", b.call("register", "name", b.Self(), none))
	registration := registered(t, kv, "name")[1]
	require.Equal(t, "ok", b.call("unregister", "name", none))
	require.Zero(t, registered(t, kv, "name"))
	apptest.WaitExit(t, n, registration)
	require.True(t, a.IsAlive())
	require.Equal(t, "ok", b.call("unregister", "name", none))

	// A registration of the client's own repeats its request, and is notified of the loss.
	own := etf.List{option("registration", keeper.Self())}
	rev := granted(t, a.send("register", "name", a.Self(), own))
	require.Equal(t, rev, granted(t, a.send("register", "name", a.Self(), own)))
	require.Equal(t, [2]etf.Pid{a.Self(), keeper.Self()}, registered(t, kv, "name"))
	require.Equal(t, "ok", b.call("unregister", "name", etf.List{option("registration", b.Self())}))
	require.Equal(t, a.Self(), registered(t, kv, "name")[0], "it belongs to another registration")
	a.Kill()
	apptest.WaitExit(t, n, a.Self())
	granted(t, b.send("register", "name", b.Self(), none)) // as when a supervisor restarts a process
	require.ErrorIs(t, keeper.notice().Err, paxoskv.ErrErased)
	require.Equal(t, "{error,invalid_value}", b.call("register", "other", a.Self(), none))

	_, err := kv.Put(apptest.Context(t), coord.NameKey("foreign"), 1)
	require.NoError(t, err)
	require.Equal(t, "{error,invalid_value}", b.call("register", "foreign", b.Self(), none))
}

func TestNamesSurvivePartitionsAndRegistrars(t *testing.T) {
	t.Parallel()
	c, none := storetest.WithSpare(t), etf.List{}
	local, remote := newLockClient(t, c.Node(0), c.Node(0)), newLockClient(t, c.Node(1), c.Node(2))
	for _, name := range []string{"kept", "lost"} {
		granted(t, local.send("register", name, local.Self(), none))
	}
	c.Partition(0)
	expect.Eventually(t, "the names are erased", func() bool { return registered(t, c.Store(1), "kept") == [2]etf.Pid{} })
	expect.Eventually(t, "the name is free", func() bool { return registered(t, c.Store(1), "lost") == [2]etf.Pid{} })
	granted(t, remote.send("register", "lost", remote.Self(), none))
	c.Heal()
	require.Equal(t, `{paxos_kv,'PaxosKV',{name_conflict,"lost",`+term.Format(remote.Self())+"}}", term.Format(expect.Receive(t, "the conflict", local.Messages)))
	expect.Eventually(t, "the name is registered again", func() bool { return registered(t, c.Store(1), "kept")[0] == local.Self() })

	// A name does not depend on the node that has registered it, and cannot be unregistered
	// halfway.
	c.Partition(2)
	require.Equal(t, remote.Self(), registered(t, c.Store(1), "lost")[0])
	registration := registered(t, c.Store(1), "lost")[1]
	require.Equal(t, "ok", local.call("unregister", "lost", none))
	c.Heal()
	apptest.WaitExit(t, c.Node(2), registration)
	require.Zero(t, registered(t, c.Store(1), "lost"))
}
