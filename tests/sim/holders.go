package sim

import (
	"math/rand/v2"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file has what the profile Holders adds to Owners.

// drawHolders adds spares that soon replace disconnected members, and probes.
func (o *Options) drawHolders(r *rand.Rand) {
	o.drawOwners(r)
	o.Probes, o.Size, o.Spares = true, [...]int{3, 3, 4, 5}[r.IntN(4)], 1+r.IntN(2)
	o.Faults[faultJoin], o.Faults[faultCut] = 3, 4+r.IntN(12)
	if r.IntN(4) > 0 {
		o.Replace = o.Silence/8 + r.Int64N(o.Silence)
	}
}

// drawHolderNode returns the node of a holder that calls l: l itself, or with Probes any node.
func (l *incarnation) drawHolderNode() *incarnation {
	if w := l.w; w.opt.Probes && w.cli.IntN(2) == 0 {
		if other := w.hosts[w.cli.IntN(len(w.hosts))].running; other != nil {
			return other
		}
	}
	return l
}

// onConfirmed makes the client rely on its entry. A remote holder must not be confirmed after the
// erasure.
func (o *holder) onConfirmed() {
	w := o.on.w
	w.tracef("%s: the holder of %s of %s on %s is confirmed", o.on.id, o.Rev, o.Key, o.Node)
	o.relies = true
	if o.Node != o.on.name && !o.superseded && w.witness.replacedSince(o.Key, o.Rev) <= w.now && o.protected() {
		w.fail("a holder confirmed after the erasure", "%s, of %s of %s on %s", o.on.id, o.Rev, o.Key, o.Node)
	}
}

// notificationDelay returns how long the client continues after its notification was sent, in
// milliseconds. For a remote holder the worst case is assumed: the notification is lost, and the
// Erlang client's last ping expires.
func (o *holder) notificationDelay(erased bool) int64 {
	if o.Node == o.on.name || erased {
		return 0
	}
	return o.on.w.opt.Silence * 3 / 10
}

// probe sends a probe to a node, and reports the reply if the connection works in both directions.
func (l *incarnation) probe(node string) {
	w, to := l.w, l.w.hostOf(node)
	w.after(between(w.net, 1, w.opt.Delay), func() {
		peer := to.running
		if !w.delivers(l, to) {
			return
		}
		l.after(between(w.net, 1, w.opt.Delay), func() {
			if w.delivers(peer, l.host) {
				l.do(func(out *paxos.Output) { l.watches.OnProbeReply(l.clockNow(), node, out) })
			}
		})
	})
}

// mayHandOver reports whether l has had to merge, after which it withholds suspicions for a while.
func (l *incarnation) mayHandOver() bool {
	return l.w.opt.Probes && l.n.Member.Config().MergeEpoch(l.id) != 0
}
