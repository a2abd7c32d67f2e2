package entitykey

import (
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/term"
)

func TestChunkKeyRoundTrips(t *testing.T) {
	chunk := Chunk{ID: "a", Backlog: Backlog{Token: 7, Random: 1 << 63}, Offset: 300}
	key, err := term.Key(chunk.Key(etf.Atom("kind")))
	require.NoError(t, err)
	parsed, ok := ParseChunkKey(term.Raw(key))
	require.True(t, ok && IsChunkKey(term.Raw(key)))
	require.Equal(t, chunk, parsed)
}

func TestTruncatedBacklogHasItsCompleteCasts(t *testing.T) {
	casts := []term.Raw{term.Raw("first"), term.Raw("second")}
	backlog := EncodeBacklog(casts)
	require.Equal(t, casts, DecodeBacklog(backlog))
	for size := castSizeBytes + len(casts[0]); size < len(backlog); size++ {
		require.Equal(t, casts[:1], DecodeBacklog(backlog[:size]))
	}
}
