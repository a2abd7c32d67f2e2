package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/config"
)

func TestRenameRejectsHostsThatDifferOnlyInCase(t *testing.T) {
	names, err := parseNames([]string{"kv@old=kv@NEW", "KV@new", "kv@OLD=kv@other"})
	require.NoError(t, err)
	require.Equal(t, map[string]string{"kv@old": "kv@NEW", "KV@new": "KV@new", "kv@OLD": "kv@other"}, names)
	_, err = parseNames([]string{"kv@a=kv@NEW", "kv@b=kv@new"})
	require.ErrorIs(t, err, config.ErrUsage)
	require.ErrorContains(t, err, "same host")
}
