package term_test

import (
	"math"
	"math/big"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/term"
)

func TestArgumentRoundsNoNumber(t *testing.T) {
	type numbers struct {
		Single float32
		Double float64
	}
	for _, c := range []struct {
		field  string
		number any
		fits   bool
	}{
		{"Single", float32(0.1), true},
		{"Single", float32(math.MaxFloat32), true},
		{"Single", 19.99, true},
		{"Single", 1 << 24, true},
		{"Single", 1234567.89, false},
		{"Single", 1e-60, false},
		{"Single", 1<<24 + 1, false},
		{"Single", new(big.Int).Lsh(big.NewInt(1), 200), false},
		{"Double", 1234567.89, true},
		{"Double", uint64(1 << 63), true},
		{"Double", int64(1<<53 + 1), false},
		{"Double", new(big.Int).Lsh(big.NewInt(1), 1024), false},
	} {
		raw, err := term.Encode(map[string]any{c.field: c.number})
		require.NoError(t, err)
		require.NoError(t, term.DecodeInto(raw, new(numbers)), c)
		err = term.DecodeInto(raw, termfmt.Argument{Value: new(numbers)})
		if c.fits {
			require.NoError(t, err, c)
			continue
		}
		require.ErrorIs(t, err, term.ErrMisfit, c)
		require.ErrorContains(t, err, "field "+c.field)
		require.ErrorContains(t, err, "would be rounded")
	}
}
