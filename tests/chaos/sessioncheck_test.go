//go:build linux

package chaos

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// session is a session over HTTP. Times are those of the record; 0 means that the event is not
// known to have happened.
type session struct {
	id string
	// opened and renewed are when the opening and the last successful renewal began.
	opened, renewed int64
	renewals        int
	// closing is when the first attempt to close it began, and over is when a request had returned
	// 410.
	closing, over int64
	// refusal describes that request and its response.
	refusal string
	// ended is when it had been closed, or its TTL had passed.
	ended int64
}

// String shows the session on one line.
func (s *session) String() string {
	return fmt.Sprintf("session %s: opened %s, %d renewals until %s, closing %s, 410 at %s",
		s.id, seconds(s.opened), s.renewals, seconds(s.renewed), seconds(s.closing), seconds(s.over))
}

// The findings of checkSessions.
const (
	earlySessionEnd = "a session or its lock ended before the TTL had passed"
	noWork          = "a client did no work"
)

// firstWrongClock returns the first time, at from or later, at which a clock may have been wrong.
func (r *record) firstWrongClock(from int64) int64 {
	at := int64(never)
	for _, c := range r.clocks {
		if c.offset != 0 && (c.to == 0 || c.to+int64(lateBound) >= from) {
			at = min(at, max(c.from, from))
		}
	}
	return at
}

// earliestSessionEnd returns the earliest time at which a session may have ended. No fault but a
// wrong clock excuses an earlier end, because a session is tied to no node.
func (r *record) earliestSessionEnd(s *session) int64 {
	return min(s.renewed+int64(sessionTTL-clockDoubt), r.firstWrongClock(s.renewed), cmp.Or(s.closing, never))
}

// checkSessions checks that no session ended early, and that each kind of request has succeeded.
// work has their numbers.
func (r *record) checkSessions(sessions []*session) (findings []string, work map[string]int) {
	work = map[string]int{"renewals": 0, "closed": 0, "keys created": 0, "keys read": 0}
	for _, s := range sessions {
		work["renewals"] += s.renewals
		if s.closing != 0 && s.ended != 0 && s.over == 0 {
			work["closed"]++
		}
		if s.over != 0 && s.over < r.earliestSessionEnd(s) {
			findings = append(findings, fmt.Sprintf("%s: %s; %s\n%s", earlySessionEnd, s, s.refusal, r.excerpt(nil)))
		}
	}
	for _, c := range r.calls {
		if c.outcome == found && strings.HasPrefix(c.key, textPrefix) {
			work[map[bool]string{true: "keys created", false: "keys read"}[c.put]]++
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(work)) {
		if work[kind] == 0 {
			findings = append(findings, fmt.Sprintf("%s: 0 %s over HTTP", noWork, kind))
		}
	}
	return findings, work
}

func TestSessionCheckerDetectsViolations(t *testing.T) {
	const erased, outlives = "before a value below could be erased", "a key outlives what it is tied to"
	// The session is renewed at second 10, so it lasts until second 12.
	for _, c := range []struct {
		name, finds string // finds is "" for a good record
		session     session
		read        *call
		clocks      []clock
	}{
		{name: "an expiry", session: session{over: 13 * s}, read: get(12, 13, "", 0)},
		{name: "410 before the deadline", finds: earlySessionEnd, session: session{over: 11 * s}},
		{name: "410 before a renewal", finds: earlySessionEnd, session: session{over: 9 * s}, clocks: []clock{{1, s, 0, 9 * s}}},
		{name: "a key is erased before the deadline", finds: erased, read: get(10, 11, "", 0)},
		{name: "it is closed", session: session{closing: 10 * s, over: 11 * s}, read: get(10, 11, "", 0)},
		{name: "a clock is wrong", session: session{over: 11 * s}, read: get(10, 11, "", 0), clocks: []clock{{1, 9 * s, 10 * s, -9 * s}}},
		{name: "a clock was wrong", finds: earlySessionEnd, session: session{over: 11 * s}, clocks: []clock{{1, s, 2 * s, 60 * s}}},
		{name: "a key stays", finds: outlives, session: session{ended: 13 * s}, read: get(30, 31, "a", 1)},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.session.renewed, c.session.renewals = 10*s, 1
			r := record{clocks: c.clocks, nodes: 3, size: 3, healed: s,
				calls: []*call{put(5, 6, "a", "a", 1), get(7, 8, "a", 1), cmp.Or(c.read, get(8, 9, "a", 1))}}
			for _, made := range r.calls {
				made.key, made.session = textPrefix+"k", &c.session
			}
			findings, _ := r.checkSessions([]*session{&c.session, {closing: s, ended: s}})
			ofKeys, _, _ := r.judge(0)
			findings = append(findings, ofKeys...)
			if c.finds == "" {
				require.Empty(t, findings)
				return
			}
			require.Len(t, findings, 1)
			require.Contains(t, findings[0], c.finds)
		})
	}
}

func TestSessionCheckerRequiresWork(t *testing.T) {
	findings, work := new(record).checkSessions(nil)
	require.Len(t, findings, len(work))
	require.Contains(t, findings[0], noWork)
}
