package paxoskv

import (
	"context"
	"errors"
	"time"

	"github.com/paxoskv/paxoskv/term"
)

// This file has the watches of keys with two forms, first of a Store and then of Servers: see
// keyforms.go. Like all subscriptions, they need no quorum.

// watchBoth is Watch for a key with two forms.
func (s *Store) watchBoth(ctx context.Context, forms *keyForms) (<-chan Event, error) {
	ctx, cancel := context.WithCancel(ctx)
	w := new(combinedWatch)
	var err error
	w.binary.events, err = s.Watch(ctx, forms.binary)
	if err == nil {
		w.list.events, err = s.Watch(ctx, forms.list)
	}
	if err != nil {
		cancel()
		return nil, err
	}
	events, stopped := make(chan Event), s.scoped(ctx).Done()
	go func() {
		defer close(events)
		defer cancel()
		for batch, isOpen := w.next(); isOpen; batch, isOpen = w.next() {
			for _, e := range batch {
				select {
				case events <- e:
				case <-stopped:
					return
				case <-ctx.Done():
					return
				}
				if e.Kind == Damaged {
					return
				}
			}
		}
	}()
	return events, nil
}

// formWatch is the watch of one form.
type formWatch struct {
	events <-chan Event
	// entry is the event of the form's entry, or nil. Unless isKnown is set, one may be on its way.
	entry              *Event
	isKnown, isCurrent bool
}

func (f *formWatch) record(e Event) {
	switch {
	case e.Kind == Chosen:
		f.entry, f.isKnown = &e, true
	case e.Kind == Erased:
		f.entry, f.isKnown = nil, true
	case e.Kind == Current:
		f.isKnown, f.isCurrent = true, true
	case e.Kind == Behind:
		f.isCurrent = false
	case discardsAll(e):
		*f = formWatch{events: f.events}
	}
}

func discardsAll(e Event) bool { return e.Kind == Missed && e.Key == nil }

// combinedWatch reports the binary form, and the list form while the binary form has no entry.
type combinedWatch struct {
	binary, list formWatch
	// reported is the entry that the receiver has, or nil.
	reported *Event
	// isBehind and isCurrent are set if the receiver's last such event was Behind or Current.
	isBehind, isCurrent bool
}

// isComplete reports whether the key's state is current. A permanent entry of the binary form hides
// the list form permanently, so its watch needs no quorum.
func (w *combinedWatch) isComplete() bool {
	isHidden := w.binary.entry != nil && w.binary.entry.isPermanent()
	return w.binary.isCurrent && (isHidden || w.list.isCurrent)
}

// next waits for an event of either form, and returns the events to report for it.
func (w *combinedWatch) next() (_ []Event, isOpen bool) {
	select {
	case e, isOpen := <-w.binary.events:
		return w.combine(&w.binary, e), isOpen
	case e, isOpen := <-w.list.events:
		return w.combine(&w.list, e), isOpen
	}
}

func (w *combinedWatch) combine(from *formWatch, e Event) (out []Event) {
	if e.Kind == Damaged {
		return []Event{e}
	}
	isVisible := w.reported == from.entry && (from.entry != nil || from == &w.binary)
	from.record(e)
	switch {
	case discardsAll(e):
		out, w.reported, w.isCurrent = append(out, e), nil, false
	case e.Kind == Erased && isVisible:
		out, w.reported = append(out, e), nil
	case e.Kind == Missed && isVisible:
		out = append(out, e)
	}
	if !w.isComplete() && (w.isCurrent || e.Kind == Behind && !w.isBehind) {
		out, w.isBehind, w.isCurrent = append(out, Event{Kind: Behind}), true, false
	}
	entry := w.binary.entry
	if entry == nil && w.binary.isKnown {
		entry = w.list.entry
	}
	if entry != nil && entry != w.reported {
		out, w.reported = append(out, *entry), entry
	}
	if w.isComplete() && !w.isCurrent {
		out, w.isBehind, w.isCurrent = append(out, Event{Kind: Current}), false, true
	}
	return out
}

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
