package paxoskv

import (
	"context"
	"errors"
	"time"

	"github.com/paxoskv/paxoskv/term"
)

// This file has the subscriptions of Servers to keys with two forms: see textcompat.go. Like all
// subscriptions, they need no quorum.

// maxProbeTime is how long a watch waits for a read before it subscribes without the result.
const maxProbeTime = time.Second

// A listProbe reports whether the list form of a key or prefix is in use.
type listProbe func(Servers, *exchange, *keyForms) (bool, error)

func (s Servers) usesListKey(x *exchange, key *keyForms) (bool, error) {
	at, err := s.locator(x).locate(key)
	return at.isList, err
}

func (s Servers) usesListPrefix(x *exchange, prefix *keyForms) (bool, error) {
	entries, err := s.Range(prefix.list, Limit(1)).within(x)
	return len(entries) > 0, err
}

// knowsOnlyListKey reports whether the servers' node has learned an entry of the list form, and
// none of the binary form. It needs no quorum.
func (s Servers) knowsOnlyListKey(x *exchange, key *keyForms) bool {
	knows := func(form term.Raw) bool { return s.Get(form, Stale(), FailFast()).errorWithin(x) == nil }
	return knows(key.list) && !knows(key.binary)
}

// checkOf returns the topic of the postponed check of a watch.
func checkOf(watch topic) topic {
	if watch.kind == prefixTopic {
		return topic{prefixCheckTopic, watch.key}
	}
	return topic{keyCheckTopic, watch.key}
}

// limitedTo returns servers whose requests take at most d.
func (s Servers) limitedTo(d time.Duration) Servers {
	s.Timeout = min(s.timeout(), max(d, time.Millisecond))
	return s
}

// subscribing is withdrawable for a subscription. One that is withdrawn succeeds, as if the server
// had started and canceled it.
func (s Servers) subscribing(about topic, run func(*exchange) error) Request[struct{}] {
	return withdrawable(s, about, func(x *exchange) (struct{}, error) {
		if err := run(x); !errors.Is(err, errWithdrawn) {
			return struct{}{}, err
		}
		return struct{}{}, nil
	})
}

// watchForms returns a request that sends what build returns for the forms of key. Each form has
// its own Current and Missed, so the list form is omitted until probe finds it in use.
func (s Servers) watchForms(kind topicKind, key any, probe listProbe, build func(key any) Request[struct{}]) Request[struct{}] {
	forms := s.view().formsOf(key)
	if forms == nil {
		return build(key)
	}
	about, quick := topic{kind, string(forms.binary)}, s.limitedTo(maxProbeTime)
	addList := func(s Servers, x *exchange) error {
		hasList, err := probe(s, x, forms)
		if err != nil || !hasList {
			return err
		}
		return build(forms.list).errorWithin(x)
	}
	watch := s.subscribing(about, func(x *exchange) error {
		later := &exchange{actor: x.actor, intent: s.intend(x.actor, checkOf(about))}
		info, _ := quick.Cluster().within(x)
		isComplete := info.Quorum && addList(quick, x) == nil
		if !isComplete && kind == keyTopic && quick.knowsOnlyListKey(x, forms) {
			isComplete = build(forms.list).errorWithin(x) == nil
		}
		err := build(forms.binary).errorWithin(x)
		if err != nil || isComplete {
			later.intent.cancel(nil)
			return err
		}
		go func() {
			defer later.intent.cancel(nil)
			for later.intent.ctx.Err() == nil && isTransient(addList(s, later)) {
				sleepBeforeRetry(later.intent.ctx)
			}
		}()
		return nil
	})
	return s.withdrawing(checkOf(about), watch) // a second watch replaces the first
}

// isTransient reports whether a read may succeed when it is repeated.
func isTransient(err error) bool {
	return errors.Is(err, ErrNoQuorum) || errors.Is(err, ErrBusy) || errors.Is(err, context.DeadlineExceeded)
}

// unwatchForms returns a request that sends what build returns for each form of key.
func (s Servers) unwatchForms(kind topicKind, key any, build func(key any) Request[struct{}]) Request[struct{}] {
	forms := s.view().formsOf(key)
	if forms == nil {
		return build(key)
	}
	about := topic{kind, string(forms.binary)}
	return s.withdrawing(about, s.withdrawing(checkOf(about), both(build(forms.list), build(forms.binary))))
}

// watchLossOfForm is WatchLoss for an entry whose key has two forms.
func (s Servers) watchLossOfForm(e Entry, forms *keyForms) Request[struct{}] {
	return s.subscribing(topic{keyTopic, string(forms.binary)}, func(x *exchange) error {
		e := e
		e.Key = s.decodeForm(s.formOfEntry(x, e, forms))
		return s.WatchLoss(e).errorWithin(x)
	})
}

// formOfEntry returns the form that has e, before the deadline of e. It needs no quorum if the
// servers' node has learned e in the binary form. That form is also the result if a read fails: at
// worst, the holder is then notified too early.
func (s Servers) formOfEntry(x *exchange, e Entry, forms *keyForms) term.Raw {
	const reads = 3
	if !e.Ties.Until.IsZero() {
		s = s.limitedTo(time.Until(e.Ties.Until) / reads)
	}
	learned, err := s.Get(forms.binary, Stale(), FailFast()).within(x)
	if err == nil && learned.tenure() == e.tenure() || err != nil && !isAbsent(err) {
		return forms.binary
	}
	if at, err := s.locator(x, FailFast()).locate(forms); err == nil {
		return at.form
	}
	return forms.binary
}
