package hosting

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/entities/hosting/fenced"
)

// An instance may be stale without knowing it, as after a pause. So a reply leaves only after the
// record has been confirmed since the request arrived. A claim or a save does that by itself. For
// the other replies, the mandate runs one survey at a time, while the instances continue with later
// requests. Unless stated otherwise, the host's mutex is held.

// unconfirmedReply is the reply to a request whose handler has finished.
type unconfirmedReply struct {
	request *attempt
	outcome outcome
}

// confirmation is the part of an Instance that holds its unconfirmed replies.
type confirmation struct {
	unconfirmed []unconfirmedReply
	// allConfirmed is nil unless the instance is in the queue of its mandate, in a survey, or in its
	// own read. It is closed when no reply is left.
	allConfirmed chan struct{}
}

// confirmer is the part of a mandate that runs the surveys.
type confirmer struct {
	// toConfirm has the instances that wait for the next survey.
	toConfirm    []*Instance
	isConfirming bool
}

// reply answers a request with the result of the instance, as soon as that is confirmed.
func (in *Instance) reply(a *attempt, o outcome) {
	if a.answered || o.verdict != succeeded || a.AcceptsStale || in.record.IsConfirmedSince(a.arrival) {
		in.host.answer(a, o)
		return
	}
	// Otherwise a steady stream of reads would prevent a move.
	delete(in.calls, a)
	delete(in.host.awaiting, a.number)
	in.wake()
	in.unconfirmed = append(in.unconfirmed, unconfirmedReply{a, o})
	if in.allConfirmed == nil {
		in.allConfirmed = make(chan struct{})
		in.entity.mandate.requestConfirmation(in)
	}
}

func (m *mandate) requestConfirmation(in *Instance) {
	m.toConfirm = append(m.toConfirm, in)
	if !m.isConfirming {
		m.isConfirming = true
		go m.runSurveys()
	}
}

// runSurveys runs in its own goroutine, until no instance waits.
func (m *mandate) runSurveys() {
	for batch, since := m.nextSurvey(); len(batch) > 0; batch, since = m.nextSurvey() {
		records := make([]*fenced.Record, len(batch))
		for i, in := range batch {
			records[i] = in.record
		}
		m.records.ConfirmAll(records)
		m.afterSurvey(batch, since)
	}
}

// nextSurvey returns the instances for a survey, and a moment after the arrival of their requests.
// Like afterSurvey, it takes the mutex.
func (m *mandate) nextSurvey() (batch []*Instance, since fenced.Moment) {
	m.host.mu.Lock()
	defer m.host.unlock()
	n := min(len(m.toConfirm), fenced.MaxConfirmed)
	batch, m.toConfirm = m.toConfirm[:n:n], m.toConfirm[n:]
	m.isConfirming = n > 0
	return batch, fenced.Now()
}

func (m *mandate) afterSurvey(batch []*Instance, since fenced.Moment) {
	m.host.mu.Lock()
	defer m.host.unlock()
	for _, in := range batch {
		in.sendConfirmed()
		if len(in.unconfirmed) > 0 && in.unconfirmed[0].request.arrival < since {
			go in.confirmAlone(since)
		} else {
			in.continueConfirming()
		}
	}
}

// confirmAlone follows a survey that has not confirmed the record. It runs in its own goroutine,
// because it waits for the instance's save, which must not delay the other instances.
func (in *Instance) confirmAlone(since fenced.Moment) {
	isConfirmed := in.confirmSince(since)
	in.host.mu.Lock()
	defer in.host.unlock()
	in.sendConfirmed()
	if !isConfirmed {
		in.dropUnconfirmed()
	}
	in.continueConfirming()
}

// confirmSince reports whether the record is confirmed since a moment, and otherwise kills the
// instance. It is called without the mutex.
func (in *Instance) confirmSince(t fenced.Moment) bool {
	err := in.record.ConfirmSince(t)
	if err != nil {
		in.fence(fmt.Errorf("cannot confirm the state: %w", err))
	}
	return err == nil
}

func (in *Instance) sendConfirmed() {
	in.unconfirmed = slices.DeleteFunc(in.unconfirmed, func(r unconfirmedReply) bool {
		if in.record.IsConfirmedSince(r.request.arrival) {
			in.host.answer(r.request, r.outcome)
		}
		return r.request.answered
	})
}

// dropUnconfirmed discards the replies of an instance that is stale or gone.
func (in *Instance) dropUnconfirmed() {
	for _, r := range in.unconfirmed {
		in.host.answer(r.request, outcome{verdict: indeterminate})
	}
	in.unconfirmed = nil
}

// continueConfirming leaves the remaining replies to the next survey.
func (in *Instance) continueConfirming() {
	if len(in.unconfirmed) > 0 {
		in.entity.mandate.requestConfirmation(in)
		return
	}
	close(in.allConfirmed)
	in.confirmation = confirmation{}
}

// awaitConfirmed precedes the end of an instance that has exited, because a release or the next
// claim changes the rev. It takes the mutex.
func (in *Instance) awaitConfirmed() {
	in.host.mu.Lock()
	in.over = true // it accepts no further request
	allConfirmed := in.allConfirmed
	in.host.unlock()
	if allConfirmed != nil {
		<-allConfirmed
	}
}
