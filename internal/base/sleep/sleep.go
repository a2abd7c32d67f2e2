// Package sleep provides delays that a context can cancel.
package sleep

import (
	"context"
	"math/rand/v2"
	"time"
)

// For waits for d or until ctx is done, and reports whether ctx is still live.
func For(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// Jittered is For with a random time between 0.5 and 1.5 times d, so that clients that failed
// together do not retry together. d must be positive.
func Jittered(ctx context.Context, d time.Duration) bool { return For(ctx, d/2+rand.N(d)) }
