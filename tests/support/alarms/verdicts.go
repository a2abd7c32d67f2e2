package alarms

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// The findings.
const (
	Lost          = "an alarm is lost"
	Early         = "an alarm has fired early"
	Canceled      = "an alarm has fired although it was canceled or replaced"
	tooLittleWork = "the alarms did too little work"
)

// maxShownEvents limits the events of a timer in a finding.
const maxShownEvents = 20

// Lead returns how far the quorum's time may have been ahead of the true time, for a host that
// reads it between two true times.
type Lead func(from, to time.Time) time.Duration

// NoLead is the Lead of a cluster in which only a minority has wrong clocks.
func NoLead(_, _ time.Time) time.Duration { return 0 }

// wrongFirings returns a finding for each firing that was not allowed. An alarm may fire
// repeatedly.
//
// A stale instance may fire an alarm that was replaced after it had become due, because it can be
// paused between the check of its record and the callback.
func (h *history) wrongFirings(lead Lead) (findings []string) {
	for _, f := range h.firings {
		due := f.save.at - lead(time.UnixMilli(f.save.time), time.UnixMilli(f.time)).Milliseconds()
		switch {
		case f.save.at == 0, f.replacedAt < due:
			findings = append(findings, h.describe(Canceled, f.event))
		case f.time < due:
			findings = append(findings, h.describe(fmt.Sprintf("%s, by %d ms", Early, due-f.time), f.event))
		}
	}
	return findings
}

// unfired returns a finding for each alarm that still has to fire.
func (h *history) unfired() (findings []string) {
	for _, id := range slices.Sorted(maps.Keys(h.timers)) {
		if t := h.timers[id]; t.mustFire() {
			findings = append(findings, h.describe(Lost, t.events[len(t.events)-1]))
		}
	}
	return findings
}

// describe adds the events of a timer, up to the last one, to a finding.
func (h *history) describe(finding string, last event) string {
	events := h.timers[last.id].events
	end := slices.Index(events, last) + 1
	return fmt.Sprintf("%s:\n%v", finding, events[max(0, end-maxShownEvents):end])
}

// The kinds of work. The names of all but the last are followed by a runtime.
const (
	wakeUps         = "wake-ups in "
	postponements   = "postponements in "
	cancellations   = "cancellations in "
	restoredFirings = "firings after a restore"
)

// countChange counts a save that has changed an alarm before its time.
func (h *history) countChange(t *timerHistory, e event) {
	switch old := t.possible[0]; {
	case old.end == never, !old.isPending(), old.save.at <= e.time:
	case e.at == 0:
		h.work[cancellations+e.runtime]++
	case e.at > old.save.at:
		h.work[postponements+e.runtime]++
	}
}

func (h *history) countFiring(t *timerHistory, e event) {
	if e.what == woke {
		h.work[wakeUps+e.runtime]++
	}
	if slices.ContainsFunc(t.writes[e.number], func(w *write) bool { return w.isRestore && w.isPending() }) {
		h.work[restoredFirings]++
	}
}

// missingWork returns a finding for each kind of work that the run lacks.
func (h *history) missingWork(withErlang bool) (findings []string) {
	required := []string{wakeUps + inGo, postponements + inGo, cancellations + inGo, restoredFirings}
	if withErlang {
		required = append(required, wakeUps+inErlang, postponements+inErlang, cancellations+inErlang)
	}
	for _, name := range required {
		if h.work[name] == 0 {
			findings = append(findings, tooLittleWork+": no "+name)
		}
	}
	return findings
}
