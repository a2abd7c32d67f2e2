package paxoskv

import "context"

// watchBoth is Watch for a key with two forms: see textcompat.go.
func (s *Store) watchBoth(ctx context.Context, forms *keyForms) (<-chan Event, error) {
	ctx, cancel := context.WithCancel(ctx)
	w := new(mergedWatch)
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

// mergedWatch reports the binary form, and the list form while the binary form has no entry.
type mergedWatch struct {
	binary, list formWatch
	// reported is the entry that the receiver has, or nil.
	reported *Event
	// isBehind and isCurrent are set if the receiver's last such event was Behind or Current.
	isBehind, isCurrent bool
}

// isComplete reports whether the key's state is current. A permanent entry of the binary form hides
// the list form permanently, so its watch needs no quorum.
func (w *mergedWatch) isComplete() bool {
	isHidden := w.binary.entry != nil && w.binary.entry.isPermanent()
	return w.binary.isCurrent && (isHidden || w.list.isCurrent)
}

// next waits for an event of either form, and returns the events to report for it.
func (w *mergedWatch) next() (_ []Event, isOpen bool) {
	select {
	case e, isOpen := <-w.binary.events:
		return w.merge(&w.binary, e), isOpen
	case e, isOpen := <-w.list.events:
		return w.merge(&w.list, e), isOpen
	}
}

func (w *mergedWatch) merge(from *formWatch, e Event) (out []Event) {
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
