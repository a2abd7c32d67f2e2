package sim

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file has the clients that register a name and reclaim it, and the check that no name returns
// after another holder.

// nameKey is the key of the name n in the bucket b.
const nameKey paxos.Key = "\x01b\x83\x68\x02\x77\x0epaxos_kv_names\x77\x01n"

// nameHolder registers the name once, and then reclaims it at random times on random nodes. It
// ignores all results, so its reclaims also follow conflicts and unknown outcomes, and overlap like
// the attempts of a client that fails over.
type nameHolder struct {
	w     *world
	value paxos.Value
	// process is zero until the holder has sent its first put.
	process paxos.Tie
	left    int
	// running reports for each put whether it has no result yet.
	running []func() bool
}

func (w *world) startNameHolders() {
	if w.opt.NameHolders > 0 {
		w.keys = append(w.keys, nameKey)
	}
	for i := range w.opt.NameHolders {
		h := &nameHolder{w: w, value: paxos.Value(fmt.Sprint("holder", i)), left: 2 * w.opt.Calls}
		w.pending++
		w.after(between(w.cli, 1, w.opt.Duration*2/3), h.next)
	}
}

// next sends the holder's next put. The entry has a short deadline, so that many are erased while
// their process runs.
func (h *nameHolder) next() {
	w := h.w
	h.running = slices.DeleteFunc(h.running, func(runs func() bool) bool { return !runs() })
	if h.left == 0 && len(h.running) == 0 {
		w.pending--
		return
	}
	w.after(between(w.cli, 1, 150), h.next)
	l := w.hosts[w.cli.IntN(len(w.hosts))].running
	if h.left == 0 || l == nil || l.paused {
		return
	}
	h.left--
	r := paxos.Request{Kind: paxos.Put, Key: nameKey, Value: h.value, Reclaim: h.process != paxos.Tie{}}
	if !r.Reclaim {
		h.process = w.drawPID(l)
	}
	r.Ties = []paxos.Tie{h.process, deadlineTie(l.clockNow() + between(w.cli, 5, 80))}
	if r.Reclaim {
		r.Ties = append(r.Ties, paxos.Mutable) // it has no effect, and marks the entry for checkReclaim
	}
	w.tracef("%s puts the name for %s, reclaim=%t", l.id, h.value, r.Reclaim)
	l.nextOp++
	op := l.nextOp
	l.releases[op] = true // no client waits for these results
	h.running = append(h.running, func() bool { return !l.dead && l.releases[op] })
	l.do(func(out *paxos.Output) { l.n.Start(l.clockNow(), op, r, out) })
}

func isReclaim(e *paxos.Entry) bool { return slices.Contains(e.Ties, paxos.Mutable) }

// checkReclaims checks that each chosen reclaim descends from an entry of the same holder, and that
// no other holder's entry was chosen between the two. It does not use the values in tombstones.
func (x *witness) checkReclaims(c *chain) {
	for _, l := range c.links {
		if !isReclaim(l.entry) {
			continue
		}
		earlier := x.entries[keyBallot{nameKey, l.entry.Prev}]
		for earlier != nil && earlier.Tombstone {
			earlier = x.entries[keyBallot{nameKey, earlier.Prev}]
		}
		if earlier == nil || earlier.Value != l.entry.Value || c.between(earlier.Rev, l.entry.Rev) > 0 {
			x.w.fail("a name returned silently", "%s reclaimed it as %s, but was not its last holder", l.entry.Value, l.entry)
		}
	}
}
