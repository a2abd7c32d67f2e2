package hosting

import (
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/entities/hosting/lifecycle"
	"github.com/paxoskv/paxoskv/term"
)

// A drain hands the casts that it has no time for over to the entity's next host. It does so before
// it releases the record, so no newer request can start the successor and overtake them.

// handsOverCasts reports whether the entity leaves with its casts, instead of handling them first.
// It is called with the host's mutex held.
func (s *slot) handsOverCasts() bool {
	phase, isOwnedElsewhere := s.tenure.phase, s.owner != etf.Pid{}
	return phase == hurrying || (phase == closing || isOwnedElsewhere) && s.belongsElsewhere()
}

// handOver sends the casts to the next host, and calls release. Casts that remain are lost.
func (s *slot) handOver(release func()) {
	id := s.id
	v := s.sendCasts(maxEntityRequests, func(casts []term.Raw) Request { return newBatch(adopt, id, casts) })
	release()
	if v != badRequest {
		return
	}
	s.tenure.host.log().Warn("the next host cannot adopt the casts of a moving entity, so newer requests may overtake them",
		"id", id, "hint", "upgrade all hosts of the kind")
	s.sendCasts(1, func(casts []term.Raw) Request { return Request{Op: Cast, ID: id, Payload: casts[0]} })
}

// sendCasts sends the slot's casts, up to limit in each request, until one fails. They stay in the
// slot until they are acknowledged, so that a drain that times out counts them as lost.
func (s *slot) sendCasts(limit int, requestFor func([]term.Raw) Request) verdict {
	h := s.tenure.host
	h.mu.Lock()
	defer h.unlock()
	for s.casts.len() > 0 {
		casts, version := firstBatch(s.casts.all, limit), s.meta().Version
		h.unlock()
		r := requestFor(casts)
		r.version = version
		o := h.route(s.tenure.running, r, time.Now().Add(h.Shutdown))
		h.mu.Lock()
		if o.verdict != succeeded {
			return o.verdict
		}
		for range casts {
			s.casts.pop()
		}
	}
	return succeeded
}

// adopt takes the casts of an entity from its previous host. The limits do not apply, because the
// casts have been acknowledged within those of that host. It is called with the mutex held.
func (t *tenure) adopt(a *attempt) {
	h, s := t.host, t.slots[a.ID]
	if !t.isAccepting() || s == nil && !h.isHomeOf(a.ID) || s != nil && !s.machine.CanAdopt() {
		h.answer(a, outcome{verdict: unavailable})
		return
	}
	if s == nil {
		s = t.newSlot(a.ID)
	}
	h.answer(a, acknowledged)
	if s.instance != nil {
		a.eachCast(s.instance.queueCast)
	} else {
		a.eachCast(s.casts.push)
	}
	s.releaseDeadline = time.Now().Add(h.Shutdown + DefaultTimeout)
	s.step(lifecycle.Requested)
}
