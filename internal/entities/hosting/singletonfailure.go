package hosting

import (
	"context"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/lifecycle"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

// Each failure of a singleton leaves a key, which the members count for the doctor. The key
// expires, and is tied to the keeper, so nothing has to delete it after a recovery or a removal.

const (
	// minFailureTTL covers status.PersistentFailures of the longest backoff, and maxFailureTTL
	// bounds the time for which a failure counts.
	minFailureTTL, maxFailureTTL = 25 * time.Second, 15 * time.Minute
	// failureTimeout limits the put of a failure.
	failureTimeout = 5 * time.Second
	// slowStart is the time from which a start that has not returned counts as failing.
	slowStart      = time.Minute
	slowStartCause = "the start has not returned within 1 min"
)

// recordFailure puts the key of a failure in the background. ran is the duration of the attempt.
// The key outlasts several such attempts, so that a singleton that always fails late is reported
// too.
func (h *Host) recordFailure(isCrash bool, cause string, ran time.Duration) {
	b := h.store.Bucket(bucket.DefaultBucket)
	if b == nil {
		return
	}
	failure := entitykey.SingletonFailure{Name: h.kind.(etf.Tuple)[1], At: h.now().UnixMilli(), IsCrash: isCrash}
	q := bucket.Query{Key: failure.Key(), Value: []byte(entitykey.ErrorText(cause))}
	q.Tie(bucket.TieToPID(h.self))
	q.Expire(bucket.After(min(minFailureTTL+status.PersistentFailures*ran, maxFailureTTL)))
	go func() {
		ctx, cancel := context.WithTimeout(h.active, failureTimeout)
		defer cancel()
		_, _ = bucket.Propose(ctx, b, q) // the log has the failure, and the next one tries again
	}()
}

// recordSlowStart records failures while the start of an instance lasts longer than slowStart. The
// instance keeps the lock meanwhile, so the singleton runs nowhere.
func (e *hostedEntity) recordSlowStart() {
	m := e.mandate
	for delay := slowStart; sleep.For(m.running, delay) && e.isStarting(); delay = lifecycle.MaxDelay {
		m.host.recordFailure(false, slowStartCause, 0)
	}
}

// isStarting takes the mutex.
func (e *hostedEntity) isStarting() bool {
	e.mandate.host.mu.Lock()
	defer e.mandate.host.unlock()
	return e.machine.State() == lifecycle.Starting
}
