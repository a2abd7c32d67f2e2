package web

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/coord"
)

const (
	// maxWait and the default timeout together stay below the 60 s after which nginx and most load
	// balancers end a request.
	maxWait = 50 * time.Second
	// maxWaiters is the budget for the requests that wait for locks. With the watches, they leave a
	// quarter of the connections for the renewals and unlocks that they wait for.
	maxWaiters = 512
	// maxLockValueBytes keeps the values of waiters out of the budgets, which the requests that
	// they wait for may need.
	maxLockValueBytes = 4 << 10
)

// grant is the response to a lock request.
type grant struct {
	Token uint64 `json:"token"`
}

func serveLock(w http.ResponseWriter, r *http.Request, p *params) error {
	arrived := time.Now()
	text := p.textKey()
	lock, wait, timeout := p.sessionLock(text), p.wait(), p.timeout()
	if p.err != nil {
		return p.err
	}
	value, _, err := p.account.readBody(w, p.request, maxLockValueBytes)
	if err != nil {
		return err
	}
	if wait > 0 {
		if err := p.account.count(p.waiters); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(r.Context(), wait+timeout)
	defer cancel()
	finding, cancelFinding := context.WithTimeout(ctx, timeout)
	defer cancelFinding()
	request, err := lock.Request(finding, arrived, wait)
	if err != nil {
		return p.rejectForeignSession(err)
	}
	since, err := request.Acquire(ctx, value)
	if err == nil {
		writeJSON(w, http.StatusOK, grant{since.Counter})
	}
	return withoutLockValue(err, text)
}

// sessionLock returns the lock and the session that a request names.
func (p *params) sessionLock(key string) coord.SessionLock {
	lock := coord.SessionLock{Bucket: p.bucketWith(key), Session: p.required("session"), Owner: p.owner(), Key: []byte(key)}
	p.rejectConditions()
	return lock
}

// withoutLockValue replaces the errors for a key that is taken, which have its value in Erlang
// syntax and of any size.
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

// fencingToken returns the acquisition that an unlock names, or 0.
func (p *params) fencingToken() uint64 {
	if !p.Has("token") {
		return 0
	}
	token, err := strconv.ParseUint(p.Get("token"), 10, 64)
	if err != nil || token == 0 {
		p.check("token", errors.New("expected the fencing token from the response to the lock request"))
	}
	return token
}

func serveUnlock(w http.ResponseWriter, r *http.Request, p *params) error {
	text := p.textKey()
	lock, token, timeout := p.sessionLock(text), p.fencingToken(), p.timeout()
	if p.err != nil {
		return p.err
	}
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	err := lock.Unlock(ctx, token)
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	if errors.Is(err, coord.ErrTokenRequired) {
		return fmt.Errorf("%w, so %.300q stays locked; add token=TOKEN with the token from the response to the lock request",
			err, text)
	}
	return withTextKey(p.rejectForeignSession(err), text)
}
