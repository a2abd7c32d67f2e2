package request_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/term"
)

var (
	aRev = paxos.Rev{Counter: 7, Proposer: paxos.NodeID{Name: "n@host", Incarnation: 9}}
	// told is how it is told.
	told = tuple{uint64(7), []byte("n@host"), uint64(9)}
)

func TestParseSubscriptionReturnsTypedRequests(t *testing.T) {
	for name, c := range map[string]struct {
		message any
		want    any
	}{
		"watch":          {tuple{atom("watch"), pid, "k"}, request.Watch{PID: pid, Key: "k"}},
		"watch all":      {tuple{atom("watch"), pid}, request.Watch{PID: pid, All: true}},
		"unwatch":        {tuple{atom("unwatch"), pid, "k"}, request.Unwatch{PID: pid, Key: "k"}},
		"unwatch all":    {tuple{atom("unwatch"), pid}, request.Unwatch{PID: pid, All: true}},
		"watch prefix":   {tuple{atom("watch_prefix"), pid, "k"}, request.Watch{PID: pid, All: true, Prefixed: true, Key: "k"}},
		"unwatch prefix": {tuple{atom("unwatch_prefix"), pid, "k"}, request.Unwatch{PID: pid, All: true, Prefixed: true, Key: "k"}},
		"lost":           {tuple{atom("lost"), pid, "k", told}, request.Lost{PID: pid, Key: "k", Rev: aRev}},
	} {
		t.Run(name, func(t *testing.T) {
			w, err := request.ParseSubscription(c.message)
			require.NoError(t, err)
			require.Equal(t, c.want, w)
			again, err := request.ParseSubscription(opened(t, encoded(t, c.message)))
			require.NoError(t, err)
			require.Equal(t, c.want, again)
		})
	}
	for _, message := range []any{tuple{atom("get"), "k", list{}}, atom("watch"), 5, nil, tuple{}, tuple{"watch", pid}} {
		r, err := request.ParseSubscription(opened(t, message))
		require.Nil(t, r, "%v", message)
		require.NoError(t, err)
	}
	for _, message := range []tuple{
		{atom("watch")}, {atom("watch"), atom("someone")}, {atom("watch"), pid, "k", 1}, {atom("unwatch"), "k"},
		{atom("watch_prefix"), pid}, {atom("unwatch_prefix"), pid},
		{atom("lost"), pid, "k"}, {atom("lost"), pid}, {atom("lost"), "k", told, pid}, {atom("lost"), pid, "k", 7},
		{atom("lost"), pid, "k", tuple{7, "n", 9}}, {atom("lost"), pid, "k", tuple{0, []byte("n"), 9}},
		{atom("lost"), pid, "k", tuple{-7, []byte("n"), 9}}, {atom("lost"), pid, "k", tuple{7, []byte("n")}},
		{atom("lost"), pid, "k", told, 1},
	} {
		_, err := request.ParseSubscription(message)
		require.ErrorIs(t, err, request.ErrBadRequest, "%v", message)
	}
}

// The messages have the shapes in the comment of Watch.Message.
func TestNotificationsHaveDocumentedShapes(t *testing.T) {
	key := "\x01B" + paxos.Key(encoded(t, atom("k"))) // the bucket, and the key
	subject, err := term.Key(pid)
	require.NoError(t, err)
	other := "\x01B" + string(encoded(t, atom("other")))
	entry := &paxos.Entry{Rev: aRev, Prev: paxos.Rev{Counter: 3}, Value: paxos.Value(encoded(t, list{1, atom("v")})),
		Ties: []paxos.Tie{{Kind: paxos.TieTime, Deadline: 1234}, {Kind: paxos.TieNode, Node: "m@host"},
			{Kind: paxos.TiePID, Subject: string(subject)}, {Kind: paxos.TieKey, Subject: other}}}
	one, all := request.Watch{PID: pid, Key: atom("k")}, request.Watch{PID: pid, All: true}
	for name, c := range map[string]struct {
		w      request.Watch
		change watch.Event
		want   any
	}{
		"chosen": {one, watch.Event{Kind: watch.Chosen, Key: key, Rev: aRev, Entry: entry},
			tuple{atom("chosen"), atom("k"), told, list{1, atom("v")}, list{
				tuple{atom("pid"), pid}, tuple{atom("node"), atom("m@host")}, tuple{atom("key"), atom("other")},
				tuple{atom("until"), int64(1234)}, tuple{atom("prev"), tuple{uint64(3), []byte(""), uint64(0)}}}}},
		"free":           {all, watch.Event{Kind: watch.Chosen, Key: key, Rev: aRev, Entry: &paxos.Entry{Value: entry.Value}}, tuple{atom("chosen"), atom("k"), told, list{1, atom("v")}, list{}}},
		"erased":         {all, watch.Event{Kind: watch.Erased, Key: key, Rev: aRev}, tuple{atom("erased"), atom("k"), told}},
		"erased, unkown": {all, watch.Event{Kind: watch.Erased, Key: key}, tuple{atom("erased"), atom("k"), atom("none")}},
		"missed of key":  {all, watch.Event{Kind: watch.Missed, Key: key}, tuple{atom("missed"), atom("k")}},
		"missed":         {all, watch.Event{Kind: watch.Missed}, atom("missed")},
		"missed, of one": {one, watch.Event{Kind: watch.Missed}, tuple{atom("missed"), atom("k")}},
		"behind":         {all, watch.Event{Kind: watch.Behind}, atom("behind")},
		"behind, of one": {one, watch.Event{Kind: watch.Behind}, tuple{atom("behind"), atom("k")}},
		"current":        {all, watch.Event{Kind: watch.Current}, atom("current")},
		"current of one": {one, watch.Event{Kind: watch.Current}, tuple{atom("current"), atom("k")}},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, tuple{atom("paxos_kv"), atom("B"), c.want}, c.w.Message("B", c.change, request.Encoding{}))
		})
	}
	lost := request.Lost{PID: pid, Key: atom("k"), Rev: aRev}
	for want, err := range map[atom]error{"erased": status.ErrErased, "no_quorum": status.ErrNoQuorum, "closed": status.ErrClosed} {
		require.Equal(t, tuple{atom("paxos_kv"), atom("B"), tuple{atom("lost"), atom("k"), told, want}},
			lost.Message("B", err))
	}
	require.Equal(t, tuple{atom("paxos_kv"), atom("B"), atom("closed")}, request.ClosedMessage("B"))
}
