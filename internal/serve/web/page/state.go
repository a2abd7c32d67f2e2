package page

import (
	"cmp"
	"encoding/json"
	"maps"
	"regexp"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
	"github.com/paxoskv/paxoskv/internal/serve/report"
)

// state caches the cluster state for all viewers. It is recomputed about once a second while the
// page is open.
type state struct {
	mu sync.Mutex
	at time.Time
	// fields is for the viewers that may read all keys, and keyless for those without a token.
	fields, keyless map[string]json.RawMessage
	// changed is closed when a connection or the quorum changes, which invalidates the cache.
	changed  <-chan struct{}
	findings findingDebouncer
}

// currentState returns the JSON-encoded fields of the state, and recomputes them if they are stale.
func (p *page) currentState() (all, withoutKeys map[string]json.RawMessage) {
	s := &p.state
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.due() {
		return s.fields, s.keyless
	}
	s.changed = p.store.Driver.Changed()
	self := report.Of(p.store)
	first := time.Since(s.at) > replyTimeout
	p.poller.pollDue(self, time.Now())
	p.stream.follow(changeSource(self))
	for first && !p.poller.settled(time.Now()) {
		time.Sleep(pollInterval / 50) // replies from before the idle period are stale
	}
	now := time.Now()
	facts := p.poller.facts(self, now)
	v := buildView(self, facts, p.poller.unreachableSince)
	v.Findings = s.findings.filter(v.Findings, now, first)
	entities := cmp.Or(facts.EntityReport(), &self)
	p.activity.pollDue(entities.EntityHosts, now)
	v.addKinds(entities, p.activity.current(now), doctor.DiagnoseWork(facts))
	v.Singletons, v.MoreSingletons = append([]status.Singleton{}, entities.Singletons...), entities.MoreSingletons
	v.Marks = p.poller.recentMarks()
	s.fields, s.keyless, s.at = fieldsOf(v), fieldsOf(v.withoutKeys()), now
	charts := map[string]json.RawMessage{"bounds": encode(bounds())}
	for _, f := range p.load.view(now) {
		if f.name == "syncs" && !self.Disk {
			continue
		}
		charts[f.name] = encode(f)
		charts[f.name+"Past"] = encode(f.past)
	}
	maps.Copy(s.fields, charts)
	maps.Copy(s.keyless, charts)
	return s.fields, s.keyless
}

func (s *state) due() bool {
	select {
	case <-s.changed:
		return true
	default:
		return time.Since(s.at) >= pollInterval-pushInterval/2
	}
}

func encode(v any) json.RawMessage {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err) // every type passed here is encodable
	}
	return b
}

func fieldsOf(v view) (fields map[string]json.RawMessage) {
	if err := json.Unmarshal(encode(v), &fields); err != nil {
		panic(err)
	}
	return fields
}

// findingDebouncer suppresses transient findings, such as those caused by a starting node or an
// opening connection.
type findingDebouncer struct{ since map[string]time.Time }

// debounceDelay is how long a finding must persist before it is shown.
const debounceDelay = 1500 * time.Millisecond

// nameOrFigure matches a node name or an IPv4 address, which it captures, or else a number with its
// unit.
var nameOrFigure = regexp.MustCompile(`(\S+@\S+|\b\d+(?:\.\d+){3}\b)|\b\d[\d.hmnsµ]*`)

// findingKey identifies a finding across polls. It drops counts and durations, which change while
// the finding persists, and keeps the names that distinguish one node from another.
func findingKey(f doctor.Finding) string { return nameOrFigure.ReplaceAllString(f.Text, "$1") }

// filter returns the findings that are critical or have persisted for debounceDelay. On the first
// call after an idle period there is no history, so new findings are shown at once.
func (s *findingDebouncer) filter(found []doctor.Finding, now time.Time, first bool) []doctor.Finding {
	since := make(map[string]time.Time)
	shown := []doctor.Finding{}
	for _, f := range found {
		key := findingKey(f)
		at, known := s.since[key]
		switch {
		case !known && first:
			at = now.Add(-debounceDelay)
		case !known:
			at = now
		}
		since[key] = at
		if now.Sub(at) >= debounceDelay || f.Level == doctor.Critical {
			shown = append(shown, f)
		}
	}
	s.since = since
	return shown
}
