package page

import (
	"encoding/json"
	"regexp"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/doctor"
)

// state is what all who look at the page are shown; it is computed once a second while
// anybody does.
type state struct {
	mu     sync.Mutex
	at     time.Time
	fields map[string]json.RawMessage
	// changed is closed when the network or the quorum is not any more as it was.
	changed  <-chan struct{}
	findings findingDebouncer
}

// current is the state by its fields.
func (p *page) currentState() map[string]json.RawMessage {
	s := &p.state
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.due() {
		return s.fields
	}
	s.changed = p.store.Changed()
	self := p.store.Report()
	first := time.Since(s.at) > replyTimeout
	p.poller.pollDue(self, time.Now())
	p.stream.follow(changeSource(self))
	for first && !p.poller.settled(time.Now()) {
		time.Sleep(pollInterval / 50) // what nodes said when somebody looked last is too old
	}
	now := time.Now()
	v := buildView(self, p.poller.facts(self, now), p.poller.unreachableSince)
	v.Findings = s.findings.filter(v.Findings, now, first)
	v.Marks = p.poller.recentMarks()
	s.fields, s.at = fieldsOf(v), now
	for _, f := range p.load.view(now) {
		if f.name == "syncs" && !self.Disk {
			continue
		}
		s.fields[f.name] = encode(f)
		s.fields[f.name+"Past"] = encode(f.past)
	}
	s.fields["bounds"] = encode(bounds())
	return s.fields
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
		panic(err) // all types here have a form
	}
	return b
}

func fieldsOf(v view) (fields map[string]json.RawMessage) {
	if err := json.Unmarshal(encode(v), &fields); err != nil {
		panic(err)
	}
	return fields
}

// steady leaves out what is found for a moment only: a node that starts and a connection
// that comes are no findings.
type findingDebouncer struct{ since map[string]time.Time }

// settling is how long something has to be found before it is shown.
const debounceDelay = 1500 * time.Millisecond

var digits = regexp.MustCompile(`[0-9]+`)

// filter returns the findings to show; all is well until first, where nobody looked before.
func (s *findingDebouncer) filter(found []doctor.Finding, now time.Time, first bool) []doctor.Finding {
	since := make(map[string]time.Time)
	shown := []doctor.Finding{}
	for _, f := range found {
		text := digits.ReplaceAllString(f.Text, "") // figures change while it stays the same
		at, known := s.since[text]
		switch {
		case !known && first:
			at = now.Add(-debounceDelay)
		case !known:
			at = now
		}
		since[text] = at
		if now.Sub(at) >= debounceDelay || f.Level == doctor.Critical {
			shown = append(shown, f)
		}
	}
	s.since = since
	return shown
}
