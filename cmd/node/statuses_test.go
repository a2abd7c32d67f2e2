package main

import (
	"bytes"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
)

// withSubcommands returns the commands, each followed by all commands below it.
func withSubcommands(commands ...*cobra.Command) (all []*cobra.Command) {
	for _, c := range commands {
		all = append(append(all, c), withSubcommands(c.Commands()...)...)
	}
	return all
}

func TestHelpListsTheExitStatusesOfEachCommand(t *testing.T) {
	want := map[string]string{
		"": "", "local": "", "doctor": "", // they give their statuses in a sentence
		"kv": "", "kv get": "1 2 3 4 9", "kv set": "1 2 4 5 6 8 9", "kv delete": "1 2 3 4 5 9",
		"kv commit": "1 2 3 4 5 6 8 9", "kv list": "1 2 3 4 9", "kv watch": "1 2 3 9",
		"put": "1 2 4 5 6 7 8 9", "get": "1 2 3 4 9", "pid": "1 2 3 4 9", "node": "1 2 3 4 9", "keys": "1 2 3 4 9",
		"swap": "1 2 3 4 5 6 8 9", "delete": "1 2 3 4 5 6 9", "renew": "1 2 3 4 5 9", "commit": "1 2 3 4 5 6 8 9",
		"empty": "1 2 4 5", "resize": "1 2 4 5", "entity": "1 2 3 4 5 9", "status": "1 2 4",
		"backup": "1 2 4 9", "restore": "1 2 4 5 6 8", "lock": "1 2 4 6 8 9 126 127 128+N",
		"info": "1 2", "scrub": "1 2", "usage": "1 2", "watch": "1 2 3 9", "members": "1 2", "cluster": "1 2", "rename": "1 2", "token": "1 2",
		"spawn": "1 2 5", "kill": "1 2 5", "bucket": "1 2 5", "connect": "1 2 5", "disconnect": "1 2 5",
	}
	got := make(map[string]string)
	for _, c := range withSubcommands(rootCommand()) {
		var help bytes.Buffer
		c.SetOut(&help)
		require.NoError(t, c.Help())
		var statuses []string
		for _, match := range listedStatus.FindAllStringSubmatch(help.String(), -1) {
			statuses = append(statuses, match[1])
		}
		name := commandName(c)
		got[name] = strings.Join(statuses, " ")
		require.Contains(t, help.String(), "exit status", name)
		require.False(t, strings.HasPrefix(help.String(), "The exit status"), "%s has no description", name)
	}
	require.Equal(t, want, got)
	for name := range statusesHelp {
		require.Contains(t, got, name, "no command shows these statuses")
	}
}
