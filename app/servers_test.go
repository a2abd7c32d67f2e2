package app_test

import (
	"cmp"
	"context"
	"errors"
	"math/big"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

// client is an actor, the servers that it uses, and their node and store.
type client struct {
	*apptest.Actor
	paxoskv.Servers
	server host
	kv     *paxoskv.Store
}

// onEveryRoute runs a subtest with an actor on the store's node, and one with an actor on a node
// without a store, for every kind of node.
func onEveryRoute(t *testing.T, test func(*testing.T, client)) {
	start := func(t *testing.T, k kind) client {
		h := k.host(t, app.NewWith(app.Options{Size: 1, InMemory: true}, map[string]sup.BucketOptions{"jobs": {Emptiable: true}}))
		return client{Servers: paxoskv.Servers{Timeout: expect.Timeout}, server: h, kv: h.store(t)}
	}
	onEveryKind(t, func(t *testing.T, k kind) {
		t.Run("local", func(t *testing.T) {
			c := start(t, k)
			c.Actor = apptest.Spawn(t, c.server)
			test(t, c)
		})
		t.Run("remote", func(t *testing.T) {
			c, caller := start(t, k), k.host(t)
			caller.connect(t, c.server)
			c.Actor, c.Node = apptest.Spawn(t, caller), c.server.Name()
			test(t, c)
		})
	})
	t.Run("ergo.StartNode to dist.StartNode", func(t *testing.T) {
		c, caller := start(t, dropInKind), stockKind.host(t)
		caller.connect(t, c.server)
		c.Actor, c.Node = apptest.Spawn(t, caller), c.server.Name()
		test(t, c)
	})
}

// next returns the actor's next message, decoded.
func (c client) next(t *testing.T) etf.Term {
	t.Helper()
	return paxoskv.DecodeMessage(expect.Receive(t, "a message", c.Messages))
}

// awkward returns terms that ergo's codec alters, drops or closes the connection for.
func awkward() []any {
	var deep any = 1
	for range term.MaxDepth - 1 {
		deep = tuple{deep}
	}
	return []any{
		term.Map{{Key: []byte("k"), Value: 1}}, etf.ListImproper{atom("a"), atom("b")}, term.Bitstring{Bytes: []byte{0x80}, Bits: 3},
		new(big.Int).Sub(big.NewInt(-1<<63), big.NewInt(1)), term.Export{Module: "m", Function: "f", Arity: 1}, list{},
		strings.Repeat("x", 65535), atom("\u03bb"), deep,
	}
}

func TestRequestsAndEventsKeepKeysAndValues(t *testing.T) {
	t.Parallel()
	onEveryRoute(t, func(t *testing.T, c client) {
		storetest.ResultOf(t, c.Process, c.WatchAll())
		require.Equal(t, paxoskv.MessageEvent{Bucket: "PaxosKV", Event: paxoskv.Event{Kind: paxoskv.Current}}, c.next(t))
		for _, value := range awkward() {
			key := value
			if _, long := value.(string); long {
				key = "long"
			}
			put := storetest.ResultOf(t, c.Process, c.Put(key, value))
			want, err := c.kv.Get(apptest.Context(t), key)
			require.NoError(t, err)
			require.Equal(t, value, want.Value)
			require.Equal(t, want, storetest.ResultOf(t, c.Process, c.Get(key)))
			require.Equal(t, paxoskv.MessageEvent{Bucket: "PaxosKV", Event: paxoskv.Event{Kind: paxoskv.Chosen, Entry: want}}, c.next(t))
			want.Created = true
			require.Equal(t, want, put)
		}
		var all []paxoskv.Entry
		for e, err := range c.kv.Keys(apptest.Context(t)) {
			require.NoError(t, err)
			all = append(all, e)
		}
		page := storetest.ResultOf(t, c.Process, c.Keys(nil, nil))
		require.ElementsMatch(t, all, page.Entries)
		require.Nil(t, page.Next)
		require.Len(t, storetest.ResultOf(t, c.Process, c.Keys("lo", nil)).Entries, 1)
		storetest.ResultOf(t, c.Process, c.UnwatchAll())
		swapsAndDeletes(t, c)
		setsAndDeletesPrefix(t, c)
	})
}

func TestRequestsListAndWatchPrefixes(t *testing.T) {
	t.Parallel()
	onEveryRoute(t, func(t *testing.T, c client) {
		event := func(kind paxoskv.EventKind, key string) {
			t.Helper()
			e := c.next(t).(paxoskv.MessageEvent).Event
			require.Equal(t, kind, e.Kind)
			require.Equal(t, key, cmp.Or(e.Key, ""))
		}
		storetest.ResultOf(t, c.Process, c.WatchPrefix("a/"))
		event(paxoskv.Current, "")
		for _, key := range []string{"a/2", "b/1", "a/10", "a/1"} {
			storetest.ResultOf(t, c.Process, c.Put(key, 0))
			if key != "b/1" {
				event(paxoskv.Chosen, key)
			}
		}
		storetest.ResultOf(t, c.Process, c.UnwatchPrefix("a/"))

		keys := func(prefix any, opts ...paxoskv.RangeOption) (keys []any) {
			for _, e := range storetest.ResultOf(t, c.Process, c.Range(prefix, opts...)) {
				keys = append(keys, e.Key)
			}
			return keys
		}
		require.Equal(t, []any{"a/1", "a/10", "a/2"}, keys("a/"))
		require.Equal(t, []any{"a/10"}, keys("a/", paxoskv.StartAfter("a/1"), paxoskv.Limit(1)))
		require.Equal(t, []any{"a/2", "b/1"}, keys(nil, paxoskv.StartAfter("a/11")))
		require.ErrorIs(t, storetest.ErrorOf(c.Process, c.Range(nil, paxoskv.Limit(0))), paxoskv.ErrInvalidValue)
	})
}

func setsAndDeletesPrefix(t *testing.T, c client) {
	first := storetest.ResultOf(t, c.Process, c.Set("set/a", 1))
	require.Equal(t, paxoskv.Ties{Mutable: true}, first.Ties)
	second := storetest.ResultOf(t, c.Process, c.Set("set/a", awkward()[0]))
	require.Equal(t, []any{awkward()[0], first.Rev}, []any{second.Value, second.Since})
	require.Equal(t, storetest.ResultOf(t, c.Process, c.Get("set/a")), second)

	storetest.ResultOf(t, c.Process, c.Set("set/held", 1, paxoskv.TiedToPID(c.Process.Self())))
	storetest.ResultOf(t, c.Process, c.Set("set/held", 2, paxoskv.TiedToPID(c.Process.Self())))
	err := storetest.ErrorOf(c.Process, c.Set("set/held", 3))
	require.ErrorIs(t, err, paxoskv.ErrLocked)
	require.ErrorContains(t, err, "give the same ties")
	storetest.ResultOf(t, c.Process, c.Put("set/permanent", 1))
	require.ErrorIs(t, storetest.ErrorOf(c.Process, c.Set("set/permanent", 2)), paxoskv.ErrRefused)

	require.ErrorIs(t, storetest.ErrorOf(c.Process, c.DeletePrefix("")), paxoskv.ErrInvalidValue)
	require.Equal(t, paxoskv.Deletion{Deleted: 1, Kept: 2}, storetest.ResultOf(t, c.Process, c.DeletePrefix("set/")))
	require.ErrorIs(t, storetest.ErrorOf(c.Process, c.Get("set/a")), paxoskv.ErrNotFound)
}

func swapsAndDeletes(t *testing.T, c client) {
	stored := func(key any) paxoskv.Entry {
		e, err := c.kv.Get(apptest.Context(t), key)
		require.NoError(t, err)
		return e
	}
	old := storetest.ResultOf(t, c.Process, c.Put("mutable", 1, paxoskv.Mutable()))
	require.Equal(t, paxoskv.Ties{Mutable: true}, old.Ties)
	swapped := storetest.ResultOf(t, c.Process, c.Swap(old, awkward()[0]))
	require.Equal(t, awkward()[0], swapped.Value)
	require.Equal(t, stored("mutable"), swapped)
	current, err := c.Swap(old, 3).Call(c.Process)
	require.ErrorIs(t, err, paxoskv.ErrChanged)
	require.Equal(t, swapped, current)
	require.ErrorIs(t, storetest.ErrorOf(c.Process, c.Delete(old)), paxoskv.ErrChanged)
	storetest.ResultOf(t, c.Process, c.Delete(swapped))
	require.ErrorIs(t, storetest.ErrorOf(c.Process, c.Swap(swapped, 4)), paxoskv.ErrNotFound)
	require.ErrorIs(t, storetest.ErrorOf(c.Process, c.Swap(stored("long"), 4)), paxoskv.ErrRefused)

	until := time.UnixMilli(time.Now().Add(time.Hour).UnixMilli())
	lease := storetest.ResultOf(t, c.Process, c.Put("lease", 1, paxoskv.Until(until)))
	renewed := storetest.ResultOf(t, c.Process, c.Renew(lease, until.Add(time.Hour)))
	require.Equal(t, until.Add(time.Hour), renewed.Ties.Until)
	require.Equal(t, lease.Rev, renewed.Since)
	require.Equal(t, stored("lease"), renewed)
}

func TestRequestsTieWatchAndRelease(t *testing.T) {
	t.Parallel()
	onEveryRoute(t, func(t *testing.T, c client) {
		owner, until := apptest.Spawn(t, c.server), time.UnixMilli(time.Now().Add(time.Hour).UnixMilli())
		storetest.ResultOf(t, c.Process, c.Put("anchor", 1, paxoskv.TiedToPID(owner.Self())))
		e := storetest.ResultOf(t, c.Process, c.Put("k", "v", paxoskv.TiedToPID(owner.Self()), paxoskv.TiedToNode(c.server.Name()),
			paxoskv.TiedToKey("anchor"), paxoskv.Until(until), paxoskv.FailFast()))
		require.Equal(t, paxoskv.Ties{PIDs: []etf.Pid{owner.Self()}, Nodes: []string{c.server.Name()}, Keys: []any{"anchor"}, Until: until}, e.Ties)
		require.False(t, storetest.ResultOf(t, c.Process, c.Put("k", "w")).Created)
		require.Equal(t, e.Ties, storetest.ResultOf(t, c.Process, c.Get("k", paxoskv.Stale())).Ties)
		require.Equal(t, []paxoskv.MemberInfo{{Node: c.server.Name(), Answered: true, Rev: e.Rev, Ties: "holds"}}, storetest.ResultOf(t, c.Process, c.Info("k")))

		storetest.ResultOf(t, c.Process, c.Watch("k"))
		e.Created = false
		require.ElementsMatch(t, []any{ // ergo's network may reorder them
			paxoskv.MessageEvent{Bucket: "PaxosKV", Event: paxoskv.Event{Kind: paxoskv.Chosen, Entry: e}},
			paxoskv.MessageEvent{Bucket: "PaxosKV", Event: paxoskv.Event{Kind: paxoskv.Current, Entry: paxoskv.Entry{Key: "k"}}},
		}, []any{c.next(t), c.next(t)})
		storetest.ResultOf(t, c.Process, c.WatchLoss(e))
		storetest.ResultOf(t, c.Process, c.Release(e))
		require.ElementsMatch(t, []any{
			paxoskv.MessageEvent{Bucket: "PaxosKV", Event: paxoskv.Event{Kind: paxoskv.Erased, Entry: paxoskv.Entry{Key: "k", Rev: e.Rev}}},
			paxoskv.MessageLost{Bucket: "PaxosKV", Key: "k", Rev: e.Rev, Err: paxoskv.ErrErased},
		}, []any{c.next(t), c.next(t)})
		storetest.ResultOf(t, c.Process, c.Unwatch("k"))

		c.Get("k").Send(c.Process, "tag")
		require.Equal(t, paxoskv.MessageReply[paxoskv.Entry]{Tag: "tag", Err: paxoskv.ErrNotFound}, c.next(t))
	})
}

func TestRequestsOfClusterAndBuckets(t *testing.T) {
	t.Parallel()
	onEveryRoute(t, func(t *testing.T, c client) {
		require.Equal(t, c.kv.Cluster(), storetest.ResultOf(t, c.Process, c.Cluster()))
		storetest.ResultOf(t, c.Process, c.Resize(1))
		require.ErrorIs(t, storetest.ErrorOf(c.Process, c.Resize(3)), paxoskv.ErrRefused)
		require.ErrorContains(t, storetest.ErrorOf(c.Process, c.Resize(0)), "bad request")
		require.ErrorContains(t, storetest.ErrorOf(c.Process, c.Connect("no name")), "no_connection")
		storetest.ResultOf(t, c.Process, c.Subscribe())
		require.Equal(t, paxoskv.MessageQuorum{Reached: true}, c.next(t))
		storetest.ResultOf(t, c.Process, c.Unsubscribe())

		require.ErrorIs(t, storetest.ErrorOf(c.Process, c.Empty()), paxoskv.ErrRefused)
		require.ErrorIs(t, storetest.ErrorOf(c.Process, c.Put("k", make(chan int))), paxoskv.ErrBadTerm)
		require.ErrorIs(t, storetest.ErrorOf(c.Process, c.Put("k", 1, paxoskv.TiedToKey("none"))), paxoskv.ErrInvalidValue)
		c.Bucket = "jobs"
		storetest.ResultOf(t, c.Process, c.Put("k", 1))
		storetest.ResultOf(t, c.Process, c.Empty())
		require.ErrorIs(t, storetest.ErrorOf(c.Process, c.Get("k")), paxoskv.ErrNotFound)

		c.Bucket = "later"
		if c.Node == "" { // on ergo's network the DOWN message of a missing remote server can be lost
			require.ErrorIs(t, storetest.ErrorOf(c.Process, c.Get("k")), paxoskv.ErrUnknownBucket)
		}
		storetest.ResultOf(t, c.Process, c.StartBucket())
		storetest.ResultOf(t, c.Process, c.Put("k", 1))
	})
}

func TestRequestsLockAndRegister(t *testing.T) {
	t.Parallel()
	onEveryRoute(t, func(t *testing.T, c client) {
		first := storetest.ResultOf(t, c.Process, c.Lock("lock", "mine"))
		require.Equal(t, "mine", storetest.ResultOf(t, c.Process, c.Get("lock")).Value)
		next := client{Actor: apptest.Spawn(t, c.server)}
		require.ErrorIs(t, storetest.ErrorOf(next.Process, next.TryLock("lock", nil)), paxoskv.ErrLocked)
		next.Lock("lock", nil).Send(next.Process, nil)
		storetest.ResultOf(t, c.Process, c.Unlock("lock", first))
		granted := next.next(t).(paxoskv.MessageReply[paxoskv.Rev])
		require.NoError(t, granted.Err)
		require.Greater(t, granted.Value.Token, first.Token)
		storetest.ResultOf(t, next.Process, next.Unlock("lock", paxoskv.Rev{}))

		held := storetest.ResultOf(t, c.Process, c.TryLock("lock", nil))
		storetest.ResultOf(t, next.Process, next.Release(paxoskv.Entry{Key: "lock", Rev: held}))
		require.Equal(t, paxoskv.MessageLost{Bucket: "PaxosKV", Key: "lock", Rev: held, Err: paxoskv.ErrErased}, c.next(t))

		storetest.ResultOf(t, c.Process, c.Register("name", c.Self()))
		require.Equal(t, c.Self(), storetest.ResultOf(t, c.Process, c.Whereis("name")))
		require.ErrorIs(t, storetest.ErrorOf(c.Process, c.Register("name", next.Self())), status.ErrTaken)
		storetest.ResultOf(t, c.Process, c.Unregister("name"))
		require.ErrorIs(t, storetest.ErrorOf(c.Process, c.Whereis("name")), paxoskv.ErrNotFound)
		require.Equal(t, paxoskv.MessageNameConflict{Bucket: "PaxosKV", Name: "name", Other: c.Self()},
			paxoskv.DecodeMessage(told(tuple{atom("name_conflict"), "name", c.Self()})))
	})
}

// repliesHeld is an actor whose mailbox is full for the replies to its locks until accept is
// closed.
type repliesHeld struct {
	gen.Process
	accept chan struct{}
	held   *atomic.Bool
}

func (p repliesHeld) Send(to any, message etf.Term) error {
	if _, isReply := message.(paxoskv.MessageReply[paxoskv.Rev]); isReply {
		select {
		case <-p.accept:
		default:
			p.held.Store(true)
			return lib.ErrProcessMailboxFull
		}
	}
	return p.Process.Send(to, message)
}

// If a loss overtakes the reply to its lock, which a full mailbox has delayed, the holder gets it
// again after the reply.
func TestLossFollowsReplyToLock(t *testing.T) {
	parts.Long(t)
	c := client{Actor: apptest.Spawn(t, apptest.Store(t))}
	holder := repliesHeld{c.Process, make(chan struct{}), new(atomic.Bool)}
	c.Lock("lock", nil).Send(holder, nil)
	expect.Eventually(t, "the lock is granted", holder.held.Load)
	e, err := paxoskv.Get(apptest.Context(t), "lock")
	require.NoError(t, err)
	require.NoError(t, paxoskv.Default().Release(apptest.Context(t), e))
	require.IsType(t, paxoskv.MessageLost{}, c.next(t))
	close(holder.accept)
	require.NoError(t, await[paxoskv.MessageReply[paxoskv.Rev]](t, c).Err)
	require.Equal(t, e.Rev, await[paxoskv.MessageLost](t, c).Rev)
}

// scripted is a server whose HandleCall returns fixed results.
type scripted struct {
	gen.Server
	reply  etf.Term
	status gen.ServerStatus
}

func (s *scripted) HandleCall(*gen.ServerProcess, gen.ServerFrom, etf.Term) (etf.Term, gen.ServerStatus) {
	return s.reply, s.status
}

func TestRequestWithoutProperReplyFails(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	h := rawKind.host(t)
	c := client{Actor: apptest.Spawn(t, h)}
	put := func(bucket string, timeout time.Duration, s *scripted) error {
		_, err := h.Spawn(bucket+".Proposer", gen.ProcessOptions{}, s)
		require.NoError(t, err)
		return storetest.ErrorOf(c.Process, paxoskv.Servers{Bucket: bucket, Timeout: timeout}.Put("k", 1))
	}
	require.ErrorIs(t, put("old", 0, &scripted{reply: failed(tuple{atom("bad_request"), []byte("?")})}), errors.ErrUnsupported)
	err := put("silent", time.Millisecond, &scripted{status: gen.ServerStatusIgnore})
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.ErrorIs(t, err, paxoskv.ErrIndeterminate)
	require.ErrorIs(t, put("exiting", 0, &scripted{status: gen.ServerStatusStop}), paxoskv.ErrIndeterminate)

	err = storetest.ErrorOf(c.Process, paxoskv.Servers{Node: "nobody@127.0.0.1"}.Put("k", 1))
	require.ErrorIs(t, err, paxoskv.ErrClosed)
	require.NotErrorIs(t, err, paxoskv.ErrIndeterminate)
	require.Error(t, storetest.ErrorOf(c.Process, paxoskv.Request[int]{}))
}

// initializer runs a function in Init, and collects its messages.
type initializer struct {
	gen.Server
	init     func(*gen.ServerProcess) error
	messages chan etf.Term
}

func (i *initializer) Init(p *gen.ServerProcess, _ ...etf.Term) error { return i.init(p) }

func (i *initializer) HandleInfo(_ *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	i.messages <- message
	return gen.ServerStatusOK
}

func TestSubscribingWorksInInit(t *testing.T) {
	t.Parallel()
	onEveryRoute(t, func(t *testing.T, c client) {
		for _, subscribe := range []func(*gen.ServerProcess) error{
			func(p *gen.ServerProcess) error {
				_, watchErr := c.Watch(atom("k")).Call(p)
				_, err := c.Subscribe().Call(p)
				return errors.Join(watchErr, err)
			},
			func(p *gen.ServerProcess) error {
				return errors.Join(
					p.Cast(gen.ProcessID{Name: toLearner, Node: c.server.Name()}, tuple{atom("watch"), p.Self(), atom("k")}),
					p.Cast(gen.ProcessID{Name: "PaxosKV.Cluster", Node: c.server.Name()}, tuple{atom("subscribe"), p.Self()}))
			},
		} {
			started := client{Actor: &apptest.Actor{Messages: make(chan etf.Term, 10)}}
			_, err := c.Spawn("", gen.ProcessOptions{}, &initializer{init: subscribe, messages: started.Messages})
			require.NoError(t, err)
			require.ElementsMatch(t, []any{
				paxoskv.MessageEvent{Bucket: "PaxosKV", Event: paxoskv.Event{Kind: paxoskv.Current, Entry: paxoskv.Entry{Key: atom("k")}}},
				paxoskv.MessageQuorum{Reached: true},
			}, []any{started.next(t), started.next(t)})
		}
	})
}

func TestRemoteSubscriberLearnsOfDisconnection(t *testing.T) {
	t.Parallel()
	onEveryKind(t, func(t *testing.T, k kind) {
		server, caller := k.host(t, app.New(app.Options{Size: 1, InMemory: true})), k.host(t)
		server.store(t)
		caller.connect(t, server)
		c := client{Actor: apptest.Spawn(t, caller), Servers: paxoskv.Servers{Node: server.Name()}}
		for range 2 {
			storetest.ResultOf(t, c.Process, c.Subscribe())
			require.Equal(t, paxoskv.MessageQuorum{Reached: true}, c.next(t))
		}
		require.NoError(t, server.Disconnect(caller.Name()))
		require.Equal(t, paxoskv.MessageDisconnected{Node: server.Name()}, c.next(t))
	})
}

func TestDecodeMessageLeavesOtherMessages(t *testing.T) {
	raw, err := term.Encode(tuple{atom("paxos_kv"), 1})
	require.NoError(t, err)
	for _, m := range []any{nil, 1, atom("quorum"), tuple{}, tuple{list{}, 1}, tuple{atom("paxos_kv"), []byte("x")}, term.Raw(raw), term.Raw{},
		told(atom("unknown")), told(tuple{atom("chosen"), 1}), gen.MessageDown{}} {
		require.Equal(t, m, paxoskv.DecodeMessage(m))
	}
}
