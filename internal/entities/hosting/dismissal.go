package hosting

import (
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/entities/hosting/lifecycle"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

// A dismissal is a request with the operation Stop or Delete. The hosted entity serves it without
// an instance, so it also works for an entity whose Init fails. It is in no queue, because it takes
// effect even after its timeout.

func (op Op) isDismissal() bool { return op == Stop || op == Delete }

func isDelete(a *attempt) bool { return a.Op == Delete }

func dropsMessages(a *attempt) bool { return a.DropsMessages }

// The options of a delete, which set Request.Force and Request.DropsMessages.
const forceOption, messagesOption = "force", "messages"

// parseDeleteOptions parses the map in {delete, Id, Options}.
func (r *Request) parseDeleteOptions(options any) (ok bool) {
	pairs, ok := pairsOf(options)
	for _, option := range pairs {
		switch atom(option.Key) {
		case forceOption:
			r.Force, ok = option.Value.(bool)
		case messagesOption:
			r.DropsMessages, ok = option.Value.(bool)
		default:
			ok = false
		}
		if !ok {
			return false
		}
	}
	return ok
}

// deletePayload returns the names of a delete's options, separated by spaces. Unlike the options of
// deliver, a payload can be sent to a host whose info is unknown, and older hosts ignore it.
func (r *Request) deletePayload() []byte {
	var names []string
	if r.Force {
		names = append(names, forceOption)
	}
	if r.DropsMessages {
		names = append(names, messagesOption)
	}
	return []byte(strings.Join(names, " "))
}

// parseDeletePayload is the inverse of deletePayload.
func (r *Request) parseDeletePayload(payload []byte) {
	for name := range strings.SplitSeq(string(payload), " ") {
		r.Force = r.Force || name == forceOption
		r.DropsMessages = r.DropsMessages || name == messagesOption
	}
}

// dismiss releases or deletes the record, and then answers the dismissals that have arrived so far.
func (e *hostedEntity) dismiss() {
	h, r, dismissals := e.mandate.host, e.record, e.dismissals
	e.dismissals = nil
	e.dropCasts()
	reschedule := e.takeFailedAlarm()
	go func() {
		var err error
		if slices.ContainsFunc(dismissals, isDelete) {
			err = r.Delete()
		} else {
			reschedule()
			err = r.Release(entitykey.Idle)
		}
		// No instance runs before the release, so none can replace a timer with the next one.
		mustDrop := err == nil && slices.ContainsFunc(dismissals, dropsMessages)
		if mustDrop {
			err = e.mandate.messages.DropAll(e.mandate.running, e.id)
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
		if mustDrop {
			e.dropNotifications()
		}
		e.step(lifecycle.Released)
	}()
}

// dropNotifications acknowledges the waiting notifications, whose repetitions would start the
// entity again. Polls find any message that is still pending.
func (e *hostedEntity) dropNotifications() {
	for _, a := range slices.Collect(e.waiting.all) {
		if a.Op == Mail {
			e.mandate.host.answer(a, acknowledged)
		}
	}
}

// awaitsDelete reports whether a delete has arrived. It is called without the host's mutex.
func (e *hostedEntity) awaitsDelete() bool {
	h := e.mandate.host
	h.mu.Lock()
	defer h.unlock()
	return slices.ContainsFunc(e.dismissals, isDelete)
}

// refuseDismissals answers the dismissals for which the hosted entity cannot get the record.
func (e *hostedEntity) refuseDismissals(o outcome) {
	for _, a := range e.dismissals {
		e.mandate.host.answer(a, o)
	}
	e.dismissals = nil
}
