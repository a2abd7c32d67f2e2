package hosting

import (
	"errors"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/fenced"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/lifecycle"
	"github.com/paxoskv/paxoskv/term"
)

// A host stores the casts that it leaves, and the next claim takes them. It sends them to the next
// host instead if that host would not find them in time, or the store refuses them. Both precede
// the release of the record, so no newer request can start the successor and overtake them.

// handsOverCasts reports whether the entity leaves with its casts, instead of handling them first.
// A cast that began late in a drain could be killed. It is called with the host's mutex held.
func (e *hostedEntity) handsOverCasts() bool {
	phase, isOwnedElsewhere := e.mandate.phase, e.owner != etf.Pid{}
	if phase == hurrying || phase == closing && !e.hasRefusedCasts {
		return true
	}
	return (phase == closing || isOwnedElsewhere) && e.belongsElsewhere()
}

// handOver passes on the casts in e.left, and releases the record, unless it takes them back. Casts
// that remain are lost. Like the following methods of hostedEntity, it takes the mutex.
func (e *hostedEntity) handOver(r *fenced.Record, to etf.Atom) {
	if len(e.leftCasts()) == 0 {
		_ = r.Release(to) // see Record.replaceOwner in fenced
		return
	}
	h := e.mandate.host
	adoption := unavailable
	adoptsFirst := !r.IsClaimed() || !e.isStorageKnownToSuccessor()
	if adoptsFirst {
		adoption = e.sendCasts(maxEntityRequests, e.adoptRequest)
	}
	if casts := e.leftCasts(); len(casts) > 0 && adoption != badRequest {
		err := r.StoreCasts(casts)
		if err == nil {
			e.onCastsStored(len(casts))
			_ = r.ReleaseWithCasts() // after an error, a pass finds the casts
			return
		}
		isRefused := !errors.Is(err, status.ErrIndeterminate)
		if isRefused && e.takeCastsBack() {
			return
		}
		if isRefused && !adoptsFirst {
			adoption = e.sendCasts(maxEntityRequests, e.adoptRequest)
		}
	}
	_ = r.Release(to)
	if adoption == badRequest {
		h.log().Warn("the next host cannot adopt the casts of a moving entity, so newer requests may overtake them",
			"id", e.id, "hint", "upgrade all hosts of the kind")
		e.sendCasts(1, func(casts []term.Raw) Request { return Request{Op: Cast, ID: e.id, Payload: casts[0]} })
	}
}

func (e *hostedEntity) adoptRequest(casts []term.Raw) Request { return newBatch(adopt, e.id, casts) }

func (e *hostedEntity) leftCasts() []term.Raw {
	h := e.mandate.host
	h.mu.Lock()
	defer h.unlock()
	return e.left
}

// takeCastsBack queues the casts that the store has refused, if no other host can take them and the
// drain still has time to run them. It does so only once.
func (e *hostedEntity) takeCastsBack() bool {
	h := e.mandate.host
	h.mu.Lock()
	defer h.unlock()
	if e.mandate.phase != closing || e.hasRefusedCasts || e.isRemoved() || e.belongsElsewhere() {
		return false
	}
	e.inherit(e.left)
	e.left, e.hasRefusedCasts = nil, true
	return true
}

func (e *hostedEntity) onCastsStored(count int) {
	h := e.mandate.host
	h.mu.Lock()
	defer h.unlock()
	if !e.isRemoved() {
		e.left, e.hasStoredCasts = nil, true
	}
	if h.active.Err() != nil {
		e.mandate.storedCasts += count
	}
}

// isStorageKnownToSuccessor reports whether the next host, if there is one, takes stored casts.
func (e *hostedEntity) isStorageKnownToSuccessor() bool {
	h := e.mandate.host
	h.mu.Lock()
	defer h.unlock()
	hosts := h.members.Load()
	to := hosts.place(e.id, e.meta().Version)
	return !slices.ContainsFunc(*hosts, func(m member) bool { return m.Pid == to && (m.isOld() || !m.info.Casts) })
}

// sendCasts sends the casts in e.left to another host, up to limit in each request, until one
// fails. They stay there until they are acknowledged, so that a drain that times out counts them as
// lost. Those of an indeterminate request are dropped, because they must not run twice.
func (e *hostedEntity) sendCasts(limit int, requestFor func([]term.Raw) Request) verdict {
	h := e.mandate.host
	h.mu.Lock()
	defer h.unlock()
	deadline := time.Now().Add(h.Shutdown)
	for len(e.left) > 0 {
		if !e.belongsElsewhere() {
			return unavailable
		}
		casts, version := firstBatch(slices.Values(e.left), limit), e.meta().Version
		h.unlock()
		r := requestFor(casts)
		r.version = version
		v := h.route(e.mandate.running, r, deadline).verdict
		h.mu.Lock()
		if len(e.left) > 0 && (v == succeeded || v == indeterminate) { // unless they are dropped
			e.left = e.left[len(casts):]
			if v == indeterminate {
				e.logLostCasts(len(casts))
			}
		}
		if v != succeeded {
			return v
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
	e.inherit(a.batch)
	e.releaseDeadline = time.Now().Add(h.Shutdown + DefaultTimeout)
	e.step(lifecycle.Requested)
}

// inherit queues casts that another host or mandate has acknowledged. It is called with the mutex
// held.
func (e *hostedEntity) inherit(casts []term.Raw) {
	for _, payload := range casts {
		a := &attempt{Request: Request{Op: Cast, ID: e.id, Payload: payload}, answered: true, isInherited: true}
		if e.instance != nil {
			e.instance.queueCast(a)
		} else {
			e.casts.push(a)
		}
	}
}
