package paxoskv

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/term"
)

// Lock returns the request for the lock named key, in the same queue as [Store.Lock]. The result
// has the fencing token. The key gets the given value, or the name of the actor's node if that is
// nil. Without a Timeout the request waits indefinitely, so an actor usually sends it with Send.
//
// The actor holds the lock until it unlocks it or exits. It must stop relying on the lock when it
// receives a [MessageLost] with this rev, which may be repeated, or a [MessageDisconnected] from
// the servers' node. After those messages and after ErrIndeterminate the key may still be tied to
// the actor: send [Servers.Relock], or Unlock before the next Lock. Only the node of a request can
// cancel it, so send Unlock there before you use another.
func (s Servers) Lock(key, value any) Request[Rev] {
	if forms := s.view().formsOf(key); forms != nil {
		return s.lockBoth(forms, s.Lock(forms.list, value), s.Lock(forms.binary, value))
	}
	r := s.lock(request.LockCall, key, value)
	r.unlimited = s.Timeout == 0
	return r
}

// Relock is Lock for an actor that may have lost the lock. If the key is still tied to the actor,
// the lock continues with its fencing token and its value. Relock also waits while the bucket
// restarts, the servers' node is disconnected or overloaded, or too few members can reach the
// actor. A second Relock of a key waits for the first, so the actor can send one for each notice of
// a loss.
func (s Servers) Relock(key, value any) Request[Rev] {
	about := s.lockTopicOf(key)
	return Request[Rev]{steps: func(x *exchange) func() (Rev, error) {
		earlier := s.intentsOf(x.actor, about)
		return withdrawable(s, about, func(x *exchange) (Rev, error) {
			return s.relock(x, earlier, key, value)
		}).begin(x)
	}}
}

// relock waits for the earlier requests, which the server would otherwise cancel. It then repeats
// resumeLock until that succeeds, fails definitely or has used the Timeout.
func (s Servers) relock(x *exchange, earlier []*intent, key, value any) (Rev, error) {
	ctx := x.intent.ctx
	if s.Timeout != 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, s.Timeout)
		defer cancel()
	}
	for _, i := range earlier {
		select {
		case <-i.ctx.Done():
		case <-ctx.Done():
			return Rev{}, context.Cause(ctx)
		}
	}
	for isUncertain := false; ; {
		if deadline, isLimited := ctx.Deadline(); isLimited && s.Timeout != 0 {
			s = s.limitedTo(time.Until(deadline))
		}
		rev, err := s.resumeLock(x, key, value)
		isUncertain = isUncertain || errors.Is(err, ErrIndeterminate)
		if mayRelock(err) && sleep.Jittered(ctx, relockDelay) {
			continue
		}
		if err != nil && isUncertain {
			err = status.Indeterminate(err)
		}
		return rev, err
	}
}

// relockDelay is the mean delay between two attempts of Relock. Many actors may be waiting.
const relockDelay = 500 * time.Millisecond

// mayRelock reports whether Relock repeats an attempt that has failed with err. The only tie is the
// running actor, so ErrInvalidValue means that too few members can reach its node.
func mayRelock(err error) bool {
	return !errors.Is(err, errWithdrawn) &&
		(isTransient(err) || errors.Is(err, ErrIndeterminate) || errors.Is(err, ErrClosed) ||
			errors.Is(err, ErrUnknownBucket) || errors.Is(err, ErrInvalidValue))
}

// resumeLock runs a lock that accepts an entry that is tied to the actor.
func (s Servers) resumeLock(x *exchange, key, value any) (Rev, error) {
	resume := func(key any) Request[Rev] {
		r := s.lock(func(key any) request.Call { return request.LockCall(key).With(request.OptResume) }, key, value)
		r.unlimited = s.Timeout == 0
		return r
	}
	if forms := s.view().formsOf(key); forms != nil {
		return s.lockForms(x, forms, resume(forms.list), resume(forms.binary))
	}
	return resume(key).within(x)
}

func (s Servers) lockTopicOf(key any) topic {
	canonical, _ := term.Key(s.view().toTerm(key)) // the request reports an invalid key
	return topic{lockTopic, string(canonical)}
}

// TryLock is like Lock, but fails with ErrLocked instead of waiting for another holder.
func (s Servers) TryLock(key, value any) Request[Rev] {
	if forms := s.view().formsOf(key); forms != nil {
		return s.lockBoth(forms, s.TryLock(forms.list, value), s.TryLock(forms.binary, value))
	}
	return s.lock(request.TryLockCall, key, value)
}

func (s Servers) lock(newCall func(key any) request.Call, key, value any) Request[Rev] {
	k, keyErr := s.encode("key", key)
	v, valueErr := s.encode("value", value)
	c := s.forActor(func(actor etf.Pid) request.Call {
		lock := newCall(k).With(request.OptPID(actor))
		switch {
		case value != nil:
			return lock.With(request.OptValue(v))
		case s.text:
			return lock.With(request.OptValue([]byte(actor.Node)))
		}
		return lock
	}, cmp.Or(keyErr, valueErr))
	c.subscribes = true
	return converted(c, request.RevOf, revOf)
}

// Unlock returns the request that releases the lock with this rev. With a zero rev it cancels the
// actor's waiting Lock or Relock, which then fails, and releases the lock if the actor holds it.
func (s Servers) Unlock(key any, rev Rev) Request[struct{}] {
	if rev == (Rev{}) {
		return s.withdrawing(s.lockTopicOf(key), s.unlock(key, rev))
	}
	return s.unlock(key, rev)
}

func (s Servers) unlock(key any, rev Rev) Request[struct{}] {
	if forms := s.view().formsOf(key); forms != nil {
		return both(s.unlock(forms.list, Rev{}), s.unlock(forms.binary, rev))
	}
	k, err := s.encode("key", key)
	which := rev.term()
	if rev == (Rev{}) {
		which = request.AnyRev
	}
	unlock := request.UnlockCall(k, which)
	return acknowledged(s.forActor(func(actor etf.Pid) request.Call { return unlock.With(request.OptPID(actor)) }, err))
}

// Register returns the request that registers a process under a cluster-wide name, or fails with
// ErrNameTaken. The servers' node keeps the name registered until the process exits, the name is
// unregistered or the bucket stops there. If another process may have had the name during a
// partition, pid receives a [MessageNameConflict]: see [Store.Register].
func (s Servers) Register(name any, pid etf.Pid) Request[Rev] {
	n, err := s.encode("name", name)
	return s.ifNameFree(name, converted(s.fixed(request.RegisterCall(n, pid), err), request.RevOf, revOf))
}

// Unregister returns the request that frees a name. The named process keeps running.
func (s Servers) Unregister(name any) Request[struct{}] {
	return s.onBothForms(name, func(name any) Request[struct{}] {
		n, err := s.encode("name", name)
		return acknowledged(s.fixed(request.UnregisterCall(n), err))
	})
}

// Whereis returns the request for the process that is registered under a name. It fails with
// ErrNotFound if there is none.
func (s Servers) Whereis(name any) Request[etf.Pid] {
	return onStoredKey(s, coord.NameKey(name), func(key any) Request[etf.Pid] {
		return Request[etf.Pid]{call: s.Get(key).call, read: request.RegisteredOf}
	})
}
