package planned

import (
	"fmt"
	"strings"
)

// hotHistory is that of a counter of package batching. Each of its counts must be the result of
// exactly one increment, and no reply may precede one that had returned before its call.
type hotHistory struct {
	// highest is the highest count in a reply, and host the node that has sent it.
	highest int
	host    string
	// pending has the value of highest at the start of each call that has not returned.
	pending map[string]int
	// Each count up to explained has its increment. added has the acknowledged ones above it.
	explained int
	added     map[int]bool
	// indeterminate is the number of increments that may each explain one more count.
	indeterminate int
}

func (h *history) hotEntity(id string) *hotHistory {
	if h.hot[id] == nil {
		h.hot[id] = &hotHistory{pending: make(map[string]int), added: make(map[int]bool)}
	}
	return h.hot[id]
}

func (h *history) onHotCall(e Event) {
	entity := h.hotEntity(e.Subject)
	entity.pending[e.Detail] = entity.highest
}

func (h *history) onHotResult(e Event) {
	entity := h.hotEntity(e.Subject)
	call, host, _ := strings.Cut(e.Detail, " ")
	before := entity.pending[call]
	delete(entity.pending, call)
	switch {
	case e.Type == Added && (e.Number <= before || entity.added[e.Number]):
		h.violate(e, "an increment is lost: %s has reached %d again", e.Subject, e.Number)
	case e.Type == Added:
		entity.added[e.Number] = true
	case e.Type == Confirmed && e.Number < before:
		h.violate(e, "a confirmed read is stale: %s is %d after %d", e.Subject, e.Number, before)
	case e.Type == Indeterminate:
		entity.indeterminate++
	}
	if e.Number > entity.highest {
		if entity.host != "" && entity.host != host {
			h.hotMoves++
		}
		entity.highest, entity.host = e.Number, host
	}
	h.explainCounts(e, entity)
}

// explainCounts checks the counts that no pending call can have caused.
func (h *history) explainCounts(e Event, entity *hotHistory) {
	settled := entity.highest
	for _, before := range entity.pending {
		settled = min(settled, before)
	}
	for entity.explained < settled {
		entity.explained++
		switch count := entity.explained; {
		case entity.added[count]:
			delete(entity.added, count)
		case entity.indeterminate > 0:
			entity.indeterminate--
		default:
			h.violate(e, "an increment is applied twice, or although it has failed: no call has raised %s to %d", e.Subject, count)
		}
	}
}

// missingHotWork describes what the hot entity has not done since a position, or returns "".
func (h *history) missingHotWork(id, host string, since int) string {
	if current := h.hotEntity(id).host; current != host {
		return fmt.Sprintf("the hot entity does not move: %s belongs on %s, and runs on %q", id, host, current)
	}
	for _, t := range []EventType{Shared, Undone, Confirmed} {
		if h.latestOfType[t] <= since {
			return fmt.Sprintf("no progress: the hot entity has no event %q", t)
		}
	}
	return ""
}
