package term

import (
	"math/big"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func decodeSource(t *testing.T, source string, v any) error {
	raw, err := ParseStrictRaw(source)
	require.NoError(t, err)
	return DecodeInto(raw, v)
}

func TestFieldsAreNamedByAtomsBinariesOrStrings(t *testing.T) {
	type setting struct {
		Free int `etf:"free"`
	}
	for _, source := range []string{
		`[#{<<"free">> => 70, <<"other">> => a, 1 => 2}]`,
		`[#{"free" => 70}]`,
		`[#{free => 70, <<"free">> => a, "free" => b}]`,
		`[#{<<"free">> => 70, "free" => b}]`,
	} {
		var got []*setting
		require.NoError(t, decodeSource(t, source, &got), source)
		require.Equal(t, []*setting{{70}}, got, source)
	}
	require.ErrorIs(t, decodeSource(t, `#{<<"free">> => many}`, new(setting)), ErrMisfit)
}

func TestMapDoesNotFitAnOpaqueStruct(t *testing.T) {
	require.ErrorIs(t, decodeSource(t, `#{'__struct__' => 'Elixir.Date', year => 2026}`, new(time.Time)), ErrMisfit)
	require.ErrorIs(t, decodeSource(t, `#{coef => 7}`, new(*big.Int)), ErrMisfit)
	require.NoError(t, decodeSource(t, `#{a => 1}`, new(struct{})))
}
