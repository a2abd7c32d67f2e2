package alarms

import (
	"math"
	"slices"
)

// never is later than all times and positions.
const never = math.MaxInt64

// history derives from a journal which alarms each timer may have. verdicts.go evaluates it.
type history struct {
	timers  map[string]*timerHistory
	firings []firing
	// work counts what the run has exercised.
	work map[string]int
}

type timerHistory struct {
	events []event
	// writes has each save, followed by its restores, by number.
	writes map[int][]*write
	// possible are the writes of which any may be the last one.
	possible []*write
	// inBackup are the writes of which the backup in progress may have any, and backup has copies
	// of them from its end.
	inBackup []*write
	backup   []write
}

// write is a save, or the restore of a save.
type write struct {
	// save is the event saving.
	save      event
	isRestore bool
	// begin and end are positions in the timer's events. end is never while the outcome is unknown.
	begin, end int64
	// replacedAt is the time from which the record certainly has a later write, or never.
	replacedAt int64
	// hasFired is inherited by a restore if the backup may have been taken after the alarm's end.
	hasFired bool
}

// firing is a call of the callback, with what was known then.
type firing struct {
	event
	// save is zero if the instance had no state.
	save       event
	replacedAt int64
}

func newHistory() *history {
	return &history{timers: make(map[string]*timerHistory), work: make(map[string]int)}
}

func (h *history) timer(id string) *timerHistory {
	if h.timers[id] == nil {
		h.timers[id] = &timerHistory{writes: make(map[int][]*write)}
	}
	return h.timers[id]
}

func (h *history) add(e event) {
	t := h.timer(e.id)
	t.events = append(t.events, e)
	switch e.what {
	case saving:
		t.begin(write{save: e})
	case saved:
		h.countChange(t, e)
		t.complete(t.writes[e.number][0], e.time)
	case fired, woke:
		h.countFiring(t, e)
		h.firings = append(h.firings, t.fire(e))
	case backingUp:
		t.inBackup = slices.Clone(t.possible)
	case backedUp:
		t.backup = nil
		for _, w := range t.inBackup {
			t.backup = append(t.backup, write{save: w.save, isRestore: true, hasFired: w.hasFired})
		}
	case restoring:
		for _, w := range t.backup {
			t.begin(w)
		}
	case restored:
		for _, w := range slices.Clone(t.possible) {
			if w.isRestore && w.end == never {
				t.complete(w, e.time)
			}
		}
	}
}

func (t *timerHistory) begin(w write) {
	w.begin, w.end, w.replacedAt = int64(len(t.events)), never, never
	t.writes[w.save.number] = append(t.writes[w.save.number], &w)
	t.possible = append(t.possible, &w)
	t.inBackup = append(t.inBackup, &w)
}

// complete records that a write has taken effect by a time.
func (t *timerHistory) complete(w *write, time int64) {
	w.end = int64(len(t.events))
	for _, other := range t.possible {
		if other.precedes(w) {
			other.replacedAt = time
		}
	}
	t.possible = slices.DeleteFunc(t.possible, func(other *write) bool { return other.precedes(w) })
}

// precedes reports whether w cannot take effect after a completed write. A save swaps the rev that
// its instance had at its begin, so even an indeterminate one precedes each save that begins later.
func (w *write) precedes(completed *write) bool {
	if w.isRestore || completed.isRestore {
		return w.end < completed.begin
	}
	return w.begin < completed.begin
}

func (t *timerHistory) fire(e event) firing {
	f := firing{event: e}
	for _, w := range t.writes[e.number] {
		w.hasFired = true
		f.save, f.replacedAt = w.save, max(f.replacedAt, w.replacedAt)
	}
	return f
}

func (w *write) isPending() bool { return w.save.at != 0 && !w.hasFired }

// mustFire reports whether the timer has an alarm, whichever write was the last one.
func (t *timerHistory) mustFire() bool {
	return slices.ContainsFunc(t.possible, func(w *write) bool { return w.end != never }) &&
		!slices.ContainsFunc(t.possible, func(w *write) bool { return !w.isPending() })
}

func (h *history) anyMustFire(ids []string) bool {
	return slices.ContainsFunc(ids, func(id string) bool { return h.timer(id).mustFire() })
}

func (t *timerHistory) hasSaved(number int) bool {
	return len(t.writes[number]) > 0 && t.writes[number][0].end != never
}
