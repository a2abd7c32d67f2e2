//go:build linux

package chaos

import (
	"errors"
	"os"
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/lan"
)

// inflict causes the faults of a plan. It returns when the last one is over.
func (w *world) inflict(plan []fault) {
	type end struct {
		at   time.Duration
		over func()
	}
	var ends []end
	began := time.Now()
	for len(plan)+len(ends) > 0 {
		w.seeVotes()
		slices.SortStableFunc(ends, func(a, b end) int { return int(a.at - b.at) })
		if len(ends) > 0 && (len(plan) == 0 || ends[0].at < plan[0].at) {
			time.Sleep(time.Until(began.Add(ends[0].at)))
			ends[0].over()
			ends = ends[1:]
			continue
		}
		f := plan[0]
		plan = plan[1:]
		time.Sleep(time.Until(began.Add(f.at)))
		if w.data.Exists() {
			w.seeMerges()
		}
		over := w.begin(f)
		if over == nil {
			w.count["left out"]++
			continue
		}
		w.count[f.kind]++
		ends = append(ends, end{f.at + f.long, over})
	}
}

// begin begins a fault. It returns what ends it, or nil if it may not begin.
func (w *world) begin(f fault) (over func()) {
	x, y := f.x, f.y
	between := func(from, to int) bool { return from == x && to == y || from == y && to == x }
	of := func(from, to int) bool { return from == x || to == x }
	switch f.kind {
	case "cut":
		return w.disturbPaths(f.kind, between, lan.Path{Cut: true})
	case "oneway":
		return w.disturbPaths(f.kind, func(from, to int) bool { return from == x && to == y }, lan.Path{Cut: true})
	case "isolate":
		return w.disturbPaths(f.kind, of, lan.Path{Cut: true})
	case "slow": // so that packets overtake each other
		most := time.Duration(f.amount * f.amount * float64(400*time.Millisecond))
		return w.disturbPaths(f.kind, of, lan.Path{Delay: most / 4, Jitter: most * 3 / 4})
	case "lossy":
		return w.disturbPaths(f.kind, between, lan.Path{Loss: 0.3 * f.amount, Duplication: 0.3 * f.amount})
	case "damage":
		return w.damageOwnValues()
	case "outage": // all machines lose power
		return w.kill(f.kind, slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return h.busy }))
	}
	if x >= len(w.hosts) || w.hosts[x].busy {
		return nil
	}
	switch h := w.hosts[x]; f.kind {
	case "pause":
		end := w.disturb(x, all, f.kind)
		w.set(h, h.node, true)
		h.node.Pause()
		return func() {
			h.node.Continue()
			w.set(h, h.node, false)
			end()
		}
	case "resize":
		return w.resize(h)
	case "clock":
		w.setClock(h, time.Duration((2*f.amount-1)*float64(maxClockOffset)))
		return func() { w.setClock(h, 0) }
	default:
		return w.kill(f.kind, []*host{h})
	}
}

// disturbPaths applies a fault of the network to the paths that it is on.
func (w *world) disturbPaths(kind string, on func(from, to int) bool, p lan.Path) (over func()) {
	var ends []func()
	for i := range w.Len() {
		for j := range i {
			if on(i, j) || on(j, i) {
				ends = append(ends, w.disturb(i, j, kind))
			}
		}
	}
	number := len(w.disturbances)
	w.touches[number] = func(from, to int) lan.Path {
		if on(from, to) {
			return p
		}
		return lan.Path{}
	}
	w.setPaths()
	return func() {
		delete(w.touches, number)
		w.setPaths()
		for _, end := range ends {
			end()
		}
	}
}

// setPaths sets each path to the sum of the faults.
func (w *world) setPaths() {
	for i := range w.Len() {
		for j := range w.Len() {
			var p lan.Path
			for _, f := range w.touches {
				add := f(i, j)
				p = lan.Path{Cut: p.Cut || add.Cut, Loss: max(p.Loss, add.Loss), Duplication: max(p.Duplication, add.Duplication),
					Delay: max(p.Delay, add.Delay), Jitter: max(p.Jitter, add.Jitter)}
			}
			w.Set(i, j, p)
		}
	}
}

// kill ends nodes with SIGKILL, and starts them again in random order when the fault is over.
// Without disks they lose their memory. Only one may at a time: see complete.
func (w *world) kill(kind string, hosts []*host) (over func()) {
	if (!w.o.disk || kind == "wipe") && !w.complete() {
		return nil
	}
	var ends []func()
	for _, h := range hosts {
		ends = append(ends, w.disturb(h.index, all, kind))
		if h.back != nil { // it has not voted since its last restart, and the new disturbance takes over
			h.back()
			h.back = nil
		}
		require.True(w.t, h.node.Running(), "%s ended by itself: %s", h.node.Name, h.node.Logs.Excerpt())
		n := h.node
		w.set(h, nil, true)
		n.Kill()
	}
	for _, h := range hosts {
		switch kind {
		case "wipe":
			require.NoError(w.t, errors.Join(os.RemoveAll(h.disk), os.RemoveAll(h.journals), os.Mkdir(h.journals, 0o700)))
		case "crash", "outage":
			w.cutPower(h)
		}
	}
	return func() {
		for _, i := range w.random.Perm(len(hosts)) {
			w.set(hosts[i], w.startNode(hosts[i]), false)
			hosts[i].back = ends[i]
		}
	}
}

// set tells the clients which node runs on a machine.
func (w *world) set(h *host, n *cluster.Node, busy bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	h.node, h.busy = n, busy
}

// complete says whether every seat is held by a node that votes and that all are connected to, and
// no cut hides that this changes. Then one node may lose its memory: the cluster tolerates the loss
// of a minority.
func (w *world) complete() bool {
	w.seeVotes()
	for _, d := range w.disturbances {
		if d.to == 0 && d.why != "slow" && d.why != "lossy" {
			return false
		}
	}
	if w.o.resize && w.settledSize() == 0 {
		return false
	}
	return !slices.ContainsFunc(w.hosts, func(h *host) bool { return !votes(h.node) || len(h.node.Cluster().Nodes) < len(w.hosts) })
}

// seeVotes ends the disturbances by restarts of nodes that vote again, or need not.
func (w *world) seeVotes() {
	for _, h := range w.hosts {
		if h.back != nil && !h.busy && votes(h.node) {
			h.back()
			h.back = nil
		}
	}
}

func votes(n *cluster.Node) bool { return votesOrIsSpare(n.Name, n.Cluster()) }

// votesOrIsSpare reports whether a node has recovered, by its own view. One that has lost its state
// is no member until it has replaced its former incarnation, but its name still has the seat.
func votesOrIsSpare(name string, view agent.Cluster) bool {
	return view.Quorum && len(view.Unmerged) == 0 && (view.Voting || !slices.Contains(view.Seats, name))
}
