package main

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlyASignalEndsTheWaitForALongStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		began := time.Now()
		_, err := awaitStart(ctx, func() (*node, error) {
			<-t.Context().Done()
			return nil, nil
		})
		require.ErrorIs(t, err, errStopTimeout)
		require.Equal(t, time.Hour+stopTimeout, time.Since(began))
	})
}
