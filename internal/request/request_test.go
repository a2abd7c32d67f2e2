package request_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/request"
	"github.com/paxoskv/paxoskv/internal/request/requesttest"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/term"
)

type (
	tuple = etf.Tuple
	list  = etf.List
	atom  = etf.Atom
)

var pid = etf.Pid{Node: "n@host", ID: 7, Creation: 3}

func TestParse(t *testing.T) {
	process, err := store.TieToPID(pid)
	require.NoError(t, err)
	other, err := store.TieToKey("other")
	require.NoError(t, err)
	for name, c := range map[string]struct {
		message any
		want    request.Request
	}{
		"put": {tuple{atom("put"), "k", 1, list{}},
			request.Request{Name: "put", Query: store.Query{Key: "k", Value: 1}}},
		"get": {tuple{atom("get"), "k", list{}},
			request.Request{Name: "get", Query: store.Query{Key: "k"}}},
		"pid":  {tuple{atom("pid"), "k", list{}}, request.Request{Name: "pid", Query: store.Query{Key: "k"}}},
		"node": {tuple{atom("node"), "k", list{}}, request.Request{Name: "node", Query: store.Query{Key: "k"}}},
		"all ties": {tuple{atom("put"), "k", 1, list{tuple{atom("pid"), pid}, tuple{atom("pid"), pid},
			tuple{atom("node"), atom("n@host")}, tuple{atom("key"), "other"}, tuple{atom("until"), 1234}}},
			request.Request{Name: "put", Query: store.Query{Key: "k", Value: 1, Ties: []paxos.Tie{process, process,
				{Kind: paxos.TieNode, Node: "n@host"}, other, {Kind: paxos.TieTime, Deadline: 1234}}}}},
		"the rest": {tuple{atom("get"), "k", list{atom("stale"), tuple{atom("bucket"), atom("B")},
			tuple{atom("default"), atom("none")}, tuple{atom("no_quorum"), atom("return")}}},
			request.Request{Name: "get", Bucket: "B", Default: atom("none"), HasDefault: true,
				Query: store.Query{Key: "k", Stale: true, Policy: store.Return}}},
		"rev": {tuple{atom("get"), "k", list{atom("rev")}}, request.Request{Name: "get", Rev: true, Query: store.Query{Key: "k"}}},
		"keys": {tuple{atom("keys"), list{atom("entries"), tuple{atom("bucket"), atom("B")}}},
			request.Request{Name: "keys", Bucket: "B", Entries: true}},
		"a page of keys": {tuple{atom("keys"), list{tuple{atom("page"), []byte("c")}, tuple{atom("limit"), 7}}},
			request.Request{Name: "keys", Paged: true, After: []byte("c"), Limit: 7}},
		"a retried put": {tuple{atom("put"), "k", 1, list{tuple{atom("window"), tuple{7, 9}}, tuple{atom("earlier"), tuple{0, 7}}}},
			request.Request{Name: "put", Query: store.Query{Key: "k", Value: 1, Window: paxos.Window{From: 7, To: 9}, Earlier: paxos.Window{To: 7}}}},
		"one generation": {tuple{atom("empty"), list{tuple{atom("generation"), tuple{7, []byte("n@host"), 9}}}},
			request.Request{Name: "empty", Released: paxos.Rev{Counter: 7, Proposer: paxos.NodeID{Name: "n@host", Incarnation: 9}}}},
		"info": {tuple{atom("info"), "k"}, request.Request{Name: "info", Query: store.Query{Key: "k"}}},
		"release": {tuple{atom("release"), "k", tuple{7, []byte("n@host"), 9}, list{tuple{atom("no_quorum"), atom("return")}}},
			request.Request{Name: "release", Released: paxos.Rev{Counter: 7, Proposer: paxos.NodeID{Name: "n@host", Incarnation: 9}},
				Query: store.Query{Key: "k", Policy: store.Return}}},
		"info in a bucket": {tuple{atom("info"), "k", list{tuple{atom("bucket"), atom("B")}}},
			request.Request{Name: "info", Bucket: "B", Query: store.Query{Key: "k"}}},
		"fail":  {tuple{atom("get"), "k", list{tuple{atom("no_quorum"), atom("fail")}}}, request.Request{Name: "get", Query: store.Query{Key: "k", Policy: store.Return}}},
		"retry": {tuple{atom("get"), "k", list{tuple{atom("no_quorum"), atom("retry")}}}, request.Request{Name: "get", Query: store.Query{Key: "k"}}},
	} {
		t.Run(name, func(t *testing.T) {
			c.want.Timeout = request.DefaultTimeout
			r, err := request.Parse(c.message)
			require.NoError(t, err)
			require.Equal(t, c.want, r)
			r, err = request.Parse(encoded(t, c.message))
			require.NoError(t, err)
			require.Equal(t, c.want.Name, r.Name)
			require.Equal(t, c.want.Query.Ties, r.Query.Ties)
			require.Equal(t, c.want.Bucket, r.Bucket)
		})
	}
	r, err := request.Parse(tuple{atom("get"), "k", list{tuple{atom("timeout"), 250}}})
	require.NoError(t, err)
	require.Equal(t, 250*time.Millisecond, r.Timeout)
	require.Less(t, request.DefaultTimeout, 5*time.Second, "an answer comes before gen_server:call gives up")
}

func encoded(t *testing.T, v any) term.Raw {
	t.Helper()
	raw, err := term.Encode(v)
	require.NoError(t, err)
	return term.Raw(raw)
}

// A bucket may be named by any text of Erlang, Elixir and Go.
func TestNamesOfBuckets(t *testing.T) {
	long := strings.Repeat("ж", 245)
	for _, c := range []struct {
		form any
		want string
	}{
		{atom("ж"), "ж"}, {[]byte("ж"), "ж"}, {"ж", "ж"}, {"B", "B"},
		{list{1078}, "ж"}, {"\xe9", "é"}, {list{0xe9, 1078}, "éж"}, {list{"B\xe9", list{list{}, []byte("ж")}, 66}, "BéжB"},
		{atom(long), long}, {[]byte(long), long}, {etf.Charlist(long), long},
		{etf.Charlist(long + "ж"), ""}, {atom(""), ""}, {list{}, ""}, {[]byte("\xe9"), ""}, {[]byte{}, ""},
		{list{0xd800}, ""}, {list{-1}, ""}, {list{1 << 40}, ""}, {list{atom("B")}, ""}, {7, ""}, {nil, ""},
	} {
		get, start := tuple{atom("get"), "k", list{tuple{atom("bucket"), c.form}}}, tuple{atom("start_bucket"), c.form}
		for _, message := range [][2]any{{get, start}, {encoded(t, get), encoded(t, start)}} {
			r, err := request.Parse(message[0])
			_, name, err2 := request.ParseCluster(message[1])
			if c.want == "" {
				require.ErrorIs(t, err, request.ErrBadRequest, "%q", c.form)
				require.ErrorIs(t, err2, request.ErrBadRequest, "%q", c.form)
				continue
			}
			require.NoError(t, errors.Join(err, err2), "%q", c.form)
			require.Equal(t, []any{c.want, c.want}, []any{r.Bucket, name}, "%q", c.form)
		}
	}
}

// Every malformed request is refused with an error that says what is wrong.
func TestParseRefuses(t *testing.T) {
	for name, message := range requesttest.Bucket() {
		t.Run(name, func(t *testing.T) {
			_, err := request.Parse(message)
			require.ErrorIs(t, err, request.ErrBadRequest)
			require.Less(t, len(err.Error()), 1000)
			reply := request.Error(err).(tuple)
			require.Equal(t, atom("error"), reply[0])
			require.Equal(t, atom("bad_request"), reply[1].(tuple)[0])
			require.NotContains(t, string(reply[1].(tuple)[1].([]byte)), "bad request", "said once")
			require.IsType(t, []byte(nil), reply[1].(tuple)[1])
		})
	}
}

// An error about an option names the option and its value, and says what is wrong.
func TestOptionErrors(t *testing.T) {
	put, get := tuple{atom("put"), "k", 1}, tuple{atom("get"), "k"}
	for _, c := range []struct {
		request tuple
		option  any
		want    string
	}{
		{put, tuple{atom("pid"), atom("not_a_pid")}, "option pid takes a pid, got {pid,not_a_pid}"},
		{put, tuple{atom("ttl"), 5}, "unknown option {ttl,5}"},
		{put, atom("bucket"), "option bucket takes the name of a bucket: an atom, a string or a binary, got bucket"},
		{put, tuple{atom("window"), tuple{9, 9}}, "option window takes {From, To}, two ballot counters with From < To, got {window,{9,9}}"},
		{put, tuple{atom("earlier"), tuple{-1, 9}}, "option earlier takes {From, To}, two ballot counters with From < To, got {earlier,{-1,9}}"},
		{put, atom("stale"), "put has no option stale"},
		{put, tuple{atom("default"), 5}, "put has no option default"},
		{get, tuple{atom("stale"), true}, "option stale takes no value, got {stale,true}"},
		{get, tuple{atom("pid"), pid}, "get has no option pid"},
		{get, tuple{atom("until"), 5}, "get has no option until"},
		{get, atom("entries"), "get has no option entries"},
		{get, atom("created"), "get has no option created"},
		{tuple{atom("keys")}, atom("stale"), "keys has no option stale"},
		{tuple{atom("release"), "k", tuple{7, []byte("n@host"), 9}}, atom("rev"), "release has no option rev"},
		{tuple{atom("info"), "k"}, atom("rev"), "info has no option rev"},
	} {
		_, err := request.Parse(append(c.request, list{c.option}))
		require.EqualError(t, err, "bad request: "+c.want)
	}
}

func TestParseCluster(t *testing.T) {
	for _, a := range []atom{"cluster_size", "nodes", "nodes_and_cluster_size", "quorum", "ping", "report"} {
		name, arg, err := request.ParseCluster(a)
		require.NoError(t, err)
		require.Equal(t, string(a), name)
		require.Nil(t, arg)
		name, _, err = request.ParseCluster(encoded(t, a))
		require.NoError(t, err)
		require.Equal(t, string(a), name)
	}
	for _, n := range []any{3, int64(3), uint64(3)} {
		name, arg, err := request.ParseCluster(tuple{atom("resize_cluster"), n})
		require.NoError(t, err)
		require.Equal(t, "resize_cluster", name)
		require.Equal(t, request.Resize{Size: 3, Timeout: request.DefaultTimeout}, arg)
	}
	_, long, err := request.ParseCluster(tuple{atom("resize_cluster"), 5, list{atom("why"),
		tuple{atom("timeout"), 60000}, tuple{atom("no_quorum"), atom("return")}}})
	require.NoError(t, err)
	require.Equal(t, request.Resize{Size: 5, Timeout: time.Minute, Policy: store.Return, Why: true}, long)
	name, arg, err := request.ParseCluster(tuple{atom("changes"), uint64(0)})
	require.NoError(t, err)
	require.Equal(t, []any{"changes", 0}, []any{name, arg})
	name, arg, err = request.ParseCluster(tuple{atom("start_bucket"), atom("Elixir.Jobs")})
	require.NoError(t, err)
	require.Equal(t, []any{"start_bucket", "Jobs"}, []any{name, arg})
	name, arg, err = request.ParseCluster(tuple{atom("connect"), atom("a@b")})
	require.NoError(t, err)
	require.Equal(t, []any{"connect", "a@b"}, []any{name, arg})
	for _, what := range []atom{"subscribe", "unsubscribe"} {
		name, arg, err := request.ParseCluster(tuple{what, pid})
		require.NoError(t, err)
		require.Equal(t, string(what), name)
		require.Equal(t, pid, arg)
	}
}

func TestParseClusterRefuses(t *testing.T) {
	for name, message := range requesttest.Cluster() {
		t.Run(name, func(t *testing.T) {
			_, _, err := request.ParseCluster(message)
			require.ErrorIs(t, err, request.ErrBadRequest)
		})
	}
}

// Replies have the shapes that the package comment names.
func TestReply(t *testing.T) {
	value := encoded(t, atom("v"))
	process, err := store.TieToPID(pid)
	require.NoError(t, err)
	byPID, byNode := []paxos.Tie{process}, []paxos.Tie{{Kind: paxos.TieNode, Node: "m@host"}}
	byBoth := append(byNode, process)
	rev := tuple{uint64(7), []byte("n@host"), uint64(9)}
	for name, c := range map[string]struct {
		request request.Request
		ties    []paxos.Tie
		err     error
		want    etf.Term
	}{
		"put":                {request: request.Request{Name: "put"}, want: tuple{atom("ok"), atom("v")}},
		"get":                {request: request.Request{Name: "get"}, want: tuple{atom("ok"), atom("v")}},
		"pid":                {request: request.Request{Name: "pid"}, ties: byBoth, want: tuple{atom("ok"), pid}},
		"pid, tied to none":  {request: request.Request{Name: "pid"}, ties: byNode, want: tuple{atom("error"), atom("not_found")}},
		"node":               {request: request.Request{Name: "node"}, ties: byBoth, want: tuple{atom("ok"), atom("m@host")}},
		"node of the pid":    {request: request.Request{Name: "node"}, ties: byPID, want: tuple{atom("ok"), atom("n@host")}},
		"node, tied to none": {request: request.Request{Name: "node"}, want: tuple{atom("error"), atom("not_found")}},
		"default": {request: request.Request{Name: "get", HasDefault: true, Default: 5}, err: status.ErrNotFound,
			want: tuple{atom("ok"), 5}},
		"rev":     {request: request.Request{Name: "put", Rev: true}, want: tuple{atom("ok"), atom("v"), rev}},
		"release": {request: request.Request{Name: "release"}, want: atom("ok")},
		"created": {request: request.Request{Name: "put", Created: true}, want: tuple{atom("ok"), atom("v"), rev, true}},
		"pid and rev": {request: request.Request{Name: "pid", Rev: true}, ties: byPID,
			want: tuple{atom("ok"), pid, rev}},
		"default, which has no rev": {request: request.Request{Name: "get", Rev: true, HasDefault: true, Default: 5}, err: status.ErrNotFound,
			want: tuple{atom("ok"), 5}},
		"error, which has no rev": {request: request.Request{Name: "get", Rev: true}, err: status.ErrNotFound,
			want: tuple{atom("error"), atom("not_found")}},
		"default of a pid": {request: request.Request{Name: "pid", HasDefault: true, Default: 5}, want: tuple{atom("ok"), 5}},
		"default, another error": {request: request.Request{Name: "get", HasDefault: true}, err: status.ErrClosed,
			want: tuple{atom("error"), atom("closed")}},
	} {
		t.Run(name, func(t *testing.T) {
			a := store.Answer{Created: true, Entry: paxos.Entry{Value: paxos.Value(value), Ties: c.ties,
				Rev: paxos.Rev{Counter: 7, Proposer: paxos.NodeID{Name: "n@host", Incarnation: 9}}}}
			require.Equal(t, c.want, c.request.Reply(a, c.err))
		})
	}
}

// Each error of the store has its atom, even if it wraps others.
func TestErrorAtoms(t *testing.T) {
	for want, err := range map[atom]error{
		"no_quorum":      status.ErrNoQuorum,
		"not_found":      status.ErrNotFound,
		"invalid_value":  status.ErrInvalidValue,
		"indeterminate":  fmt.Errorf("%w (%w)", status.ErrIndeterminate, status.ErrNoQuorum),
		"unknown_bucket": status.ErrUnknownBucket,
		"closed":         status.ErrClosed,
		"busy":           status.ErrBusy,
		"refused":        status.ErrRefused,
		"too_large":      status.ErrTooLarge,
		"timeout":        errors.New("context deadline exceeded"),
	} {
		require.Equal(t, tuple{atom("error"), want}, request.Error(err))
		require.Equal(t, tuple{atom("error"), want}, request.Error(fmt.Errorf("around: %w", err)))
	}
	_, err := term.Key(func() {})
	require.ErrorIs(t, err, term.ErrBadTerm)
	require.Equal(t, atom("bad_request"), request.Error(err).(tuple)[1].(tuple)[0])
}

// The replies to keys and info have the shapes that their comments name.
func TestRecords(t *testing.T) {
	node := paxos.NodeID{Name: "n@host", Incarnation: 9}
	live := &paxos.Entry{Rev: paxos.Rev{Counter: 7, Proposer: node}, Value: paxos.Value(encoded(t, atom("v"))),
		Ties: []paxos.Tie{{Kind: paxos.TieTime, Deadline: 5}}}
	revTerm, ties := tuple{uint64(7), []byte("n@host"), uint64(9)}, list{tuple{atom("until"), int64(5)}}
	entries := []watch.Event{{Key: "\x01B" + paxos.Key(encoded(t, "k")), Rev: live.Rev, Entry: live}}

	r := request.Request{Name: "keys"}
	require.Equal(t, tuple{atom("ok"), list{"k"}}, r.Keys(entries))
	without := r.Weight(entries)
	r.Entries = true
	require.Equal(t, tuple{atom("ok"), list{tuple{"k", atom("v"), revTerm, ties}}}, r.Keys(entries))
	require.Greater(t, r.Weight(entries), without)
	require.Equal(t, tuple{atom("ok"), list{}}, r.Keys(nil))
	require.Equal(t, tuple{atom("ok"), list{}, []byte("c")}, r.Page(nil, []byte("c")))
	require.Equal(t, tuple{atom("ok"), list{}, atom("done")}, r.Page(nil, nil))

	require.Equal(t, tuple{atom("ok"), list{
		tuple{atom("a"), tuple{atom("live"), revTerm, ties, atom("suspect")}},
		tuple{atom("b"), tuple{atom("erased"), revTerm}},
		tuple{atom("c"), atom("nothing")},
		tuple{atom("d"), atom("no_answer")},
	}}, request.Info([]store.MemberVote{
		{Node: "a", Answered: true, Vote: paxos.Vote{Entry: live, Tie: paxos.Suspect}},
		{Node: "b", Answered: true, Vote: paxos.Vote{Entry: &paxos.Entry{Rev: live.Rev, Tombstone: true}}},
		{Node: "c", Answered: true},
		{Node: "d"},
	}))
}
