package sim

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// world is a running schedule: the simulated time, the event queue and the hosts. The network,
// faults, clients, disks, watchers and raises have separate random sources, so that reducing one of
// them changes the rest of the schedule little.
type world struct {
	opt                          Options
	net, flt, cli, dsk, wch, tok *rand.Rand

	now   int64
	seq   uint64
	queue containers.Heap[event, *event]

	hosts []*host
	// open[a][b] reports whether messages pass from host a to host b.
	open [][]bool
	// closedAt[a][b] is when that direction was last blocked.
	closedAt [][]int64
	// hideDisconnects keeps the nodes from detecting lost connections.
	hideDisconnects bool
	// slow[a][b] is until when messages from host a to host b are delayed.
	slow [][]int64

	keys     []paxos.Key
	calls    []*call
	clients  []*client
	turnover *turnover
	pending  int // clients that have calls left or in flight
	// puts finds the call that put a value.
	puts map[paxos.Value]*call
	// unsettled are the changes of operations that ended as indeterminate.
	unsettled []unsettled
	pids      []*pid
	holders   []*holder
	raises    []*raise
	lockers   []*locker
	// listers finds a lister by the round of its request. listingRounds is the last of those.
	listers       map[uint64]*lister
	listingRounds uint64
	// surveys are the running surveys.
	surveys []*survey
	// lockedAt is when the lock was last acquired.
	lockedAt   int64
	clockJumps []clockJump

	// txns is nil unless the schedule has transactions.
	txns *transactions

	damage  damage
	witness *witness
	outs    []*paxos.Output

	// lastWork is the last message that an idle cluster would not send: see requireQuiet.
	lastWork work

	// steps counts the steps of changes of membership: see countStep.
	steps int
	// forbidsBootstrap is set if no fault justifies a second cluster.
	forbidsBootstrap bool
	// awaitsDirectoriesSince is 0, or since when a node has waited: see endIfAwaitingDirectories.
	awaitsDirectoriesSince int64
	// hasRequestedResize is set by the first resize, which may vacate seats.
	hasRequestedResize bool
	// absentSince and fixedMemory are 0 outside runLongAbsence. They are its start, and the limit
	// of each node in bytes.
	absentSince, fixedMemory int64

	faulty bool
	// calm disables sweeps, from calmAt on: see requireErasures.
	calm   bool
	calmAt int64
	// dropChosen drops all Chosen messages.
	dropChosen bool
	// dropInventories keeps the feeds from catching up.
	dropInventories bool
	// noErasureBefore, unless 0, is the time that the clocks of a quorum must reach before any
	// erasure starts.
	noErasureBefore int64
	violation       *Violation
	trace           io.Writer
	stats           Stats
	// follows has the state that each conditional put names, by its value.
	follows map[paxos.Value]paxos.Ballot
}

func newWorld(o Options, trace io.Writer) *world {
	w := &world{opt: o, trace: trace, faulty: true,
		net:  rand.New(rand.NewPCG(o.Seed, 1)),
		flt:  rand.New(rand.NewPCG(o.Seed, 2)),
		cli:  rand.New(rand.NewPCG(o.Seed, 3)),
		dsk:  rand.New(rand.NewPCG(o.Seed, 4)),
		wch:  rand.New(rand.NewPCG(o.Seed, 5)),
		tok:  rand.New(rand.NewPCG(o.Seed, 6)),
		puts: make(map[paxos.Value]*call), listers: make(map[uint64]*lister)}
	w.witness, w.turnover = newWitness(w), &turnover{w: w}
	w.damage = damage{random: rand.New(rand.NewPCG(o.Seed, 8)), destroyed: make(map[keyBallot]bool)}
	w.keys = slices.Clone(sameSlotKeys[:o.Keys])
	for i := 1; i < o.Keys && o.Watchers > 0; i += 2 {
		w.keys[i] = paxos.Key(fmt.Sprint("x-", i)) // in another hash slot, so that snapshots span several
	}
	n := o.Size + o.Spares
	for i := 0; i < n; i++ {
		h := &host{w: w, index: i, name: string(rune('a' + i))}
		if w.dsk.Float64() < o.Disks {
			h.disk = &disk{}
		}
		h.released = o.Released > 0 && w.dsk.Float64() < o.Released
		w.hosts = append(w.hosts, h)
		row := make([]bool, n)
		for j := range row {
			row[j] = true
		}
		w.open = append(w.open, row)
		w.slow = append(w.slow, make([]int64, n))
		w.closedAt = append(w.closedAt, make([]int64, n))
	}
	return w
}

// sameSlotKeys are keys of one hash slot: collecting one raises the floor of all, and a merge
// splits them into chunks.
var sameSlotKeys = func() [maxKeys]paxos.Key {
	mates := [maxKeys]paxos.Key{"x"}
	for i, n := 1, 0; n < maxKeys-1; i++ {
		if k := paxos.Key(fmt.Sprint("x", i)); paxos.SlotOf(k) == paxos.SlotOf("x") {
			n++
			mates[n] = k
		}
	}
	return mates
}()

// Violation is a failed check.
type Violation struct {
	// Rule names the check. Its text is the same in every run.
	Rule string
	// What describes the case.
	What string
	// At is the simulated time, in milliseconds.
	At int64
}

// Error formats the violation.
func (v *Violation) Error() string { return fmt.Sprintf("%s: %s (at %d ms)", v.Rule, v.What, v.At) }

// fail records the first violation. The schedule stops at the next event.
func (w *world) fail(rule, format string, args ...any) {
	if w.violation == nil {
		w.violation = &Violation{Rule: rule, What: fmt.Sprintf(format, args...), At: w.now}
		w.tracef("VIOLATION %s", w.violation.Error())
	}
}

func (w *world) tracef(format string, args ...any) {
	if w.trace != nil {
		fmt.Fprintf(w.trace, "%6d  %s\n", w.now, fmt.Sprintf(format, args...))
	}
}

// after runs f in ms milliseconds.
func (w *world) after(ms int64, f func()) {
	w.seq++
	w.queue.Push(event{at: w.now + ms, seq: w.seq, f: f})
}

// maxEvents stops a schedule that never terminates. It is far more than any other needs.
const maxEvents = 500_000

// runUntil runs the events up to the time end.
func (w *world) runUntil(end int64) {
	for w.violation == nil && len(w.queue) > 0 && w.queue[0].at <= end {
		w.runEvent()
	}
	w.now = end
}

// runEvent runs the next event.
func (w *world) runEvent() {
	e := w.queue.Pop()
	w.now = e.at
	w.stats.Events++
	if w.stats.Events > maxEvents {
		w.fail("no end", "%d events", w.stats.Events)
	}
	e.f()
}

// event is a scheduled function call.
type event struct {
	at  int64
	seq uint64
	f   func()
}

// Before orders events by time, and then by the order in which they were scheduled.
func (e *event) Before(o *event) bool { return e.at < o.at || e.at == o.at && e.seq < o.seq }

func between(r *rand.Rand, low, high int64) int64 { return low + r.Int64N(high-low+1) }
