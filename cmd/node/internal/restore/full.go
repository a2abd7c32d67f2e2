package restore

import (
	"context"
	"time"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/serve/request"
)

// A member overestimates its latest writes until it measures its disk again, which it does each
// second. So a refusal is final only after maxRefusals attempts during which the other puts have
// added less than minProgressBytes, which is too little to cause it.
const (
	maxRefusals      = 12
	minProgressBytes = 32 << 10
	refusalDelay     = 250 * time.Millisecond
)

func isFull(err error) bool { return request.ReasonOf(err) == "full" }

// putIntoMargin continues a put that has failed with refusal. put sends it with request.OptRestore,
// which a node of release 0.6 rejects; the refusal is then final.
func (r *restorer) putIntoMargin(ctx context.Context, refusal error, put func() (request.Entry, error)) (request.Entry, error) {
	before := r.putBytes.Load()
	for refusals := 1; ; refusals++ {
		switch e, err := remote.RetryUnchanged(ctx, put); {
		case request.Unsupported(err):
			return request.Entry{}, refusal
		case !isFull(err) || refusals == maxRefusals:
			return e, err
		}
		if !sleep.For(ctx, refusalDelay) {
			return request.Entry{}, ctx.Err()
		}
		if bytes := r.putBytes.Load(); bytes-before >= minProgressBytes {
			before, refusals = bytes, 0
		}
	}
}
