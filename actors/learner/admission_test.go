package learner_test

import (
	"bytes"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

const learnerName = "PaxosKV.Learner"

// Subscriptions beyond the budget are rejected, also when they are cast, and those that have ended
// free it.
func TestSubscriptionsAreAdmitted(t *testing.T) {
	n := apptest.Node(t, app.New(app.Options{Size: 1, InMemory: true, Limits: paxoskv.Limits{Subscriptions: 100 << 10}}))
	kv, err := paxoskv.Of(n)
	require.NoError(t, err)
	ctx := apptest.Context(t)
	require.NoError(t, kv.WaitForQuorum(ctx))
	key := bytes.Repeat([]byte("k"), 4<<10)
	const fitting = 4 // each counts as 9 KiB and three copies of the key
	e, err := kv.Put(ctx, key, 1, paxoskv.Mutable())
	require.NoError(t, err)
	rev := etf.Tuple{e.Rev.Token, []byte(e.Rev.Node), e.Rev.Incarnation}
	for _, kind := range []struct {
		name etf.Atom
		args etf.Tuple
		last string
	}{
		{"watch", etf.Tuple{append(key, 0)}, "closed}$"},
		{"lost", etf.Tuple{key, rev}, `closed\}\}$`},
	} {
		subscribe := func(a *apptest.Actor) etf.Tuple { return append(etf.Tuple{kind.name, a.Self()}, kind.args...) }
		var admitted *apptest.Actor
		for range fitting {
			admitted = apptest.Spawn(t, n)
			require.Equal(t, etf.Atom("ok"), admitted.Ask(t, learnerName, subscribe(admitted)), kind.name)
		}
		late := apptest.Spawn(t, n)
		require.Equal(t, "{error,busy}", term.Format(late.Ask(t, learnerName, subscribe(late))), kind.name)
		late.Do(t, func(p *gen.ServerProcess) (etf.Term, error) { return nil, p.Cast(learnerName, subscribe(late)) })
		notice := term.Format(expect.Receive(t, "the rejection of a cast", late.Messages))
		require.Regexp(t, kind.last, notice[len(notice)-10:])

		admitted.Ask(t, learnerName, etf.Tuple{etf.Atom("unwatch"), admitted.Self(), kind.args[0]})
		expect.Eventually(t, "room for a subscription", func() bool { return late.Ask(t, learnerName, subscribe(late)) == etf.Atom("ok") })
	}
}
