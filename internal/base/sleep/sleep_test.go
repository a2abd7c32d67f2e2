package sleep

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestForEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		began := time.Now()
		require.True(t, For(ctx, time.Second))
		require.Equal(t, time.Second, time.Since(began))
		require.False(t, For(ctx, time.Hour))
		require.Equal(t, 3*time.Second, time.Since(began))
		require.False(t, For(ctx, 0))
	})
}

func TestJitteredStaysWithinHalfOfItsDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		delays := make(map[time.Duration]bool)
		for range 100 {
			began := time.Now()
			require.True(t, Jittered(t.Context(), time.Second))
			require.InEpsilon(t, time.Second, time.Since(began), 0.5)
			delays[time.Since(began)] = true
		}
		require.Greater(t, len(delays), 50)
	})
}
