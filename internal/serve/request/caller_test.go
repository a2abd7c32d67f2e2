package request

import (
	"math/big"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/term"
)

// A caller that takes no encoded terms gets the decoded value, which must count against the send
// queue all the same.
func TestDecodedValuesHaveTheirWeight(t *testing.T) {
	const size = 10_000
	binary := make([]byte, size)
	for _, value := range []any{
		binary,
		etf.Tuple{etf.List{binary}},
		term.Map{{Key: 1, Value: binary}},
		etf.ListImproper{1, binary},
		term.Bitstring{Bytes: binary, Bits: 1},
		term.Fun{Module: "m", Pid: etf.Pid{Node: "a@b"}, Free: []any{binary}},
		new(big.Int).Lsh(big.NewInt(1), 8*size),
	} {
		encoded, err := term.Encode(value)
		require.NoError(t, err)
		decoded, err := Encoding{}.decode(encoded)
		require.NoError(t, err)
		require.GreaterOrEqual(t, weight(decoded), size, "%T", value)
	}
}
