package clients

import (
	"encoding/base64"
	"strings"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/markdown"
)

// inGo has the values of the expressions in each cell of the column for Go.
var inGo = map[string][]any{
	`"x" with Text, or []byte("x")`: {termfmt.Text{Value: "x"}, []byte("x")},
	`"é" with Text, or []byte("é")`: {termfmt.Text{Value: "é"}, []byte("é")},
	`"x" without Text`:              {"x"},
	`etf.Charlist("é")`:             {etf.Charlist("é")},
	`etf.Atom("x")`:                 {etf.Atom("x")},
}

// Each row of the table in the manual is the same key in all languages.
func TestKeysAreEqualAcrossLanguages(t *testing.T) {
	beam.Need(t, beam.Erlang, beam.Elixir)
	t.Parallel()
	c := cluster.New(t, cluster.Setup{EPMD: true})
	network := erlclient.Network(c)
	rows := markdown.Read(t, termsPage).Table("Keys across languages")
	require.Len(t, rows, len(inGo))
	for _, r := range rows {
		for column, cell := range r {
			r[column] = strings.ReplaceAll(cell, "`", "")
		}
	}
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		erl := beam.StartErlang(t, o, "erl"+o.Release+"@127.0.0.1", network)
		iex := beam.StartElixir(t, o, "iex"+o.Release+"@127.0.0.1", network)
		for _, r := range rows {
			require.Contains(t, inGo, r["Go"])
			key, err := term.Key(inGo[r["Go"]][0])
			require.NoError(t, err)
			for _, alternative := range inGo[r["Go"]][1:] {
				same, err := term.Key(alternative)
				require.NoError(t, err)
				require.Equal(t, key, same, r)
			}
			text := base64.StdEncoding.EncodeToString(key)
			require.Equal(t, "true", erl.Eval(`binary_to_term(base64:decode("%s")) =:= %s`, text, r["Erlang"]), r)
			require.Equal(t, "true", iex.Eval(`:erlang.binary_to_term(Base.decode64!("%s")) === %s`, text, r["Elixir"]), r)
			typed, err := term.Parse(strings.Trim(r["`paxoskv get`"], "'"))
			require.NoError(t, err, r)
			typedKey, err := term.Key(typed)
			require.NoError(t, err, r)
			require.Equal(t, key, typedKey, r)
		}
	})
}
