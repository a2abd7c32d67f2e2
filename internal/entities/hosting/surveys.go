package hosting

import (
	"time"

	"github.com/paxoskv/paxoskv/internal/entities/hosting/fenced"
)

// A mandate runs one survey at a time for the unconfirmed replies of all its instances. Callers
// that a survey has answered usually call again at once. If the next survey began without them, the
// callers would split into many small groups. So it briefly waits for as many replies as there were
// at the end of the last one. A single caller never waits.

const (
	// maxGathered is the number of replies for which a survey begins at once.
	maxGathered = 32
	// gatherTime is how long a survey waits for each expected reply.
	gatherTime = 100 * time.Microsecond
)

// surveyor is the part of a mandate that runs those surveys. The host's mutex protects it.
type surveyor struct {
	// toSurvey has the instances that wait for the next survey.
	toSurvey    []*Instance
	isSurveying bool
	// unconfirmedReplies counts the replies that wait, and expectedReplies is the number for which
	// the next survey waits. gathered is set during that wait, and closed when it is reached.
	unconfirmedReplies, expectedReplies int
	gathered                            chan struct{}
}

// countUnconfirmed notes a change of the number of replies. Like requestSurvey, it is called with
// the host's mutex held.
func (s *surveyor) countUnconfirmed(change int) {
	s.unconfirmedReplies += change
	if s.gathered != nil && s.unconfirmedReplies >= s.expectedReplies {
		close(s.gathered)
		s.gathered = nil
	}
}

func (m *mandate) requestSurvey(in *Instance) {
	m.toSurvey = append(m.toSurvey, in)
	if !m.isSurveying {
		m.isSurveying = true
		go m.runSurveys()
	}
}

// runSurveys runs in its own goroutine, until no instance waits. It and the following methods take
// the mutex.
func (m *mandate) runSurveys() {
	for hasMore := true; hasMore; {
		m.gatherReplies()
		batch, since := m.beginSurvey()
		records := make([]*fenced.Record, len(batch))
		for i, in := range batch {
			records[i] = in.record
		}
		m.records.ConfirmAll(records)
		hasMore = m.endSurvey(batch, since)
	}
}

// gatherReplies waits until the expected replies are there, or their time is over.
func (m *mandate) gatherReplies() {
	m.host.mu.Lock()
	expected := m.expectedReplies
	if m.unconfirmedReplies >= expected {
		m.host.unlock()
		return
	}
	gathered := make(chan struct{})
	m.gathered = gathered
	m.host.unlock()
	select {
	case <-gathered:
	case <-time.After(time.Duration(expected) * gatherTime):
	}
}

// beginSurvey returns the instances for a survey, and a moment after the arrival of their requests.
func (m *mandate) beginSurvey() (batch []*Instance, since fenced.Moment) {
	m.host.mu.Lock()
	defer m.host.unlock()
	n := min(len(m.toSurvey), fenced.MaxConfirmed)
	batch, m.toSurvey, m.gathered = m.toSurvey[:n:n], m.toSurvey[n:], nil
	return batch, fenced.Now()
}

// endSurvey reports whether another survey must follow.
func (m *mandate) endSurvey(batch []*Instance, since fenced.Moment) bool {
	m.host.mu.Lock()
	defer m.host.unlock()
	m.expectedReplies = min(m.unconfirmedReplies, maxGathered)
	for _, in := range batch {
		in.afterSurvey(since)
	}
	m.isSurveying = len(m.toSurvey) > 0
	return m.isSurveying
}
