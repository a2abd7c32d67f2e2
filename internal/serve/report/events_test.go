package report

import (
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// storedKey returns a key of a bucket with a one-letter name.
func storedKey(t *testing.T, key etf.Term) paxos.Key {
	encoded, err := term.Key(key)
	require.NoError(t, err)
	return paxos.Key("\x01B" + string(encoded))
}

// eventOf describes the put of a key, or for a nil value its erasure.
func eventOf(t *testing.T, bucketName string, key, value etf.Term) string {
	change := bucket.Change{Event: watch.Event{Kind: watch.Erased, Key: storedKey(t, key)}, Bucket: bucketName}
	if value != nil {
		encoded, err := term.Encode(value)
		require.NoError(t, err)
		change.Kind, change.Size = watch.Chosen, len(encoded)
		change.Entry = &paxos.Entry{Value: paxos.Value(encoded), Ties: []paxos.Tie{{Kind: paxos.TieNode, Node: "a@h"}}}
	}
	subject, event := describeEvent(change, []Part{text("CAUSE")})
	if subject == "" {
		return ""
	}
	return subject + " | " + say(event)
}

func TestChangesOfInternalKeysNameTheirSubjectAndEvent(t *testing.T) {
	kind, pid := etf.Atom("updates"), etf.Pid{Node: "a@h", ID: 7, Creation: 3}
	owner, state := entitykey.Owner{Pid: pid, Token: 1}.Term(), etf.Atom("ready")
	record, alarm := entitykey.RecordKey(kind, "d"), entitykey.Hint{Wake: 5, ID: "d"}.Key(kind)
	request, err := term.Encode(etf.Tuple{etf.Atom("pay"), 1})
	require.NoError(t, err)
	ticket := entitykey.Ticket{Kind: kind, ID: "d"}
	message := func(m entitykey.Message) etf.Term {
		m.Request = request
		return m.Value()
	}
	singleton, anchor := coord.SingletonKey(etf.Atom("clock")), etf.Tuple{registrationTag, pid}
	for want, change := range map[string][2]etf.Term{
		`updates "d" | started on a@h`:                    {record, etf.Tuple{owner}},
		`updates "d" | started or saved on a@h: ready`:    {record, etf.Tuple{owner, state}},
		`updates "d" | stopped`:                           {record, etf.Tuple{entitykey.Idle, state}},
		`updates "d" | stopped, and waits for a host`:     {record, etf.Tuple{entitykey.Wanted, state}},
		`updates "d" | record written`:                    {record, 7},
		`updates "d" | record deleted`:                    {record},
		`updates "d" | alarm set for TIME`:                {alarm, 0},
		`updates "d" | alarm time TIME passed or changed`: {alarm},
		`updates "d" | remembered`:                        {entitykey.Remembered("d").Key(kind), 0},
		`"a\nb" "\xff\u202e" | no longer remembered`:      {entitykey.Remembered("\xff\u202e").Key(etf.Atom("a\nb"))},
		`updates "d" | message pay posted`:                {ticket.Key(), message(entitykey.Message{})},
		`updates "d" | message pay posted for TIME`:       {ticket.Key(), message(entitykey.Message{IsTimer: true})},
		`updates "d" | message handled or dropped`:        {ticket.Key()},
		`updates "d" | receipt of the call "k" stored`:    {entitykey.ReceiptKey(kind, "d", "k"), 1},
		`updates "d" | receipt of the call "k" erased`:    {entitykey.ReceiptKey(kind, "d", "k")},
		`updates | host on a@h is serving`:                {entitykey.HostKey(kind, pid), entitykey.Serving},
		`updates | host on a@h left: CAUSE`:               {entitykey.HostKey(kind, pid)},
		`updates | description of the host on a@h stored`: {entitykey.InfoKey(kind, pid), 1},
		`updates | index is complete`:                     {entitykey.IndexKey(kind), entitykey.Complete},
		`entities | messages restored from a backup`:      {etf.Tuple{etf.Atom("paxos_kv_entity_restored")}, true},
		`singleton clock | runs on a@h`:                   {singleton, etf.Tuple{pid, pid}},
		`singleton clock | stopped: CAUSE`:                {singleton},
		`singleton clock | started on a@h`:                {entitykey.RecordKey(singleton, ""), etf.Tuple{owner}},
		`name 7 | registered for process <0.7.0> on a@h`:  {coord.NameKey(7), etf.Tuple{pid, pid}},
		`name 7 | unregistered: CAUSE`:                    {coord.NameKey(7)},

		`updates "d" | fingerprint of the call "k" stored`:     {entitykey.FingerprintKey(kind, "d", "k", 9), 1},
		`names | registration by process <0.7.0> on a@h began`: {anchor, pid},
		`updates "d" | alarm failed in attempt 2 on b@h: "no\n", next attempt at TIME`: {
			alarm, entitykey.Failure{Failures: 2, Error: "no\n", Node: "b@h"}.HintValue()},
		`updates "d" | message pay failed in attempt 1: "no", next attempt at TIME`: {
			ticket.Key(), message(entitykey.Message{Failures: 1, Error: "no"})},
	} {
		require.Equal(t, want, eventOf(t, bucket.DefaultBucket, change[0], change[1]))
	}
	require.Empty(t, eventOf(t, "other", record, nil), "only the default bucket has entities")
	require.NotEmpty(t, eventOf(t, "other", coord.NameKey(7), nil))
}

func TestMalformedInternalKeysStayTerms(t *testing.T) {
	for tag := range describers {
		for key := (etf.Tuple{tag}); len(key) < 6; key = append(key, etf.List{1}) {
			isValid := len(key) == 1 && tag == "paxos_kv_entity_restored" || len(key) == 2 && tag == coord.SingletonModule
			require.Equal(t, isValid, eventOf(t, bucket.DefaultBucket, key, 1) != "", "%v", key)
		}
	}
}
