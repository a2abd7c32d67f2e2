package term_test

import (
	"math/big"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/term"
)

func checkElixir[T any](t *testing.T, value T, text string) {
	t.Helper()
	raw, err := term.Encode(termfmt.Elixir{Value: value})
	require.NoError(t, err)
	want, err := term.ParseStrictRaw(text)
	require.NoError(t, err)
	require.Equal(t, term.Format(want), term.Format(term.Raw(raw)))
	var got T
	require.NoError(t, term.DecodeInto(raw, termfmt.Elixir{Value: &got}))
	require.Equal(t, value, got)
}

func TestElixirModeRoundTrips(t *testing.T) {
	checkElixir(t, "nil", `<<"nil">>`)
	checkElixir(t, etf.Atom("nil"), `nil`)
	checkElixir(t, []*string{nil, new("")}, `[nil, <<>>]`)
	checkElixir(t, map[string]*big.Int{"a": nil, "b": big.NewInt(1)}, `#{<<"a">> => nil, <<"b">> => 1}`)
	checkElixir(t, struct{ Err error }{}, `#{'Err' => nil}`)
	checkElixir(t, []any{nil, "a", etf.List{1, 2}}, `[nil, <<"a">>, [1,2]]`)
	checkElixir(t, etf.Tuple{term.Map{{Key: "a", Value: etf.List{1}}}, nil}, `{#{<<"a">> => [1]}, nil}`)
	checkElixir(t, etf.ListImproper{etf.List{1}, "a"}, `[[1] | <<"a">>]`)
}

func TestElixirModeDecodesNilAndPlainEncodings(t *testing.T) {
	type state struct {
		Name, Empty string
		Next        *state
		Count       int
	}
	for _, text := range []string{
		`#{'Name' => "ann", 'Empty' => [], 'Next' => [], 'Count' => 0}`,
		`#{'Name' => <<"ann">>, 'Empty' => nil, 'Next' => nil, 'Count' => nil}`,
	} {
		raw, err := term.ParseStrictRaw(text)
		require.NoError(t, err)
		got := state{Empty: "x", Next: new(state), Count: 1}
		require.NoError(t, term.DecodeInto(raw, termfmt.Elixir{Value: &got}))
		require.Equal(t, state{Name: "ann"}, got)
	}
}
