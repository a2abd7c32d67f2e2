package bucket

import (
	"bytes"
	"encoding/binary"
	"testing"
	"testing/quick"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A key can be split into its parts, so two buckets never share one.
func TestSplitKeyInvertsMakeKey(t *testing.T) {
	require.NoError(t, quick.Check(func(bucket string, canonical []byte) bool {
		b, c, ok := splitKey(makeKey(bucket, canonical))
		return ok && b == bucket && c == string(canonical)
	}, nil))
	// Names and terms with the same concatenation still give different keys.
	require.NotEqual(t, makeKey("ab", []byte("c")), makeKey("a", []byte("bc")))
	require.NotEqual(t, makeKey("", []byte("\x01a")), makeKey("\x01a", nil))
	long := string(bytes.Repeat([]byte("x"), 300))
	b, c, ok := splitKey(makeKey(long, []byte{1}))
	require.True(t, ok)
	require.Equal(t, long, b)
	require.Equal(t, "\x01", c)
}

// A peer may send any bytes as a key.
func TestSplitKeyRejectsMalformedKeys(t *testing.T) {
	for name, k := range map[string]paxos.Key{
		"empty":              "",
		"name truncated":     "\x05abc",
		"length truncated":   "\xff",
		"length overflows":   "\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff",
		"length past 2^63":   paxos.Key(binary.AppendUvarint(nil, 1<<63)) + "a",
		"length past the 64": paxos.Key(binary.AppendUvarint(nil, ^uint64(0))),
	} {
		t.Run(name, func(t *testing.T) {
			b, c, ok := splitKey(k)
			require.False(t, ok)
			require.Empty(t, b)
			require.Empty(t, c)
		})
	}
	require.NoError(t, quick.Check(func(k []byte) bool {
		b, c, ok := splitKey(paxos.Key(k))
		return !ok || len(b)+len(c) < len(k)
	}, nil))
}
