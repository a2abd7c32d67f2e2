package sim

import "github.com/paxoskv/paxoskv/internal/paxos"

// send sends a message to its next hop, and may duplicate it. The message is lost unless the
// connection is open both when it is sent and when it arrives.
func (w *world) send(from *incarnation, e paxos.Envelope) {
	local := from.passToLister(e)
	to := w.hostOf(from.n.Member.Relays().Next(&e))
	if local || to == nil {
		return
	}
	w.checkStubs(to, e)
	if to.cannotDecode(e.Body) {
		return // as an outbox does
	}
	if w.opt.damages() && w.withholdsDamage(to, e) {
		return
	}
	w.stats.Messages++
	w.observeMarks(to, e)
	w.countFast(e.Body)
	copies := 1
	if w.faulty && w.net.Float64() < w.opt.Duplicate {
		copies = 2
		w.stats.Duplicated++
	}
	for range copies {
		w.travel(from, to, e)
	}
}

// countFast counts a put whose entry is sent with its Prepare.
func (w *world) countFast(b paxos.Body) {
	m, ok := b.(paxos.Prepare)
	if !ok || m.Entry == nil {
		return
	}
	if c := w.puts[m.Entry.Value]; c != nil && !c.fast {
		c.fast = true
		w.stats.Fast++
	}
}

// travel carries a message over one hop, with a random delay and possible loss.
func (w *world) travel(from *incarnation, to *host, e paxos.Envelope) {
	if !w.delivers(from, to) {
		w.stats.Lost++
		return
	}
	if _, news := e.Body.(paxos.Chosen); news && w.dropChosen {
		return
	}
	if _, isInventory := e.Body.(paxos.Inventory); isInventory && w.dropInventories {
		return
	}
	if _, commits := e.Body.(paxos.Commit); commits && (w.dropChosen || w.faulty && w.opt.Uncommitted && w.net.IntN(4) > 0) {
		return
	}
	ms := between(w.net, 1, w.opt.Delay)
	if w.faulty {
		if w.net.Float64() < w.opt.Loss {
			w.stats.Lost++
			w.tracef("lost %s -> %s %s", e.From, e.To, showBody(w, e))
			return
		}
		if w.net.IntN(20) == 0 || w.now < w.slow[from.index][to.index] {
			ms = between(w.net, 1, w.opt.Late)
		}
	}
	w.after(ms+w.copyDelay(e.Body), func() {
		if w.delivers(from, to) {
			w.deliver(from, to, e)
		}
	})
}

// deliver passes a message to the node on a host, which receives or relays it.
func (w *world) deliver(from *incarnation, to *host, e paxos.Envelope) {
	l := to.running
	if l == nil {
		return
	}
	l.run(func() {
		switch to := w.hostOf(e.To.Name); {
		case to != l.host: // this node is a relay
			if l.linked[to.index] == nil {
				l.do(func(out *paxos.Output) { l.n.OnRelayFailed(l.clockNow(), e.From.Name, out) })
				return
			}
			w.stats.Relayed++
			w.travel(l, to, e)
		case !l.isStaleHello(from, e):
			l.receive(from, e)
		}
	})
}

// isStaleHello reports whether a Hello has to be dropped because its connection was replaced by a
// later one to the same host. A real transport always drops it. The simulator delivers it once the
// later incarnation has sent a Hello too, because the node can then distinguish them. For other
// messages the connection does not matter.
func (l *incarnation) isStaleHello(from *incarnation, e paxos.Envelope) bool {
	_, hello := e.Body.(paxos.Hello)
	now := l.linked[from.index]
	return hello && now != nil && now.number > from.number && (l.identified[from.index] == nil || l.w.opt.Backwards || l.w.opt.Silence > 0)
}

// receive records the route of a message, and passes it to the node.
func (l *incarnation) receive(from *incarnation, e paxos.Envelope) {
	if l.w.trace != nil {
		l.w.tracef("%s -> %s %s", e.From, l.id, showBody(l.w, e))
	}
	l.w.countStep(e.Body)
	_, hello := e.Body.(paxos.Hello)
	if e.From.Name != from.name {
		l.n.RecordRoute(e.From.Name, from.name)
	} else if l.n.Member.Relays().Has(from.name) {
		l.n.RecordRoute(from.name, "")
	}
	l.everConnected[from.index] = l.everConnected[from.index] || hello
	if hello && l.linked[from.index] == from {
		l.identified[from.index] = from
	}
	handled := l.passToLister(e) || l.repliesWithoutLongPoll(e)
	if !handled {
		l.do(func(out *paxos.Output) {
			hadBacklog := l.n.Backlog() > 0
			l.n.Step(l.clockNow(), e, out)
			l.checkReadsAhead(hadBacklog, out)
		})
	}
}

func (w *world) hostOf(name string) *host {
	if i := int(name[0] - 'a'); i >= 0 && i < len(w.hosts) {
		return w.hosts[i]
	}
	return nil
}

// checkConnection reports a changed connection to host i to the node. Each side detects the change
// at its own time.
func (l *incarnation) checkConnection(i int) {
	peer := l.w.hosts[i]
	if peer == l.host {
		return
	}
	now := peer.running
	if now != nil && (now.paused || !l.w.open[l.index][i] || !l.w.open[i][l.index]) {
		now = nil
	}
	if l.linked[i] == now {
		if now != nil {
			l.clockOffsets[peer.name] = peer.offset
		}
		return
	}
	if l.linked[i] != nil && (l.w.hideDisconnects || l.awaitsTimeout(i)) {
		return
	}
	if l.linked[i] != nil {
		l.w.tracef("%s loses the connection to %s", l.id, l.linked[i].id)
		l.linked[i], l.identified[i] = nil, nil
		l.onMemberDown(peer.name)
		l.do(func(out *paxos.Output) { l.n.PeerDown(l.clockNow(), peer.name, out) })
	}
	if now != nil {
		l.w.tracef("%s connects to %s", l.id, now.id)
		l.linked[i] = now
		creation := uint32(0)
		if l.w.opt.Silence > 0 { // as in package dist, the handshake connects both sides and exchanges their creations
			now.checkConnection(l.index)
			creation, l.identified[i], l.everConnected[i] = now.creation, now, true
		}
		l.do(func(out *paxos.Output) { l.n.PeerUp(l.clockNow(), peer.name, creation, out) })
	}
}
