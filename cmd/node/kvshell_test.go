package main

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/config"
)

func TestKVLinesKeepTheirText(t *testing.T) {
	for line, want := range map[string]string{
		"kv set app/mode fast":                  "kv|set|app/mode|fast",
		`kv set app/config '{"workers": 4}'`:    `kv|set|app/config|{"workers": 4}`,
		"kv set 50% a.b.":                       "kv|set|50%|a.b.",
		"kv set a#b '# c'":                      "kv|set|a#b|# c",
		"kv\tset Zoë '日本\u3000語 ' ":             "kv|set|Zoë|日本\u3000語 ",
		`kv set "it's" "say \"5\$\""`:           `kv|set|it's|say "5$"`,
		`kv set 'C:\temp' ''`:                   `kv|set|C:\temp|`,
		"kv set ~/* {a,b};c>d":                  "kv|set|~/*|{a,b};c>d",
		"kv set --ttl 1s -- a -5":               "kv|set|--ttl|1s|--|a|-5",
		"kv list --prefix='a b' values":         "kv|list|--prefix=a b|values",
		`./node kv set a 'it'\''s' # as copied`: "kv|set|a|it's",
	} {
		args, err := parseLine(newSession().shellCommands(), line)
		require.NoError(t, err, line)
		require.Equal(t, want, strings.Join(args, "|"))
	}
}

// The reply states the cause, and no request is sent.
func TestInvalidKVLineGetsOneErrorReply(t *testing.T) {
	const needsQuotes = "whole key or value"
	for line, want := range map[string]string{
		`kv set a {"workers":4}`: needsQuotes,
		`kv set a "b":1`:         needsQuotes,
		`kv set a b="c"`:         needsQuotes,
		`kv set a 'it''s'`:       needsQuotes,
		`kv set a it's`:          needsQuotes,
		`kv set a C:\temp`:       needsQuotes,
		"kv set a #fff":          needsQuotes,
		"kv set a issue # 12":    needsQuotes,
		"kv set a\u3000b":        needsQuotes,
		"kv set a b\u00a0":       needsQuotes,
		"at 1 kv set a b\u00a0":  needsQuotes,
		"kv set a 'b c":          "closing quote '",
		"kv set a $HOME":         `expand \$`,
		"kv set a 50 % off":      "quotes.*VALUE",
		"kv set a b %% comment":  "quotes.*VALUE",
		"kv set a":               "VALUE is missing.*kv set KEY VALUE",
		"kv set a \xff":          "not UTF-8",
		"kv set a -":             "standard input",
		"kv watch a":             "kv watch never returns",
		"kv":                     "one of the commands",
		"set a b":                "kv set or put",
	} {
		s := newSession()
		s.local = &localCluster{cfg: s.cfg}
		var out bytes.Buffer
		require.ErrorIs(t, s.run(context.Background(), line, &out), config.ErrUsage, line)
		require.Regexp(t, `^\{error,\{bad_command,".*\n$`, out.String())
		require.Regexp(t, want, out.String(), line)
	}
}

func TestShellCompletesKVCommands(t *testing.T) {
	s := newSession()
	s.local = &localCluster{cfg: s.cfg}
	all := []string{"commit", "delete", "get", "list", "set", "watch"}
	for line, want := range map[string][]string{
		"kv ": all, "at 2 kv ": all, "kv s": {"set"}, "kv list --v": {"--values"}, "kv set ": nil,
		"kv x ": nil, "help kv g": {"get"},
	} {
		require.ElementsMatch(t, want, s.complete(line), line)
	}
	require.Equal(t, "kv", s.complete("")[0])
}
