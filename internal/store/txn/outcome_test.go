package txn

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func TestOutcomeOfStoredIntent(t *testing.T) {
	r, next := record{"record", paxos.Rev{Counter: 5}}, paxos.Rev{Counter: 6}
	write := intent{record: r, before: "old", after: "new"}
	commit := &paxos.Entry{Rev: next, Prev: r.rev, Value: encodeRecord([]paxos.Key{"a", "b"})}
	for name, c := range map[string]struct {
		in        intent
		record    *paxos.Entry
		want      paxos.Value
		isDecided bool
	}{
		"committed":            {write, commit, "new", true},
		"committed delete":     {intent{record: r, before: "old"}, commit, "", true},
		"aborted":              {write, &paxos.Entry{Rev: next, Prev: r.rev, Tombstone: true}, "old", true},
		"commit of other keys": {write, &paxos.Entry{Rev: next, Prev: r.rev, Value: encodeRecord([]paxos.Key{"b"})}, "old", true},
		"pending":              {write, &paxos.Entry{Rev: r.rev, Value: encodeRecord(nil)}, "old", false},
		"missing record":       {write, nil, "old", false},
		"record used again":    {write, &paxos.Entry{Prev: next, Value: commit.Value}, "old", false},
		"record deleted later": {write, &paxos.Entry{Prev: next, Tombstone: true}, "old", false},
		"single new key":       {intent{after: "new"}, nil, "", false},
		"read lock":            {intent{before: "old", after: paxos.Value([]byte{paxos.IntentTag})}, nil, "old", true},
	} {
		stored := map[paxos.Key]*paxos.Entry{r.key: c.record}
		read := func(key paxos.Key) (*paxos.Entry, error) { return stored[key], nil }
		e, isDecided, err := Outcome("a", &paxos.Entry{Value: c.in.encode()}, read)
		require.NoError(t, err, name)
		require.Equal(t, c.want, valueOf(e), name)
		require.Equal(t, c.want == "", e == nil, name)
		require.Equal(t, c.isDecided, isDecided, name)
	}
}
