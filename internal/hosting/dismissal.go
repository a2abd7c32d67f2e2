package hosting

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/entitykey"
	"github.com/paxoskv/paxoskv/internal/hosting/fenced"
	"github.com/paxoskv/paxoskv/internal/hosting/lifecycle"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A dismissal is a request with the operation Stop or Delete. The slot serves it without an
// instance, so it also works for an entity whose Init fails. It is in no queue, because it takes
// effect even after its timeout.

func (op Op) isDismissal() bool { return op == Stop || op == Delete }

func isDelete(a *attempt) bool { return a.Op == Delete }

// dismiss releases or deletes the record, and then answers the dismissals that have arrived so far.
func (s *slot) dismiss() {
	h, r, dismissals := s.tenure.host, s.record, s.dismissals
	s.dismissals = nil
	s.dropCasts()
	reschedule := s.takeFailedAlarm()
	go func() {
		var err error
		if slices.ContainsFunc(dismissals, isDelete) {
			err = r.Delete()
		} else {
			reschedule()
			err = r.Release(entitykey.Idle)
		}
		h.mu.Lock()
		defer h.unlock()
		h.answerDismissals(dismissals, err)
		s.step(lifecycle.Released)
	}()
}

// answerDismissals answers dismissals whose change of the record has ended with err.
func (h *Host) answerDismissals(dismissals []*attempt, err error) {
	o := acknowledged
	if err != nil {
		o = outcome{verdict: indeterminate}
	}
	for _, a := range dismissals {
		h.answer(a, o)
	}
}

// deleteLost serves the deletes of an entity whose record is lost, and so cannot be claimed.
func (s *slot) deleteLost(r *fenced.Record, lost *paxos.Entry) {
	h, dismissals := s.tenure.host, s.dismissals
	if !slices.ContainsFunc(dismissals, isDelete) {
		return
	}
	s.dismissals = nil
	go func() {
		err := r.DeleteLost(lost)
		h.mu.Lock()
		defer h.unlock()
		h.answerDismissals(dismissals, err)
	}()
}

// refuseDismissals answers the dismissals for which the slot cannot get the record.
func (s *slot) refuseDismissals(o outcome) {
	for _, a := range s.dismissals {
		s.tenure.host.answer(a, o)
	}
	s.dismissals = nil
}
