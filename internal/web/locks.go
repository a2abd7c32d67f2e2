package web

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/paxoskv/paxoskv/internal/coord"
	"github.com/paxoskv/paxoskv/internal/status"
)

const (
	// maxWait and the default timeout together stay below the 60 s after which nginx and most load balancers end a request.
	maxWait = 50 * time.Second
	// maxWaiters is the number of requests of a handler that may wait for locks. With the watches, they leave a quarter of the
	// connections for the renewals and unlocks that they wait for.
	maxWaiters = 512
	// maxLockValueBytes keeps the values of waiters out of the budgets, which the requests that they wait for may need.
	maxLockValueBytes = 4 << 10
)

var errTooManyWaiters = fmt.Errorf("%w: %d requests already wait for locks on this node; retry later, or use another node", status.ErrBusy, maxWaiters)

// grant is the response to a lock request.
type grant struct {
	Token uint64 `json:"token"`
}

func serveLock(w http.ResponseWriter, _ *http.Request, p *params) error {
	text := p.textKey()
	b, id, wait := p.bucketWith(text), p.required("session"), p.wait()
	if p.err != nil {
		return p.err
	}
	value, _, err := p.account.readBody(w, p.request, maxLockValueBytes)
	if err != nil {
		return err
	}
	if wait > 0 {
		if !p.waiters.enter(maxWaiters) {
			return errTooManyWaiters
		}
		defer p.waiters.leave()
	}
	return p.inSession(b, id, wait, func(ctx context.Context, s *coord.Session) error {
		since, err := s.Lock(ctx, []byte(text), value, wait)
		if err == nil {
			writeJSON(w, http.StatusOK, grant{since.Counter})
		}
		return withoutLockValue(err, text)
	})
}

// withoutLockValue replaces the errors for a key that is taken, which have its value in Erlang syntax and of any size.
func withoutLockValue(err error, key string) error {
	if _, isHeld := err.(*coord.LockedError); isHeld {
		return fmt.Errorf("%w: cannot lock %.300q; repeat the request, with wait to join the queue", status.ErrLocked, key)
	}
	if errors.Is(err, status.ErrNeverFree) && !errors.Is(err, status.ErrIndeterminate) {
		return fmt.Errorf("%w: cannot lock %.300q: it has a value that no session or deadline will erase; delete the key, or lock another",
			status.ErrNeverFree, key)
	}
	return err
}

// wait returns how long a lock request may be queued.
func (p *params) wait() time.Duration {
	if d, err := time.ParseDuration(p.Get("wait")); !p.Has("wait") || err == nil && d == 0 {
		return 0
	}
	d := p.duration("wait")
	if d > maxWait {
		p.check("wait", fmt.Errorf("the maximum is %v; repeat the request to wait longer", maxWait))
	}
	return d
}

func serveUnlock(w http.ResponseWriter, r *http.Request, p *params) error {
	text := p.textKey()
	b, id := p.bucketWith(text), p.required("session")
	p.rejectConditions()
	if p.err != nil {
		return p.err
	}
	ctx, cancel := context.WithTimeout(r.Context(), p.timeout())
	defer cancel()
	err := coord.UnlockInSession(ctx, b, id, p.owner(), []byte(text))
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return withTextKey(p.rejectForeignSession(err), text)
}
