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
func (e *hostedEntity) handsOverCasts() bool {
	phase, isOwnedElsewhere := e.mandate.phase, e.owner != etf.Pid{}
	return phase == hurrying || (phase == closing || isOwnedElsewhere) && e.belongsElsewhere()
}

// handOver sends the casts to the next host, and calls release. Casts that remain are lost.
func (e *hostedEntity) handOver(release func()) {
	id := e.id
	v := e.sendCasts(maxEntityRequests, func(casts []term.Raw) Request { return newBatch(adopt, id, casts) })
	release()
	if v != badRequest {
		return
	}
	e.mandate.host.log().Warn("the next host cannot adopt the casts of a moving entity, so newer requests may overtake them",
		"id", id, "hint", "upgrade all hosts of the kind")
	e.sendCasts(1, func(casts []term.Raw) Request { return Request{Op: Cast, ID: id, Payload: casts[0]} })
}

// sendCasts sends the hosted entity's casts, up to limit in each request, until one fails. They
// stay in the hosted entity until they are acknowledged, so that a drain that times out counts them
// as lost.
func (e *hostedEntity) sendCasts(limit int, requestFor func([]term.Raw) Request) verdict {
	h := e.mandate.host
	h.mu.Lock()
	defer h.unlock()
	for e.casts.len() > 0 {
		casts, version := firstBatch(e.casts.all, limit), e.meta().Version
		h.unlock()
		r := requestFor(casts)
		r.version = version
		o := h.route(e.mandate.running, r, time.Now().Add(h.Shutdown))
		h.mu.Lock()
		if o.verdict != succeeded {
			return o.verdict
		}
		for range casts {
			e.casts.pop()
		}
	}
	return succeeded
}

// adopt takes the casts of an entity from its previous host. The limits do not apply, because the
// casts have been acknowledged within those of that host. It is called with the mutex held.
func (m *mandate) adopt(a *attempt) {
	h, e := m.host, m.entities[a.ID]
	if !m.isAccepting() || e == nil && !h.isHomeOf(a.ID) || e != nil && !e.machine.CanAdopt() {
		h.answer(a, outcome{verdict: unavailable})
		return
	}
	if e == nil {
		e = m.newHostedEntity(a.ID)
	}
	h.answer(a, acknowledged)
	if e.instance != nil {
		a.eachCast(e.instance.queueCast)
	} else {
		a.eachCast(e.casts.push)
	}
	e.releaseDeadline = time.Now().Add(h.Shutdown + DefaultTimeout)
	e.step(lifecycle.Requested)
}
