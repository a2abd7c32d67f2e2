package term_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/term"
)

// A prefix matches the leading elements, characters or bytes of a key of the same kind.
func TestPrefixMatchesLeadingElements(t *testing.T) {
	parse := func(text string) any {
		v, err := term.Parse(text)
		require.NoError(t, err)
		return v
	}
	for prefix, keys := range map[string]struct{ with, without []string }{
		`"work/"`:      {[]string{`"work/"`, `"work/7"`, `"work/日"`, `[119,111,114,107,47,a]`}, []string{`"work"`, `"/work/"`, `<<"work/7">>`, `[]`, `work`, `{"work/"}`}},
		`"日"`:          {[]string{`"日"`, `"日本"`}, []string{`"本日"`, `"ab"`, `[]`}},
		`[]`:           {[]string{`[]`, `"a"`, `[a]`}, []string{`{}`, `<<>>`, `1`}},
		`<<"a">>`:      {[]string{`<<"a">>`, `<<"ab">>`}, []string{`<<>>`, `<<"b">>`, `"a"`, `<<"a",1:1>>`}},
		`{}`:           {[]string{`{}`, `{1}`}, []string{`[]`}},
		`{worker}`:     {[]string{`{worker}`, `{worker,7}`, `{worker,"a",b}`}, []string{`worker`, `{}`, `{workers,7}`, `{7,worker}`, `[worker]`}},
		`{worker,"a"}`: {[]string{`{worker,"a",b}`}, []string{`{worker,"ab"}`, `{worker,<<"a">>}`}},
		`[1|2]`:        {[]string{`[1|2]`}, []string{`[1,2]`, `[1|3]`}},
		`[1,2]`:        {[]string{`[1,2,3]`, `[1,2,a]`, `[1,2|3]`}, []string{`[1|2]`}},
		`worker`:       {[]string{`worker`}, []string{`workers`, `{worker}`}},
		`#{a => 1}`:    {[]string{`#{a => 1}`}, []string{`#{a => 1,b => 2}`}},
		`7`:            {[]string{`7`}, []string{`70`, `7.0`}},
	} {
		begins, err := term.Prefix(parse(prefix))
		require.NoError(t, err)
		for i, list := range [][]string{keys.without, keys.with} {
			for _, text := range list {
				key, err := term.Key(parse(text))
				require.NoError(t, err)
				require.Equal(t, i == 1, begins(string(key)), "%s begins with %s", text, prefix)
			}
		}
	}
	_, err := term.Prefix(func() {})
	require.ErrorIs(t, err, term.ErrBadTerm)
}
