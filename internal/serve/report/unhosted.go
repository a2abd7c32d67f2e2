package report

import (
	"log/slog"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// Hosts report the entities that they cannot run. If a kind has no host at all, as after the
// rollback of the code that has added it, only the members can.

// unhostedLogInterval is the time before each log line about unhosted kinds. It precedes the first
// line too, because hosts start after the store.
const unhostedLogInterval = time.Minute

// hintCount counts the hints of each kind during a census. A hint stands for an alarm or a
// remembered entity.
type hintCount struct{ kinds tally }

// add counts a key of the default bucket, if it is a hint.
func (c *hintCount) add(key term.Raw) {
	if !entitykey.IsHintKey(key) {
		return
	}
	_, rest := firstSegment(key)
	kind, _ := cutAtom(rest)
	c.kinds.add(groupID{name: string(kind)}, 1)
}

// unhosted ends the count, and returns the largest kinds that have none of the hosts.
func (c *hintCount) unhosted(hosts hostKeys) (kinds []status.Number) {
	for _, h := range hosts {
		delete(c.kinds.groups, groupID{name: string(h.Kind)})
	}
	for _, g := range c.kinds.largest() {
		if g.Name != "" {
			kinds = append(kinds, status.Number{Name: g.Name, Value: g.Keys})
		}
	}
	return kinds
}

// unhostedLog logs the kinds that stay unhosted in a store's reports.
type unhostedLog struct {
	mu sync.Mutex
	// due has the time of the next line for each kind in the latest report.
	due map[string]time.Time
}

func (l *unhostedLog) update(kinds []status.Number, now time.Time, log *slog.Logger) {
	l.mu.Lock()
	defer l.mu.Unlock()
	next := make(map[string]time.Time)
	for _, kind := range kinds {
		due, isKnown := l.due[kind.Name]
		if now.Before(due) {
			next[kind.Name] = due
			continue
		}
		next[kind.Name] = now.Add(unhostedLogInterval)
		if isKnown {
			log.Warn("no host can run entities, because their kind has none",
				"kind", kind.Name, "entities", kind.Value, "hint", "start a host of the kind, or delete them")
		}
	}
	l.due = next
}
