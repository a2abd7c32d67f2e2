package hosting

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/entitykey"
	"github.com/paxoskv/paxoskv/internal/hosting/lifecycle"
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
		o := acknowledged
		if err != nil {
			o = outcome{verdict: indeterminate}
		}
		h.mu.Lock()
		defer h.unlock()
		for _, a := range dismissals {
			h.answer(a, o)
		}
		s.step(lifecycle.Released)
	}()
}

// awaitsDelete reports whether a delete has arrived. It is called without the host's mutex.
func (s *slot) awaitsDelete() bool {
	h := s.tenure.host
	h.mu.Lock()
	defer h.unlock()
	return slices.ContainsFunc(s.dismissals, isDelete)
}

// refuseDismissals answers the dismissals for which the slot cannot get the record.
func (s *slot) refuseDismissals(o outcome) {
	for _, a := range s.dismissals {
		s.tenure.host.answer(a, o)
	}
	s.dismissals = nil
}
