package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/config"
)

func TestShellRejectsTextThatErlangWouldChange(t *testing.T) {
	for line, want := range map[string]string{
		"get sale%10":                "would start a comment",
		"put a 50% --mutable":        `write "50%"`,
		"put a 50 %":                 "would start a comment",
		"put a {b}%c --mutable":      "would start a comment",
		"put a 01234 %% postal code": "a plain number",
		"./node put a done.":         "full stop",
		"./node put a '50 % off'":    "would start a comment",
		`put a "C:\temp\new"`:        "Windows path",
		`get <<"Zoë">>`:              "/utf8",
		"./node put a Zo\xeb":        "not UTF-8",
	} {
		s := newSession()
		args, err := parseLine(s.shellCommands(), line)
		if err == nil {
			_, err = s.parseTerms(args[len(args)-1:])
		}
		require.ErrorIs(t, err, config.ErrUsage, line)
		require.ErrorContains(t, err, want, line)
	}
}

func TestShellLineMayEndWithFullStopAndComment(t *testing.T) {
	for line, want := range map[string]string{
		"get a.":                       "get|--|a",
		"put a 1.5. % note":            "put|--|a|1.5",
		"put a b key c %% note":        "put|--key=c|--|a|b",
		"put a 50% --text --mutable":   "put|--text|--mutable|--|a|50%",
		"put --text a done.":           "put|--text|--|a|done.",
		"put --text a 50 % off":        "put|--text|--|a|50 % off",
		"put a b --node n@example.com": "put|--node=n@example.com|--|a|b",
	} {
		args, err := parseLine(newSession().shellCommands(), line)
		require.NoError(t, err, line)
		require.Equal(t, want, strings.Join(args, "|"))
	}
}

func TestShellRejectsCommentThatMayBeText(t *testing.T) {
	for line, want := range map[string]string{
		"put k 50 % off":           `"50 % off".* as 50\b`,
		"put k v --key a % b":      `"a % b".* as a\b`,
		"put k 50 %% off":          "",
		"put k 50. % off":          "",
		"put k {50} % off":         "",
		`put k "50 % off"`:         "",
		"put --text k 50 % off":    "",
		"put k 50 --mutable":       "",
		"put k 50 % off --mutable": `"50 % off --mutable".* as 50\b`,
	} {
		_, err := parseLine(newSession().shellCommands(), line)
		if want == "" {
			require.NoError(t, err, line)
			continue
		}
		require.ErrorIs(t, err, config.ErrUsage, line)
		require.Regexp(t, want, err.Error())
	}
}
