package planned

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
)

// The clients can saturate a slow machine. The nodes then exceed the product's timeouts, and calls
// fail for a reason that is not an operation. So a client delays its next round while the machine
// is overloaded. No call is excused, and none is delayed once it has begun.

const (
	// MaxRoundDelay bounds the delay of one round, so that every client keeps making calls.
	MaxRoundDelay = 4 * time.Second
	// overloadPoll is the mean time between two checks by a delayed client.
	overloadPoll = 400 * time.Millisecond
)

// IsOverloaded reports whether the directory of a run has OverloadFile.
func IsOverloaded(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, OverloadFile))
	return err == nil
}

// AwaitCapacity waits while the machine is overloaded, for at most limit.
func AwaitCapacity(ctx context.Context, dir string, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for ctx.Err() == nil && IsOverloaded(dir) {
		sleep.Jittered(ctx, overloadPoll)
	}
}
