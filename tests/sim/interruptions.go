package sim

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file interrupts a change of membership after one of its steps, and requires that an operator
// can then finish or undo it. All nodes are persistent, and there is no other fault.

// operatorTimeout bounds the time in which the operator must reach its goal, in milliseconds.
const operatorTimeout = 8000

// A change is a change of membership. Its nodes are named by letters.
type change struct {
	name string
	// size is the initial size. members bootstrap the cluster, and spares then join it.
	size            int
	members, spares string
	// room, unless 0, is Options.Room.
	room int64
	// prepare, unless nil, runs before the steps are counted, and begin is the first step. The
	// operator does the rest.
	prepare, begin func(*operator)
	// finished is the result of the change, and undone that of its reversal.
	finished, undone goal
	// newNodes has each set of new nodes that may fail permanently.
	newNodes []string
	// disks has the nodes that may lose their disks.
	disks string
}

// A mishap is the fault that interrupts a change. The zero value restarts all nodes.
type mishap struct {
	// lostDisk is the node that restarts with an empty disk.
	lostDisk string
	// failed has the new nodes that never return.
	failed string
}

// String describes the fault.
func (m mishap) String() string {
	switch {
	case m.lostDisk != "":
		return "disk-" + m.lostDisk
	case m.failed != "":
		return "failed-" + m.failed
	}
	return "restart"
}

// mishaps returns all faults that interrupt the change.
func (c *change) mishaps() []mishap {
	all := []mishap{{}}
	for _, name := range c.disks {
		all = append(all, mishap{lostDisk: string(name)})
	}
	for _, names := range c.newNodes {
		all = append(all, mishap{failed: names})
	}
	return all
}

// substitutes has the nodes that the operator starts instead of failed ones.
func (c *change) substitutes() string {
	last := slices.Max([]byte(c.members + c.spares + c.finished.members))
	count := 0
	for _, names := range c.newNodes {
		count = max(count, len(names))
	}
	return "abcdefghij"[last-'a'+1:][:count]
}

// An interruption determines one run.
type interruption struct {
	*change
	seed     uint64
	standbys bool
	mishap   mishap
	undoes   bool
	// step is the number of steps before the fault.
	step int
}

// String identifies the run among those of its seed.
func (i interruption) String() string {
	role, direction := "spares", "finish"
	if i.standbys {
		role = "standbys"
	}
	if i.undoes {
		direction = "undo"
	}
	return fmt.Sprintf("%s/%s/%s/%s/%d", i.name, role, i.mishap, direction, i.step)
}

// countStep counts a received message if it is a step of a change. The others only repeat or
// request a state.
func (w *world) countStep(b paxos.Body) {
	switch b.(type) {
	case paxos.ConfigPrepare, paxos.ConfigPromise, paxos.ConfigAccept, paxos.ConfigAccepted, paxos.ConfigChosen,
		paxos.Leave, paxos.LeaveReply, paxos.Difference, paxos.Fetched, paxos.Dispensable:
		w.steps++
	}
}

// countDurableStep counts a batch that has become durable if it changes the state of a member.
func (w *world) countDurableStep(batch []paxos.Write) {
	if slices.ContainsFunc(batch, func(x paxos.Write) bool { return x.Kind == paxos.WriteMember }) {
		w.steps++
	}
}

// countSteps returns the number of steps of the change without a fault.
func (i interruption) countSteps() (int, *Violation) {
	o := i.begin(nil)
	o.requireGoal()
	return o.w.steps, o.w.violation
}

// run returns the first violation of the run, or nil.
func (i interruption) run(trace io.Writer) *Violation {
	o := i.begin(trace)
	w := o.w
	for w.steps < i.step && w.violation == nil {
		w.runEvent()
	}
	if w.violation != nil {
		return w.violation
	}
	w.tracef("the change is interrupted by %s", i.mishap)
	if i.losesOnlyCopy(w) {
		return nil
	}
	w.forbidsBootstrap = true
	i.inject(o)
	o.cancelResize()
	o.idleUntil = w.now + operatorInterval // until the nodes have detected the fault
	o.goal = i.goal(w)
	o.requireGoal()
	if w.violation != nil {
		return w.verdict()
	}
	w.heal() // former members return too, and must revive no key
	w.requireProgress()
	if w.violation == nil {
		w.checkHistories()
	}
	return w.violation
}

// begin sets up the cluster with its keys, and begins the change.
func (i interruption) begin(trace io.Writer) *operator {
	hosts := int(slices.Max([]byte(i.members+i.spares+i.finished.members+i.substitutes()))-'a') + 1
	options := Options{Seed: i.seed, Size: i.size, Spares: hosts - i.size, Delay: 8, Late: 24, Disks: 1, Sync: 6, Calls: 1,
		Clock: 1_000_000,
		Marks: true, Provisional: true, Repairs: true, Leaves: true, Grows: true, BoundedLoss: true, Room: cmp.Or(i.room, ampleRoom)}
	if i.standbys {
		options.Standbys = 1
	}
	w := newWorld(options, trace)
	o, keys := &operator{w: w}, w.turnover
	for _, name := range i.members {
		w.hostOf(string(name)).start(i.size)
	}
	o.requireSettled()
	for _, name := range i.spares {
		o.start(w.hostOf(string(name)))
	}
	o.requireSettled()
	member := func(n uint64) *host { return w.hosts[n%uint64(len(i.members))] }
	keys.putUnevenly(member(i.seed+1), member(i.seed))
	keys.runWhile(60, func() bool { return !o.retired && (keys.created < 12 || i.room > 0) })
	if i.prepare != nil {
		i.prepare(o)
	}
	w.steps, o.goal = 0, i.finished
	if i.change.begin != nil {
		i.change.begin(o)
	}
	w.after(0, o.work)
	return o
}

// inject injects the fault.
func (i interruption) inject(o *operator) {
	w := o.w
	if i.mishap == (mishap{}) {
		for _, l := range w.runningNodes() {
			l.crash()
			l.joinsOnly = true
			w.restart(l.host, between(w.flt, 3, 80))
		}
	}
	for _, name := range i.mishap.lostDisk + i.mishap.failed {
		h := w.hostOf(string(name))
		if h.running != nil {
			h.running.crash()
		}
		h.wipe()
		if i.mishap.failed != "" {
			o.failed = append(o.failed, h)
		}
	}
}

// goal returns the goal after the fault, with substitutes for the failed nodes.
func (i interruption) goal(w *world) goal {
	g := i.finished
	if i.undoes {
		g = i.undone
	}
	for n, name := range i.mishap.failed {
		g.members = strings.Replace(g.members, string(name), i.substitutes()[n:n+1], 1)
	}
	return g
}

func (o *operator) requireSettled() {
	isSettled := func() bool { return o.w.witness.latest != nil && o.w.allConnected() && o.unsettled() == nil }
	if !o.w.await(progressTimeout, isSettled) {
		o.w.fail("no progress", "the nodes have not settled before the change")
	}
}

// requireGoal waits until the operator has reached its goal, and retires it.
func (o *operator) requireGoal() {
	isReached := func() bool {
		o.w.endIfAwaitingDirectories()
		return o.unreached() == nil
	}
	if !o.w.await(operatorTimeout, isReached) {
		o.w.fail("the operator cannot reach its goal", "%s", o.report())
	}
	o.retired = true
}
