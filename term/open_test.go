package term

import (
	"bytes"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"
)

func TestOpenDecodesOnlyOutermostLevel(t *testing.T) {
	raw := func(v any) Raw {
		b, err := Encode(v)
		require.NoError(t, err)
		return b
	}
	inner := etf.Tuple{1, etf.List{etf.Atom("x"), Map{{Key: []byte("k"), Value: 1.5}}}}
	for _, c := range []struct{ term, opened any }{
		{etf.Tuple{etf.Atom("put"), inner, "text"}, etf.Tuple{raw(etf.Atom("put")), raw(inner), raw("text")}},
		{etf.Tuple{}, etf.Tuple{}},
		{etf.List{inner, etf.Atom("a")}, etf.List{raw(inner), raw(etf.Atom("a"))}},
		{etf.ListImproper{etf.Atom("a"), inner}, etf.ListImproper{raw(etf.Atom("a")), raw(inner)}},
		{etf.List{}, raw(etf.List{})},
		{Map{{Key: inner, Value: 1}}, raw(Map{{Key: inner, Value: 1}})},
		{[]byte("b"), raw([]byte("b"))},
	} {
		got, err := Open(raw(c.term), 3)
		require.NoError(t, err)
		require.Equal(t, c.opened, got)
	}
	_, err := Open(raw(etf.Tuple{1, 2, 3, 4}), 3)
	require.ErrorIs(t, err, ErrTooLarge)
	whole := raw(etf.Tuple{inner, inner})
	for n := range whole {
		_, err := Open(whole[:n], 3)
		require.ErrorIs(t, err, ErrBadETF)
	}
	_, err = Open(append(bytes.Clone(whole), 106), 3)
	require.ErrorIs(t, err, ErrBadETF)
}
