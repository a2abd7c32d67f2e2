package layout_test

import (
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestApplicationsHaveVersionOfNewestRelease(t *testing.T) {
	text := func(file string) string {
		content, err := os.ReadFile(file)
		require.NoError(t, err)
		return string(content)
	}
	newest := regexp.MustCompile(`(?m)^## (\d+\.\d+)$`).FindStringSubmatch(text("CHANGELOG.md"))
	require.NotEmpty(t, newest)
	version := regexp.QuoteMeta(newest[1] + `.0"`)
	require.Regexp(t, `Version: +"`+version, text("actors/tree.go"))
	require.Regexp(t, `vsn, "`+version, text("clients/erlang/paxos_kv/src/paxos_kv.app.src"))
	require.Regexp(t, `version: "`+version, text("clients/elixir/mix.exs"))
	require.Regexp(t, `:paxos_kv, "~> `+version, text("clients/elixir/mix.exs"))
}
