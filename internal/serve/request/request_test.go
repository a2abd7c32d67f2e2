package request_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/serve/request/requesttest"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

type (
	tuple = etf.Tuple
	list  = etf.List
	atom  = etf.Atom
)

var pid = etf.Pid{Node: "n@host", ID: 7, Creation: 3}

func TestParseReturnsTypedRequests(t *testing.T) {
	process, err := bucket.TieToPID(pid)
	require.NoError(t, err)
	other, err := bucket.TieToKey("other")
	require.NoError(t, err)
	own, inB := request.Target{Timeout: request.DefaultTimeout}, request.Target{Bucket: "B", Timeout: request.DefaultTimeout}
	for name, c := range map[string]struct {
		message any
		want    request.Request
	}{
		"put": {tuple{atom("put"), "k", 1, list{}},
			request.Put{Target: own, Query: bucket.Query{Key: "k", Value: 1}}},
		"get": {tuple{atom("get"), "k", list{}},
			request.Get{Target: own, Query: bucket.Query{Key: "k"}}},
		"pid":  {tuple{atom("pid"), "k", list{}}, request.Get{Field: request.PIDField, Target: own, Query: bucket.Query{Key: "k"}}},
		"node": {tuple{atom("node"), "k", list{}}, request.Get{Field: request.NodeField, Target: own, Query: bucket.Query{Key: "k"}}},
		"all ties": {tuple{atom("put"), "k", 1, list{tuple{atom("pid"), pid}, tuple{atom("pid"), pid},
			tuple{atom("node"), atom("n@host")}, tuple{atom("key"), "other"}, tuple{atom("until"), 1234}}},
			request.Put{Target: own, Query: bucket.Query{Key: "k", Value: 1, Ties: []paxos.Tie{process, process,
				{Kind: paxos.TieNode, Node: "n@host"}, other, {Kind: paxos.TieTime, Deadline: 1234}}}}},
		"the rest": {tuple{atom("get"), "k", list{atom("stale"), tuple{atom("bucket"), atom("B")},
			tuple{atom("default"), atom("none")}, tuple{atom("no_quorum"), atom("return")}}},
			request.Get{Target: inB, Default: atom("none"), HasDefault: true,
				Query: bucket.Query{Key: "k", Stale: true, Policy: driver.Return}}},
		"rev": {tuple{atom("get"), "k", list{atom("rev")}}, request.Get{Target: own, Rev: true, Query: bucket.Query{Key: "k"}}},
		"keys": {tuple{atom("keys"), list{atom("entries"), tuple{atom("bucket"), atom("B")}}},
			request.Keys{Target: inB, Entries: true}},
		"a page of keys": {tuple{atom("keys"), list{tuple{atom("page"), []byte("c")}, tuple{atom("limit"), 7}}},
			request.Keys{Target: own, Paged: true, After: []byte("c"), Limit: 7}},
		"a retried put": {tuple{atom("put"), "k", 1, list{tuple{atom("window"), tuple{7, 9}}, tuple{atom("earlier"), tuple{0, 7}}}},
			request.Put{Target: own, Query: bucket.Query{Key: "k", Value: 1, Window: paxos.Window{From: 7, To: 9}, Earlier: paxos.Window{To: 7}}}},
		"one generation": {tuple{atom("empty"), list{tuple{atom("generation"), tuple{7, []byte("n@host"), 9}}}},
			request.Empty{Target: own, Generation: paxos.Rev{Counter: 7, Proposer: paxos.NodeID{Name: "n@host", Incarnation: 9}}}},
		"info": {tuple{atom("info"), "k"}, request.Info{Target: own, Key: "k"}},
		"release": {tuple{atom("release"), "k", tuple{7, []byte("n@host"), 9}, list{tuple{atom("no_quorum"), atom("return")}}},
			request.Release{Target: own, Rev: paxos.Rev{Counter: 7, Proposer: paxos.NodeID{Name: "n@host", Incarnation: 9}},
				Query: bucket.Query{Key: "k", Policy: driver.Return}}},
		"info in a bucket": {tuple{atom("info"), "k", list{tuple{atom("bucket"), atom("B")}}},
			request.Info{Target: inB, Key: "k"}},
		"fail":  {tuple{atom("get"), "k", list{tuple{atom("no_quorum"), atom("fail")}}}, request.Get{Target: own, Query: bucket.Query{Key: "k", Policy: driver.Return}}},
		"retry": {tuple{atom("get"), "k", list{tuple{atom("no_quorum"), atom("retry")}}}, request.Get{Target: own, Query: bucket.Query{Key: "k"}}},
	} {
		t.Run(name, func(t *testing.T) {
			r, err := request.Parse(c.message, false)
			require.NoError(t, err)
			require.Equal(t, c.want, r)
			r, err = request.Parse(encoded(t, c.message), false)
			require.NoError(t, err)
			require.Equal(t, c.want, r)
		})
	}
	r, err := request.Parse(tuple{atom("get"), "k", list{tuple{atom("timeout"), 250}}}, false)
	require.NoError(t, err)
	require.Equal(t, 250*time.Millisecond, r.(request.Get).Timeout)
	require.Less(t, request.DefaultTimeout, 5*time.Second, "a reply comes before gen_server:call times out")
}

func encoded(t *testing.T, v any) term.Raw {
	t.Helper()
	raw, err := term.Encode(v)
	require.NoError(t, err)
	return term.Raw(raw)
}

// A bucket may be named by any text of Erlang, Elixir and Go.
func TestBucketNameMayBeAnyText(t *testing.T) {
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
			r, err := request.Parse(message[0], false)
			started, err2 := request.ParseCluster(message[1])
			if c.want == "" {
				require.ErrorIs(t, err, request.ErrBadRequest, "%q", c.form)
				require.ErrorIs(t, err2, request.ErrBadRequest, "%q", c.form)
				continue
			}
			require.NoError(t, errors.Join(err, err2), "%q", c.form)
			require.Equal(t, []any{c.want, c.want}, []any{r.(request.Get).Bucket, started.(request.StartBucket).Name}, "%q", c.form)
		}
	}
}

// Every malformed request is refused with an error that says what is wrong.
func TestParseRejectsMalformedRequests(t *testing.T) {
	for name, message := range requesttest.Bucket() {
		t.Run(name, func(t *testing.T) {
			_, err := request.Parse(message, false)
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
func TestOptionErrorNamesOptionAndValue(t *testing.T) {
	put, get := tuple{atom("put"), "k", 1}, tuple{atom("get"), "k"}
	for _, c := range []struct {
		request tuple
		option  any
		want    string
	}{
		{put, tuple{atom("pid"), atom("not_a_pid")}, "got {pid,not_a_pid}"},
		{put, tuple{atom("ttl"), 5}, "unknown option {ttl,5}"},
		{put, atom("bucket"), "option bucket takes"},
		{put, tuple{atom("window"), tuple{9, 9}}, "option window takes {From, To}, two ballot counters with From < To, got {window,{9,9}}"},
		{put, tuple{atom("earlier"), tuple{-1, 9}}, "option earlier takes {From, To}, two ballot counters with From < To, got {earlier,{-1,9}}"},
		{put, atom("stale"), "put has no option stale"},
		{put, tuple{atom("default"), 5}, "put has no option default"},
		{get, tuple{atom("stale"), true}, "option stale takes"},
		{get, tuple{atom("pid"), pid}, "get has no option pid"},
		{get, tuple{atom("until"), 5}, "get has no option until"},
		{get, atom("entries"), "get has no option entries"},
		{get, atom("created"), "get has no option created"},
		{tuple{atom("keys")}, atom("stale"), "keys has no option stale"},
		{tuple{atom("release"), "k", tuple{7, []byte("n@host"), 9}}, atom("rev"), "release has no option rev"},
		{tuple{atom("info"), "k"}, atom("rev"), "info has no option rev"},
	} {
		_, err := request.Parse(append(c.request, list{c.option}), false)
		require.ErrorIs(t, err, request.ErrBadRequest)
		require.ErrorContains(t, err, c.want) // clients match "has no option" to recognize older nodes
	}
}

func TestParseClusterReturnsTypedRequests(t *testing.T) {
	resize := request.Resize{Size: 3, Timeout: request.DefaultTimeout}
	for _, c := range []struct{ message, want any }{
		{atom("cluster_size"), request.ClusterSize{}},
		{atom("nodes"), request.Nodes{}},
		{atom("nodes_and_cluster_size"), request.NodesAndClusterSize{}},
		{atom("quorum"), request.Quorum{}},
		{atom("ping"), request.Ping{}},
		{atom("capabilities"), request.Capabilities{}},
		{atom("report"), request.Report{}},
		{atom("clock"), request.Clock{}},
		{tuple{atom("resize_cluster"), 3}, resize},
		{tuple{atom("resize_cluster"), int64(3)}, resize},
		{tuple{atom("resize_cluster"), uint64(3)}, resize},
		{tuple{atom("resize_cluster"), 5, list{atom("why"), tuple{atom("timeout"), 60000}, tuple{atom("no_quorum"), atom("return")}}},
			request.Resize{Size: 5, Timeout: time.Minute, Policy: driver.Return, Why: true}},
		{tuple{atom("changes"), uint64(0)}, request.Changes{}},
		{tuple{atom("start_bucket"), atom("Elixir.Jobs")}, request.StartBucket{Name: "Jobs"}},
		{tuple{atom("connect"), atom("a@b")}, request.Connect{Node: "a@b"}},
		{tuple{atom("subscribe"), pid}, request.Subscribe{PID: pid}},
		{tuple{atom("unsubscribe"), pid}, request.Unsubscribe{PID: pid}},
	} {
		for _, message := range []any{c.message, encoded(t, c.message)} {
			r, err := request.ParseCluster(message)
			require.NoError(t, err)
			require.Equal(t, c.want, r)
		}
	}
}

func TestParseClusterRejectsMalformedRequests(t *testing.T) {
	for name, message := range requesttest.Cluster() {
		t.Run(name, func(t *testing.T) {
			_, err := request.ParseCluster(message)
			require.ErrorIs(t, err, request.ErrBadRequest)
		})
	}
}

// Replies have the shapes that the package comment names.
func TestRepliesHaveDocumentedShapes(t *testing.T) {
	value := encoded(t, atom("v"))
	process, err := bucket.TieToPID(pid)
	require.NoError(t, err)
	byPID, byNode := []paxos.Tie{process}, []paxos.Tie{{Kind: paxos.TieNode, Node: "m@host"}}
	byBoth := append(byNode, process)
	rev := tuple{uint64(7), []byte("n@host"), uint64(9)}
	for name, c := range map[string]struct {
		request interface {
			Reply(bucket.Answer, error) etf.Term
		}
		ties []paxos.Tie
		err  error
		want etf.Term
	}{
		"put":                {request: request.Put{}, want: tuple{atom("ok"), atom("v")}},
		"get":                {request: request.Get{}, want: tuple{atom("ok"), atom("v")}},
		"pid":                {request: request.Get{Field: request.PIDField}, ties: byBoth, want: tuple{atom("ok"), pid}},
		"pid, tied to none":  {request: request.Get{Field: request.PIDField}, ties: byNode, want: tuple{atom("error"), atom("not_found")}},
		"node":               {request: request.Get{Field: request.NodeField}, ties: byBoth, want: tuple{atom("ok"), atom("m@host")}},
		"node of the pid":    {request: request.Get{Field: request.NodeField}, ties: byPID, want: tuple{atom("ok"), atom("n@host")}},
		"node, tied to none": {request: request.Get{Field: request.NodeField}, want: tuple{atom("error"), atom("not_found")}},
		"default": {request: request.Get{HasDefault: true, Default: 5}, err: status.ErrNotFound,
			want: tuple{atom("ok"), 5}},
		"rev":     {request: request.Put{Rev: true}, want: tuple{atom("ok"), atom("v"), rev}},
		"created": {request: request.Put{Created: true}, want: tuple{atom("ok"), atom("v"), rev, true}},
		"pid and rev": {request: request.Get{Field: request.PIDField, Rev: true}, ties: byPID,
			want: tuple{atom("ok"), pid, rev}},
		"default, which has no rev": {request: request.Get{Rev: true, HasDefault: true, Default: 5}, err: status.ErrNotFound,
			want: tuple{atom("ok"), 5}},
		"error, which has no rev": {request: request.Get{Rev: true}, err: status.ErrNotFound,
			want: tuple{atom("error"), atom("not_found")}},
		"default of a pid": {request: request.Get{Field: request.PIDField, HasDefault: true, Default: 5}, want: tuple{atom("ok"), 5}},
		"default, another error": {request: request.Get{HasDefault: true}, err: status.ErrClosed,
			want: tuple{atom("error"), atom("closed")}},
	} {
		t.Run(name, func(t *testing.T) {
			a := bucket.Answer{Created: true, Entry: paxos.Entry{Value: paxos.Value(value), Ties: c.ties,
				Rev: paxos.Rev{Counter: 7, Proposer: paxos.NodeID{Name: "n@host", Incarnation: 9}}}}
			require.Equal(t, c.want, c.request.Reply(a, c.err))
		})
	}
}

// Each error of the store has its atom, even if it wraps others.
func TestEachErrorHasItsAtom(t *testing.T) {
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
		"timeout":        context.DeadlineExceeded,
	} {
		require.Equal(t, tuple{atom("error"), want}, request.Error(err))
		require.Equal(t, tuple{atom("error"), want}, request.Error(fmt.Errorf("around: %w", err)))
	}
	_, err := term.Key(func() {})
	require.ErrorIs(t, err, term.ErrBadTerm)
	require.Equal(t, atom("bad_request"), request.Error(err).(tuple)[1].(tuple)[0])
}

// The replies to keys and info have the shapes that their comments name.
func TestKeysAndInfoRepliesHaveDocumentedShapes(t *testing.T) {
	node := paxos.NodeID{Name: "n@host", Incarnation: 9}
	live := &paxos.Entry{Rev: paxos.Rev{Counter: 7, Proposer: node}, Value: paxos.Value(encoded(t, atom("v"))),
		Ties: []paxos.Tie{{Kind: paxos.TieTime, Deadline: 5}}}
	revTerm, ties := tuple{uint64(7), []byte("n@host"), uint64(9)}, list{tuple{atom("until"), int64(5)}}
	entries := []watch.Event{{Key: "\x01B" + paxos.Key(encoded(t, "k")), Rev: live.Rev, Entry: live}}

	r := request.Keys{}
	require.Equal(t, tuple{atom("ok"), list{"k"}}, r.Reply(entries))
	without := r.Weight(entries)
	r.Entries = true
	require.Equal(t, tuple{atom("ok"), list{tuple{"k", atom("v"), revTerm, ties}}}, r.Reply(entries))
	require.Greater(t, r.Weight(entries), without)
	require.Equal(t, tuple{atom("ok"), list{}}, r.Reply(nil))
	require.Equal(t, tuple{atom("ok"), list{}, []byte("c")}, r.Page(nil, []byte("c")))
	require.Equal(t, tuple{atom("ok"), list{}, atom("done")}, r.Page(nil, nil))

	require.Equal(t, tuple{atom("ok"), list{
		tuple{atom("a"), tuple{atom("live"), revTerm, ties, atom("suspect")}},
		tuple{atom("b"), tuple{atom("erased"), revTerm}},
		tuple{atom("c"), atom("nothing")},
		tuple{atom("d"), atom("no_answer")},
	}}, request.Info{}.Reply([]bucket.Member{
		{Node: "a", State: bucket.Live, Entry: live, TieState: "suspect"},
		{Node: "b", State: bucket.Erased, Entry: &paxos.Entry{Rev: live.Rev, Tombstone: true}},
		{Node: "c", State: bucket.Nothing},
		{Node: "d", State: bucket.NoAnswer},
	}))
}

func TestUnknownErrorOfChangeIsIndeterminate(t *testing.T) {
	unknown, none := errors.New("unforeseen"), bucket.Answer{}
	for name, reply := range map[string]any{
		"put":             request.Put{}.Reply(none, unknown),
		"unreadable put":  request.Put{}.Reply(bucket.Answer{Created: true}, nil),
		"swap":            request.Change{}.Reply(none, unknown),
		"set":             request.Set{}.Reply(none, unknown),
		"delete_prefix":   request.DeletePrefix{}.Reply(bucket.Deletion{}, unknown),
		"commit":          request.Commit{}.Reply(unknown),
		"lock":            request.Claimed(paxos.Rev{}, unknown, request.Encoding{}),
		"release":         request.Result(unknown),
		"resize":          request.Resize{}.Reply(unknown),
		"bad after write": request.Result(status.Indeterminate(request.ErrBadRequest)),
	} {
		require.Equal(t, tuple{atom("error"), atom("indeterminate")}, reply, name)
	}
	require.Equal(t, tuple{atom("error"), atom("timeout")}, request.Get{}.Reply(none, unknown))
}
