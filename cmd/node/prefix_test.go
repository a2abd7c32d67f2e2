package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
)

func parsePrefixFlag(t *testing.T, text string) (remote.Prefix, error) {
	var flag prefixFlag
	flag.addTo(new(cobra.Command))
	require.NoError(t, flag.command.Flags().Set("prefix", text))
	return flag.parse(new(session))
}

var shellQuoted = regexp.MustCompile(` '([<"][^']*)'`)

func TestAdvisedPrefixesSelectTextKeysAndStrings(t *testing.T) {
	for _, text := range []string{"app/", "app", "app.", "2024", "007", "50%", "Zoë/", "my app/", strings.Repeat("long/", 12)} {
		_, err := parsePrefixFlag(t, text)
		require.Error(t, err, text)
		advised := shellQuoted.FindAllStringSubmatch(err.Error(), -1)
		require.Len(t, advised, 2, err)
		binary, err := parsePrefixFlag(t, advised[0][1])
		require.NoError(t, err)
		require.True(t, binary.Selects([]byte(text+"key")), advised[0][1])
		str, err := parsePrefixFlag(t, advised[1][1])
		require.NoError(t, err)
		require.True(t, str.Selects(text+"key"), advised[1][1])
	}
}
