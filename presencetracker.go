package paxoskv

import (
	"bytes"
	"slices"

	"github.com/paxoskv/paxoskv/term"
)

// presenceTracker converts the events of a watch to those of a presence watch. The Erlang client's
// paxos_kv_presence_tracker has the same rules, and both are tested with the same scenarios.
type presenceTracker struct {
	view *view
	// present has the keys that have arrived, by their canonical encodings.
	present map[string]*presentKey
	// listing counts the times that the watch has begun to send all entries again. isListing is set
	// until it has finished.
	listing   uint64
	isListing bool
	// status is the last Current, Behind or Damaged that was reported, or zero. damaged is the key
	// of the last Damaged.
	status  EventKind
	damaged string
}

// presentKey is the latest entry of a key, and the last listing that has confirmed it.
type presentKey struct {
	entry   Entry
	listing uint64
}

func newPresenceTracker(v *view) *presenceTracker {
	return &presenceTracker{view: v, present: make(map[string]*presentKey)}
}

// apply returns the events to report for an event of the watch. The end of a watch counts as Missed
// without a key. Missed with a key needs no action, because the state of that key follows.
func (t *presenceTracker) apply(e Event) []Event {
	switch {
	case e.Kind == Chosen:
		return t.onChosen(e.Entry)
	case e.Kind == Erased:
		return t.depart(nil, t.idOf(e.Key))
	case discardsAll(e):
		t.listing++
		t.isListing = true
		return t.fallBehind()
	case e.Kind == Behind:
		return t.fallBehind()
	case e.Kind == Current:
		return t.onCurrent()
	case e.Kind == Damaged:
		return t.onDamaged(e)
	}
	return nil
}

func (t *presenceTracker) idOf(key any) string {
	canonical, _ := term.Key(t.view.toTerm(key)) // it was decoded from a key
	return string(canonical)
}

func (t *presenceTracker) onChosen(e Entry) []Event {
	id := t.idOf(e.Key)
	old := t.present[id]
	t.present[id] = &presentKey{e, t.listing}
	switch {
	case old == nil:
		return []Event{{Kind: Arrived, Entry: e}}
	case !isSameTenure(old.entry, e):
		return []Event{{Kind: Departed, Entry: old.entry}, {Kind: Arrived, Entry: e}}
	case !bytes.Equal(old.entry.Raw, e.Raw):
		return []Event{{Kind: Updated, Entry: e}}
	}
	return nil
}

// isSameTenure compares revs for equality, because they restart in a cluster that has lost its
// state. For that reason it also compares the processes.
func isSameTenure(a, b Entry) bool {
	return a.Since == b.Since && slices.Equal(a.Ties.PIDs, b.Ties.PIDs)
}

// depart removes a key, and appends its departure to out if it was present.
func (t *presenceTracker) depart(out []Event, id string) []Event {
	if k := t.present[id]; k != nil {
		delete(t.present, id)
		out = append(out, Event{Kind: Departed, Entry: k.entry})
	}
	return out
}

func (t *presenceTracker) fallBehind() []Event {
	if t.status != Current {
		return nil
	}
	t.status = Behind
	return []Event{{Kind: Behind}}
}

func (t *presenceTracker) onCurrent() []Event {
	out := t.finishListing()
	if t.status != Current {
		out = append(out, Event{Kind: Current})
	}
	t.status = Current
	return out
}

// onDamaged also finishes a listing, because Damaged follows the entries of all other keys. Each
// new watch repeats the event while the value is lost, so it is reported only once.
func (t *presenceTracker) onDamaged(e Event) []Event {
	id := t.idOf(e.Key)
	out := t.depart(t.finishListing(), id)
	if t.status != Damaged || t.damaged != id {
		out = append(out, e)
	}
	t.status, t.damaged = Damaged, id
	return out
}

// finishListing returns the departures of the keys that a running listing has not confirmed.
func (t *presenceTracker) finishListing() (out []Event) {
	if !t.isListing {
		return nil
	}
	t.isListing = false
	for id, k := range t.present {
		if k.listing != t.listing {
			out = t.depart(out, id)
		}
	}
	return out
}
