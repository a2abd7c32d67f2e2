package dist

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/dist/internal/shake"
)

// ergo's own network stack returns only 18 bits of a reference's first word, so a DOWN would not match its monitor.
func TestMonitorNumbersSurviveErgosDecoder(t *testing.T) {
	w := lonelyWire(t)
	for _, n := range []uint64{1, 1<<18 - 1, 1 << 18, 1<<40 + 1<<20 + 5} {
		ref := w.wireRef(n)
		ref.ID[0] &= 1<<18 - 1
		got, ours := w.monitorNumber(ref)
		require.True(t, ours)
		require.Equal(t, n, got)
	}
}

func TestOnlyOneExpiredMarkedChallengeIsAnsweredWithoutAuthentication(t *testing.T) {
	var m markedChallenges
	start := time.Now()
	admit := func(number uint32, second time.Duration) bool {
		return m.admit(shake.Challenge{Name: shake.Name{Name: "a@h"}, Challenge: number}, start.Add(second*time.Second), 6*time.Second)
	}
	require.False(t, admit(1, 0))
	require.False(t, admit(1, 6), "the issuer may still accept it")
	require.False(t, admit(2, 7), "each challenge has its own time")
	require.True(t, admit(2, 14))
	require.True(t, admit(2, 15))
	require.False(t, admit(3, 16))
	require.False(t, admit(3, 100), "the peer has not authenticated")
	m.onAuthenticated("a@h")
	require.True(t, admit(2, 101), "a reconnect does not wait")
	m.onAuthenticated("a@h")
	require.False(t, admit(3, 102))
	require.True(t, admit(3, 109))
}
