package remote

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
)

// Nodes of releases 0.1 and 0.2 have no lock requests. With them a Lock puts the key each time it
// becomes free.

// errFree ends the wait for an erasure.
var errFree = errors.New("the key is free")

// putLock puts the key, and returns its rev if this process holds it. Otherwise it returns
// ErrLocked or, unless once is set, waits until the key is free and returns errFree.
func (l *Lock) putLock(ctx context.Context, once bool) (rev paxos.Rev, err error) {
	rev, err = l.putKey(ctx)
	if !errors.Is(err, ErrLocked) || once {
		return rev, err
	}
	err = l.Watch(ctx, etf.List{l.key}, l.untilFree())
	if err == nil {
		err = errFree // the watch has ended, so try again
	}
	return rev, err
}

// putKey puts the key and returns its rev, or ErrLocked if another process holds it.
func (l *Lock) putKey(ctx context.Context) (rev paxos.Rev, err error) {
	ctx, cancel := context.WithTimeout(ctx, l.Timeout)
	defer cancel()
	e, err := l.Put(ctx, l.key, l.value, request.OptRev, request.OptPID(l.pid))
	if err != nil {
		return rev, err
	} else if !SameTerm(e.Value, l.value) {
		return rev, ErrLocked
	}
	tied, err := l.Get(ctx, request.PIDCall(l.key))
	if request.ReasonOf(err) == "not_found" || err == nil && tied.Value != any(l.pid) {
		return rev, ErrLocked // held by an earlier process with the same host name and process ID
	}
	return e.Rev, err
}

// untilFree returns a watch handler that returns errFree when the key has no value. It also does so
// when an indeterminate put of this process has acquired the key, because the process would
// otherwise wait for itself.
func (l *Lock) untilFree() func(event request.Notification) error {
	taken := false
	return func(event request.Notification) error {
		switch {
		case event.Key == nil:
		case event.Name == "chosen" && len(event.Ties) == 0:
			return request.Failed("never_free")
		case event.Name == "chosen" && slices.Contains(event.Tied.PIDs, l.pid):
			return errFree
		case event.Name == "chosen":
			taken = true
		case event.Name == "missed":
			taken = false
		case event.Name == "erased", event.Name == "current" && !taken:
			return errFree
		}
		return nil
	}
}

// awaitRelease waits until the key is no longer tied to this process, so that the next command
// acquires it at once.
func (l *Lock) awaitRelease() {
	ctx, cancel := context.WithTimeout(context.Background(), l.Timeout)
	defer cancel()
	for ctx.Err() == nil {
		if tied, err := l.Get(ctx, request.PIDCall(l.key)); err != nil || tied.Value != any(l.pid) {
			return
		}
		time.Sleep(time.Millisecond)
	}
}
