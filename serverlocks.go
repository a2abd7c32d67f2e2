package paxoskv

import (
	"cmp"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/coord"
	"github.com/paxoskv/paxoskv/internal/request"
)

// Lock returns the request for the lock named key, in the same queue as [Store.Lock]. The result
// has the fencing token. The key gets the given value, or the name of the actor's node if that is
// nil. Without a Timeout the request waits indefinitely, so an actor usually sends it with Send.
//
// The actor holds the lock until it unlocks it or exits. It must stop relying on the lock when it
// receives a [MessageLost] with this rev, which may be repeated, or a [MessageDisconnected] from
// the servers' node. After those messages and after ErrIndeterminate the key may still be tied to
// the actor: send Unlock before the next Lock. Only the node of a request can cancel it, so send
// that Unlock there too before you use another.
func (s Servers) Lock(key, value any) Request[Rev] {
	if forms := s.view().formsOf(key); forms != nil {
		return s.lockBoth(forms, s.Lock(forms.list, value), s.Lock(forms.binary, value))
	}
	r := s.lock(request.LockCall, key, value)
	r.unlimited = s.Timeout == 0
	return r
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
// actor's waiting Lock request, which then fails, and releases the lock if the actor holds it.
func (s Servers) Unlock(key any, rev Rev) Request[struct{}] {
	if forms := s.view().formsOf(key); forms != nil {
		unlock := both(s.Unlock(forms.list, Rev{}), s.Unlock(forms.binary, rev))
		if rev == (Rev{}) {
			return s.withdrawing(topic{lockTopic, string(forms.binary)}, unlock)
		}
		return unlock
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
