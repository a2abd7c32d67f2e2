package term

import (
	"fmt"
	"math"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"
)

// There are more atoms than slots, so they evict each other. The input buffer is reused, as that of
// a connection is.
func TestCachedAtomsKeepTheirNames(t *testing.T) {
	var buffer []byte
	var want, got []any
	for i := range 8 * len(atomCache) {
		atom := etf.Atom(fmt.Sprint("a", i%(4*len(atomCache))))
		var err error
		buffer, err = Append(buffer[:0], atom)
		require.NoError(t, err)
		decoded, err := Decode(buffer)
		require.NoError(t, err)
		want, got = append(want, atom), append(got, decoded)
	}
	require.Equal(t, want, got)
}

func TestDecodingAtomsAndWordsAllocatesLittle(t *testing.T) {
	for v, allowed := range map[any]float64{etf.Atom("no_quorum"): 0, int64(1 << 32): 1, int64(math.MaxInt64): 1} {
		encoded, err := Encode(v)
		require.NoError(t, err)
		var decoded any
		require.LessOrEqual(t, testing.AllocsPerRun(100, func() { decoded, err = decode(encoded[1:]) }), allowed, v)
		require.NoError(t, err)
		require.Equal(t, v, decoded)
	}
}
