package main

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHelpListsTheExitStatusesOfEachCommand(t *testing.T) {
	for name, want := range map[string]string{
		"put": "1 2 4 5 6 7", "get": "1 2 3 4", "pid": "1 2 3 4", "node": "1 2 3 4", "keys": "1 2 4", "empty": "1 2 4 5", "resize": "1 2 4 5",
		"swap": "1 2 3 4 5 6", "delete": "1 2 3 4 5 6", "renew": "1 2 3 4 5",
		"status": "1 2 4", "backup": "1 2 4", "restore": "1 2 4 5 6", "lock": "1 2 4 6 126 127 128+N",
		"info": "1 2", "watch": "1 2", "members": "1 2", "cluster": "1 2", "spawn": "1 2 5", "kill": "1 2 5", "bucket": "1 2 5", "connect": "1 2 5", "disconnect": "1 2 5",
	} {
		c, _, err := rootCommand().Find([]string{name})
		require.NoError(t, err)
		var help bytes.Buffer
		c.SetOut(&help)
		require.NoError(t, c.Help())
		var got []string
		for _, match := range listedStatus.FindAllStringSubmatch(help.String(), -1) {
			got = append(got, match[1])
		}
		require.Equal(t, want, strings.Join(got, " "), name)
		require.False(t, strings.HasPrefix(help.String(), "The exit status"), "%s has no description", name)
	}
}
