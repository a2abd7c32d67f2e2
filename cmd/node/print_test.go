package main

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote/remotetest"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/term"
)

// The text can be passed back to the program; the native JSON value is lossy.
func TestJSONHasTermAsTextAndNativeValue(t *testing.T) {
	p := printer{columns: []string{"key"}}
	for text, plain := range map[string]string{
		`k`:                        `"k"`,
		`"k"`:                      `"k"`,
		`<<"k">>`:                  `"k"`,
		`"café"`:                   `"café"`,
		`"čšž"`:                    `"čšž"`,
		`<<"čšž"/utf8>>`:           `"čšž"`,
		`"Zo\xC3\xAB"`:             `"Zoë"`,
		`[209,143]`:                `"я"`,
		`<<"Zo\xEB">>`:             `"<<\"Zo\\xEB\">>"`,
		`#{'Zoë' => 1}`:            `{"Zoë":1}`,
		`[1,2]`:                    `[1,2]`,
		`[1000000,a]`:              `[1000000,"a"]`,
		`[]`:                       `[]`,
		`{node,1}`:                 `["node",1]`,
		`#{a => ["b",true]}`:       `{"a":["b",true]}`,
		`#Pid<node1@h.1.0.2>`:      `"#Pid<node1@h.1.0.2>"`,
		`123456789012345678901234`: `"123456789012345678901234"`,
		`<<255,0>>`:                `"<<255,0>>"`,
		"\"two\\nlines\"":          `"two\nlines"`,
	} {
		v, err := term.Parse(text)
		require.NoError(t, err, text)
		var out strings.Builder
		require.NoError(t, p.printJSON(&out, []any{termCell{v}}))
		quoted, err := json.Marshal(text)
		require.NoError(t, err)
		require.JSONEq(t, `{"key":`+string(quoted)+`,"key_json":`+plain+`}`, out.String())
		require.Equal(t, 1, strings.Count(out.String(), "\n"))
	}
}

// A table aligns its columns, so one long value would widen every row.
func TestTableTruncatesLongValues(t *testing.T) {
	var out strings.Builder
	p := printer{session: &session{out: &out}, format: "table", columns: []string{"key", "value"}}
	require.NoError(t, p.row(nil, termCell{"k"}, termCell{strings.Repeat("é", 1000)}))
	require.NoError(t, p.printOne(nil, termCell{"long"}, termCell{"v"}))
	lines := strings.Split(out.String(), "\n")
	require.LessOrEqual(t, utf8.RuneCountInString(lines[1]), 120)
	require.True(t, strings.HasSuffix(lines[1], "..."))
	require.Equal(t, `"long"  "v"`, lines[2])
}

// A permanent key that replaced a tombstone has no ties, and since has its own column.
func TestTableShowsOnlyRealTies(t *testing.T) {
	const rev = `{7,<<"a@h">>,1}`
	for ties, want := range map[string]string{
		`[{prev,` + rev + `}]`:                               "-",
		`[{until,5},{prev,` + rev + `},{since,` + rev + `}]`: "{until,5}",
	} {
		parsed, err := term.Parse(ties)
		require.NoError(t, err)
		reply := etf.Tuple{etf.Atom("ok"), "v", remotetest.AnyRev, false, parsed}
		e, err := request.EntryOf(request.GetCall("k").With(request.OptTies).Read("", reply))
		require.NoError(t, err)
		require.Equal(t, want, cellText(tiesOf(e)))
		require.Contains(t, archive.TiesOf(e), `{prev,`+rev+`}`, "for JSON and backups")
	}
}
