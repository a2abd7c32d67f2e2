package entitykey_test

import (
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

var pid = etf.Pid{Node: "n@h", ID: 7, Creation: 1}

var fullMeta = entitykey.Meta{Version: 2, Alarm: entitykey.Alarm{At: 1 << 41, Wake: 1 << 40, Token: 1 << 63, Failures: 3}}

func encoded(t *testing.T, v any) term.Raw {
	raw, err := term.Key(v)
	require.NoError(t, err)
	return raw
}

func TestParseRecord(t *testing.T) {
	owner, state := entitykey.Owner{Pid: pid, Token: 1 << 50}, encoded(t, 3)
	for _, c := range []struct {
		owner etf.Term
		want  entitykey.Record
	}{
		{owner.Term(), entitykey.Record{Owner: owner}},
		{owner.Term(), entitykey.Record{Owner: owner, Content: entitykey.Content{State: state}}},
		{entitykey.Idle, entitykey.Record{Idle: true, Content: entitykey.Content{State: state}}},
		{owner.Term(), entitykey.Record{Owner: owner, Content: entitykey.Content{State: state, Meta: fullMeta}}},
		{entitykey.Wanted, entitykey.Record{}},
	} {
		got, err := entitykey.ParseRecord(encoded(t, c.want.Value(c.owner)))
		require.NoError(t, err)
		require.Equal(t, c.want, got)
	}
	for _, foreign := range []any{1, etf.List{entitykey.Idle}, etf.Tuple{}, etf.Tuple{etf.Atom("busy")}, etf.Tuple{entitykey.Idle, 1, 2},
		etf.Tuple{etf.List{1}}, etf.Tuple{etf.Tuple{1, 1}}, etf.Tuple{etf.Tuple{pid, -1}}, etf.Tuple{etf.Tuple{pid}}} {
		_, err := entitykey.ParseRecord(encoded(t, foreign))
		require.ErrorIs(t, err, entitykey.ErrForeignRecord, foreign)
	}
}

func TestParseHostKey(t *testing.T) {
	host, ok := entitykey.ParseHostKey(encoded(t, entitykey.HostKey(etf.Atom("carts"), pid)))
	require.True(t, ok)
	require.Equal(t, entitykey.Host{Kind: "carts", Pid: pid}, host)
	for _, other := range []any{entitykey.HostsOf(etf.Atom("carts")), entitykey.HostKey(etf.List{1}, pid), etf.Tuple{etf.List{1}, etf.Atom("carts"), pid}} {
		_, ok := entitykey.ParseHostKey(encoded(t, other))
		require.False(t, ok, other)
	}
}

func TestRecordWithoutMetaHasTheLayoutOfRelease04(t *testing.T) {
	require.Equal(t, "{idle,3}", term.Format(entitykey.Content{State: encoded(t, 3)}.Value(entitykey.Idle)))
}

func TestRecordOfLaterReleaseIsNotCalledForeign(t *testing.T) {
	value := encoded(t, etf.Tuple{entitykey.Idle, 1, etf.Map{etf.Atom("priority"): 1}})
	_, err := entitykey.ParseRecord(value)
	require.ErrorIs(t, err, entitykey.ErrNewerRecord)
	require.NotContains(t, err.Error(), "delete")
	require.True(t, entitykey.HasState(value))
}

func TestMetaDoesNotCountAgainstTheValueLimit(t *testing.T) {
	charged := func(m entitykey.Meta) int {
		value := encoded(t, entitykey.Content{State: encoded(t, 3), Meta: m}.Value(entitykey.Idle))
		return len(value) - entitykey.OverheadBytes(value)
	}
	require.Equal(t, charged(entitykey.Meta{}), charged(fullMeta))
}

func TestParseRecordKey(t *testing.T) {
	for _, want := range []string{"", "alice", "\x00\xff"} {
		kind, id, ok := entitykey.ParseRecordKey(encoded(t, entitykey.RecordKey(etf.Atom("carts"), want)))
		require.True(t, ok)
		require.EqualValues(t, "carts", kind)
		require.Equal(t, want, id)
	}
	for _, other := range []any{1, entitykey.RecordKey(etf.Tuple{1}, ""), etf.Tuple{etf.Atom("paxos_kv_entity"), etf.Atom("carts"), "alice"}} {
		_, _, ok := entitykey.ParseRecordKey(encoded(t, other))
		require.False(t, ok, other)
	}
}

func TestHintsSortByTime(t *testing.T) {
	const kind = etf.Atom("carts")
	var previous paxos.Key
	for _, hint := range []entitykey.Hint{{}, {Wake: 1, Token: 1 << 63, ID: "z"}, {Wake: 1<<40 + 255, Token: 2}, {Wake: 1<<40 + 256, Token: 1}} {
		bound, key := encoded(t, entitykey.BeforeHints(kind, hint.Wake)), encoded(t, hint.Key(kind))
		require.Negative(t, paxos.KeyOrder("")(previous, paxos.Key(bound)))
		require.Negative(t, paxos.KeyOrder("")(paxos.Key(bound), paxos.Key(key)))
		previous = paxos.Key(key)

		parsed, ok := entitykey.ParseHint(key)
		require.True(t, ok)
		require.Equal(t, hint, parsed)
		require.True(t, entitykey.IsDerived(key))
	}
	require.True(t, entitykey.IsDerived(encoded(t, entitykey.IndexKey(kind))))
	require.False(t, entitykey.IsDerived(encoded(t, entitykey.RecordKey(kind, "index"))))
}
