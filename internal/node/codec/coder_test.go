package codec

import (
	"encoding/binary"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestVarintsOfEveryLengthAreDecoded(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for i := range 64 * 40 {
		want := r.Uint64() >> (i % 64)
		encoded := binary.AppendUvarint(nil, want)
		for _, following := range [][]byte{nil, binary.LittleEndian.AppendUint64(nil, r.Uint64())} {
			c := coder{buf: append(encoded, following...), reading: true}
			require.Equal(t, want, c.readUvarint())
			require.Equal(t, len(encoded), c.pos)
		}
	}
}
