package releases

import (
	"errors"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// A node of release 0.2 or 0.3 gives a name its token and reports its loss, but cannot return it.
func TestErlangClientHoldsNameOnReleasedNode(t *testing.T) {
	beam.Need(t, beam.Erlang)
	release.EachOf(t, release.Between(release.V02, release.V03), func(t *testing.T, r release.Release) {
		nodes, network, _ := release.StartNode(t, r)
		e := erlclient.Start(t, beam.All()[0], "upgraded@127.0.0.1", network, nodes[0])
		e.LoadErlang("../testdata/held.erl")
		e.Eval("Key = {paxos_kv_names, cart}, Erase = fun() -> ok = paxos_kv:release(Key, element(3, paxos_kv:get(Key, [rev]))) end, ok")
		beam.Evals(t, e, [][2]string{
			{"{ok, A} = held:start(cart, []), First = held:token(A), Erase(), held:next(cart, 30000)", "{lost,erased}"},
			{"held:next(cart, 30000)", "{exit,{name_conflict,cart,undefined}}"},
			{"{ok, B} = held:start(cart, [{on_loss, stop}]), held:token(B) > First", "true"},
			{"Erase(), element(1, held:next(cart, 30000))", "exit"},
		})
	})
}

// A current spare holds a name in a cluster whose only member runs release 0.2 or 0.3. That
// member's servers refuse newer requests.
func TestGoHoldsNameBesideReleasedMember(t *testing.T) {
	release.EachOf(t, release.Between(release.V02, release.V03), func(t *testing.T, r release.Release) {
		name, kv, member := startBesideRelease(t, r, "holder")
		ctx, n := apptest.Context(t), bucket.Any(name).Node()
		notified, stopped := apptest.Spawn(t, n), apptest.Spawn(t, n)
		_, err := paxoskv.Servers{Node: member.Name, Timeout: expect.Timeout}.HoldName("cart", paxoskv.NotifyOnLoss).Call(notified)
		require.ErrorIs(t, err, errors.ErrUnsupported)
		_, err = paxoskv.Servers{Node: member.Name, Timeout: expect.Timeout}.Set("k", 1).Call(notified)
		require.ErrorIs(t, err, errors.ErrUnsupported)
		_, err = paxoskv.Servers{Node: member.Name, Timeout: expect.Timeout}.DeletePrefix("k").Call(notified)
		require.ErrorIs(t, err, errors.ErrUnsupported)

		first, err := kv.HoldName(ctx, "cart", notified.Self(), paxoskv.NotifyOnLoss)
		require.NoError(t, err)
		require.NoError(t, kv.Unregister(ctx, "cart"))
		lost := paxoskv.MessageNameLost{Bucket: "PaxosKV", Name: "cart", Err: paxoskv.ErrErased}
		require.Equal(t, etf.Term(lost), expect.Receive(t, "the loss", notified.Messages))
		second, err := kv.HoldName(ctx, "cart", stopped.Self(), paxoskv.StopOnLoss)
		require.NoError(t, err)
		require.Greater(t, second.Token, first.Token)
		member.Kill()
		expect.Receive(t, "the stop without a quorum", stopped.Context().Done())
	})
}
