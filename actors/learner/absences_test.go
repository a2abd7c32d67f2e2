package learner_test

import (
	"fmt"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func watchAbsence(t *testing.T, a *apptest.Actor, keys ...etf.Term) string {
	return term.Format(a.Ask(t, learnerName, etf.Tuple{etf.Atom("watch_absence"), a.Self(), etf.List(keys)}))
}

func nextEvent(t *testing.T, a *apptest.Actor) string {
	return term.Format(expect.Receive(t, "an event", a.Messages).(etf.Tuple)[2])
}

func TestAbsenceIsReportedOnceForEachKey(t *testing.T) {
	t.Parallel()
	n := apptest.Node(t, app.New(app.Options{Size: 1, InMemory: true}))
	kv, err := paxoskv.Of(n)
	require.NoError(t, err)
	ctx, a := apptest.Context(t), apptest.Spawn(t, n)
	require.NoError(t, kv.WaitForQuorum(ctx))
	for _, key := range []etf.Atom{"changed", "deleted"} {
		_, err = kv.Set(ctx, key, 1)
		require.NoError(t, err)
	}
	require.Equal(t, "ok", watchAbsence(t, a, etf.Atom("changed"), etf.Atom("deleted"), etf.Atom("never")))
	require.Equal(t, "ok", watchAbsence(t, a, etf.Atom("deleted")))
	require.Equal(t, "{absent,[never]}", nextEvent(t, a))

	_, err = kv.Set(ctx, etf.Atom("changed"), 2)
	require.NoError(t, err)
	for _, key := range []etf.Atom{"deleted", "changed"} {
		require.NoError(t, kv.DeleteKey(ctx, key))
		require.Equal(t, fmt.Sprintf("{absent,[%s]}", key), nextEvent(t, a))
	}
	require.Equal(t, "ok", watchAbsence(t, a, etf.Atom("deleted")))
	require.Equal(t, "{absent,[deleted]}", nextEvent(t, a))

	require.Contains(t, watchAbsence(t, a, make([]etf.Term, 1025)...), "bad_request")
	n.ProcessByName(learnerName).Kill()
	require.Equal(t, "closed", nextEvent(t, a))
}

// The request of another node arrives encoded, and its long list is decoded separately.
func TestAbsencesOfLongEncodedRequest(t *testing.T) {
	t.Parallel()
	n := apptest.Node(t, app.New(app.Options{Size: 1, InMemory: true}))
	a := apptest.Spawn(t, n)
	ask := func(count int) string {
		keys := make(etf.List, count)
		for i := range keys {
			keys[i] = etf.Tuple{i}
		}
		request, err := term.Encode(etf.Tuple{etf.Atom("watch_absence"), a.Self(), keys})
		require.NoError(t, err)
		return term.Format(a.Ask(t, learnerName, term.Raw(request)))
	}
	require.Contains(t, ask(1025), "bad_request")
	require.Equal(t, "ok", ask(1024))
	require.Regexp(t, `^{absent,\[{\d+}`, nextEvent(t, a))
}

func TestAbsencesHaveTheirOwnBudget(t *testing.T) {
	t.Parallel()
	n := apptest.Node(t, app.New(app.Options{Size: 1, InMemory: true, Limits: paxoskv.Limits{Subscriptions: 100 << 10}}))
	kv, err := paxoskv.Of(n)
	require.NoError(t, err)
	ctx := apptest.Context(t)
	require.NoError(t, kv.WaitForQuorum(ctx))
	var keys []etf.Term
	for i := range 60 { // more than half of the budget
		keys = append(keys, etf.Tuple{i})
		_, err = kv.Set(ctx, keys[i], 1)
		require.NoError(t, err)
	}
	first, second := apptest.Spawn(t, n), apptest.Spawn(t, n)
	require.Equal(t, "ok", watchAbsence(t, first, keys...))
	for range 100 {
		require.Equal(t, "ok", watchAbsence(t, first, keys[0]), "a key of the set is charged again")
	}
	require.Equal(t, "{error,busy}", watchAbsence(t, second, keys...))
	for _, key := range keys[:8] {
		require.Equal(t, etf.Atom("ok"), first.Ask(t, learnerName, etf.Tuple{etf.Atom("watch"), first.Self(), key}))
	}

	n.ProcessByPid(first.Self()).Kill()
	expect.Eventually(t, "the room of a process that has exited", func() bool { return watchAbsence(t, second, keys...) == "ok" })
	for _, key := range keys {
		require.NoError(t, kv.DeleteKey(ctx, key))
	}
	expect.Eventually(t, "the room of reported keys", func() bool { return watchAbsence(t, second, keys...) == "ok" })
}
