package txn

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

const (
	encodedIntent paxos.Value = "\xfei\x03\x01r\xac\x02\x01n\x02\x03old\x00"
	encodedRecord paxos.Value = "\xfer\x01a\x02bc"
)

// The encodings are stored, so they must not change.
func TestEncodings(t *testing.T) {
	in := intent{record{"r", paxos.Rev{Counter: 300, Proposer: paxos.NodeID{Name: "n", Incarnation: 2}}}, 3, "old", ""}
	require.Equal(t, encodedIntent, in.encode())
	decoded, err := decodeIntent(encodedIntent)
	require.NoError(t, err)
	require.Equal(t, in, decoded)

	require.Equal(t, encodedRecord, encodeRecord([]paxos.Key{"a", "bc"}))
	locked, err := decodeRecord(encodedRecord)
	require.NoError(t, err)
	require.Equal(t, []paxos.Key{"a", "bc"}, locked)
}

// malformedValues returns values that have the tag, but are neither an intent nor a record.
func malformedValues() []paxos.Value {
	largest := paxos.Value(strings.Repeat("\xff", 9) + "\x01")
	values := []paxos.Value{"\xfex", "\xfer\x05a", "\xfer\x80", "\xfer" + largest, "\xfer\xff" + largest,
		"\xfei\x01" + largest, encodeRecord(make([]paxos.Key, maxKeys+1))}
	for n := 1; n < len(encodedIntent); n++ {
		values = append(values, encodedIntent[:n])
	}
	return values
}

func TestDecodersRejectOtherValues(t *testing.T) {
	for _, v := range append(malformedValues(), "", encodedRecord) {
		_, err := decodeIntent(v)
		require.ErrorIs(t, err, errMalformed, "%q", v)
	}
	for _, v := range append(malformedValues(), "", encodedIntent) {
		_, err := decodeRecord(v)
		require.ErrorIs(t, err, errMalformed, "%q", v)
	}
}

func TestMalformedValueFailsOnlyItsRequests(t *testing.T) {
	for _, v := range malformedValues() {
		inLab(t, map[string]string{"a": "old", "bad": string(v)}, func(l *lab) {
			n, stored := l.newNode(), l.entries["bad"]
			require.ErrorIs(t, n.do(func() error { return n.remove(n.ctx, n, "bad", stored) }), errMalformed)
			if !isRecord(stored) { // users cannot name the key of a record
				err := n.do(func() error { return n.commit(n.ctx, set("a", "new"), set("bad", "new")) })
				require.ErrorIs(t, err, errMalformed)
			}
			require.Equal(t, "old", n.read("a")["a"])
		})
	}
}

func FuzzDecode(f *testing.F) {
	for _, v := range append(malformedValues(), encodedIntent, encodedRecord) {
		f.Add([]byte(v))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if in, err := decodeIntent(paxos.Value(data)); err == nil {
			again, err := decodeIntent(in.encode())
			require.NoError(t, err)
			require.Equal(t, in, again)
			require.LessOrEqual(t, in.patience, maxPatience)
		}
		if locked, err := decodeRecord(paxos.Value(data)); err == nil {
			again, err := decodeRecord(encodeRecord(locked))
			require.NoError(t, err)
			require.Equal(t, locked, again)
		}
	})
}
