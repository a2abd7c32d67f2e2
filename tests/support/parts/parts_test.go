package parts

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// runs says whether a test goes on after leave, which may skip it.
func runs(t *testing.T, leave func(testing.TB)) (ran bool) {
	t.Run("", func(t *testing.T) {
		leave(t)
		ran = true
	})
	return ran
}

func TestNeedSkipsUnlessRequired(t *testing.T) {
	for asked, want := range map[string]bool{
		"": false, "elixir": false, "erlang": false, "notelixir,erlang": false, "erlang,elixir": true, "netns,elixir,erlang": true,
		"all": true, "netns,all": true,
	} {
		t.Setenv(requireEnv, asked)
		require.Equal(t, want, runs(t, func(t testing.TB) { Need(t, Elixir, Erlang) }), asked)
	}
}

func TestLongSkipsInQuickMode(t *testing.T) {
	t.Setenv(quickEnv, "")
	require.True(t, runs(t, Long))
	t.Setenv(quickEnv, "1")
	require.False(t, runs(t, Long))
}

func TestRepetitionSkipsOnlyInRaceMode(t *testing.T) {
	for mode, want := range map[string]bool{"": true, "1": true, quickRace: false} {
		t.Setenv(quickEnv, mode)
		require.Equal(t, want, runs(t, Repetition), mode)
	}
	t.Setenv(quickEnv, quickRace)
	require.False(t, runs(t, Long))
}
