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
	// allConfirmed is nil unless the instance is in the queue of its mandate, in a survey, or in
	// its own read. It is closed when no reply is left.
	allConfirmed chan struct{}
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
	m := in.entity.mandate
	m.countUnconfirmed(1)
	if in.allConfirmed == nil {
		in.allConfirmed = make(chan struct{})
		m.requestSurvey(in)
	}
}

// afterSurvey sends the replies that a survey has confirmed. since precedes its start, and follows
// the arrival of the requests for which it has run.
func (in *Instance) afterSurvey(since fenced.Moment) {
	in.sendConfirmed()
	if len(in.unconfirmed) > 0 && in.unconfirmed[0].request.arrival < since {
		go in.confirmAlone(since)
	} else {
		in.continueConfirming()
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
	before := len(in.unconfirmed)
	in.unconfirmed = slices.DeleteFunc(in.unconfirmed, func(r unconfirmedReply) bool {
		if in.record.IsConfirmedSince(r.request.arrival) {
			in.host.answer(r.request, r.outcome)
		}
		return r.request.answered
	})
	in.entity.mandate.countUnconfirmed(len(in.unconfirmed) - before)
}

// dropUnconfirmed discards the replies of an instance that is stale or gone.
func (in *Instance) dropUnconfirmed() {
	for _, r := range in.unconfirmed {
		v := indeterminate
		if r.request.Op == Start { // it has run no handler, so its caller may ask the successor
			v = unavailable
		}
		in.host.answer(r.request, outcome{verdict: v})
	}
	in.entity.mandate.countUnconfirmed(-len(in.unconfirmed))
	in.unconfirmed = nil
}

// continueConfirming leaves the remaining replies to the next survey.
func (in *Instance) continueConfirming() {
	if len(in.unconfirmed) > 0 {
		in.entity.mandate.requestSurvey(in)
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
