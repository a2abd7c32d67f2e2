package roster

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

var errFailed = errors.New("the operation has failed, and a write may still take effect")

// world is a linearizable store, with nodes whose operations a seed interleaves.
type world struct {
	random  *rand.Rand
	nodes   []*node
	entries map[Key]Entry
	// tiedTo has, by rev, the entry to which an entry is tied.
	tiedTo map[paxos.Rev]Entry
	// keys has every key that has had an entry, in the order of a listing.
	keys    []Key
	counter uint64
	// delayed has the failed writes that have not taken effect yet.
	delayed   []func()
	hasFaults bool
	violation error
}

func newWorld(seed uint64) *world {
	w := &world{random: rand.New(rand.NewPCG(seed, 0)), hasFaults: true,
		entries: make(map[Key]Entry), tiedTo: make(map[paxos.Rev]Entry)}
	w.put(Key{Type: Kind}, "", Entry{})
	return w
}

// fault reports true once in n calls, for as long as the world has faults.
func (w *world) fault(n int) bool { return w.hasFaults && w.random.IntN(n) == 0 }

func (w *world) put(key Key, value string, tiedTo Entry) Entry {
	if !slices.Contains(w.keys, key) {
		w.keys = slices.Insert(w.keys, w.random.IntN(len(w.keys)+1), key)
	}
	if !w.entries[key].Exists() {
		w.counter++
		rev := paxos.Rev{Counter: w.counter}
		w.entries[key], w.tiedTo[rev] = Entry{key, value, rev}, tiedTo
	}
	return w.entries[key]
}

func (w *world) release(e Entry) {
	if !e.Exists() || w.entries[e.Key] != e {
		return
	}
	delete(w.entries, e.Key)
	for _, n := range w.nodes {
		if n.written == e {
			w.violation = fmt.Errorf("lost keys: node %s has not left the generation that was released", n.name)
		}
	}
}

// writeUserKey returns the generation to which a user's put ties its entry.
func (w *world) writeUserKey() Entry { return w.put(Key{Type: Generation}, "", Entry{}) }

// sweep erases the entries whose tie is gone.
func (w *world) sweep() {
	for key, e := range w.entries {
		if tie := w.tiedTo[e.Rev]; w.entries[tie.Key] != tie {
			delete(w.entries, key)
		}
	}
}

// applyDelayed lets one of the delayed writes take effect.
func (w *world) applyDelayed() {
	i := w.random.IntN(len(w.delayed))
	w.delayed[i]()
	w.delayed = slices.Delete(w.delayed, i, i+1)
}

// step runs one node up to its next operation, unless it is partitioned.
func (w *world) step() {
	switch {
	case len(w.delayed) > 0 && w.fault(60):
		w.applyDelayed()
	case w.fault(4):
		w.sweep()
	case w.fault(20):
		w.writeUserKey() // as a restore does, without a supervisor
	}
	n := w.nodes[w.random.IntN(len(w.nodes))]
	switch {
	case n.partitionedFor > 0:
		n.partitionedFor--
	case w.fault(12):
		n.partitionedFor = w.random.IntN(50)
	default:
		_, n.isRunning = n.resume()
	}
}

// node implements Store. It runs as a coroutine, which pauses before each operation.
type node struct {
	*world
	name      string
	resume    func() (struct{}, bool)
	yield     func(struct{}) bool
	isRunning bool
	// partitionedFor is the number of its steps that the node skips.
	partitionedFor int
	// isReliable exempts the node's operations from failures.
	isReliable bool
	// written is the generation of the keys that the node has written since its last clean stop.
	written Entry
}

// errStopped unwinds a coroutine that has not finished.
var errStopped = errors.New("the schedule is over")

// start adds a node that runs a program.
func (w *world) start(program func(*node)) (stop func()) {
	n := &node{world: w, name: fmt.Sprint(len(w.nodes)), isRunning: true}
	w.nodes = append(w.nodes, n)
	n.resume, stop = iter.Pull(func(yield func(struct{}) bool) {
		defer func() {
			if cause := recover(); cause != nil && cause != errStopped {
				panic(cause)
			}
		}()
		n.yield = yield
		program(n)
	})
	return stop
}

func (n *node) pause() {
	if !n.yield(struct{}{}) {
		panic(errStopped)
	}
}

// fails pauses, and reports whether the next operation fails.
func (n *node) fails(onceIn int) bool {
	n.pause()
	return !n.isReliable && n.fault(onceIn)
}

// write applies a write. If that fails, it takes effect now, later or never.
func (n *node) write(apply func()) error {
	if !n.fails(6) {
		apply()
		return nil
	}
	switch n.random.IntN(4) {
	case 0:
		apply()
	case 1, 2:
		n.delayed = append(n.delayed, apply)
	}
	return errFailed
}

func (n *node) Get(_ context.Context, key Key) (Entry, error) {
	if n.fails(40) {
		return Entry{}, errFailed
	}
	return n.entries[key], nil
}

func (n *node) Put(_ context.Context, key Key, value string, tiedTo Entry) (Entry, error) {
	if err := n.write(func() { n.put(key, value, tiedTo) }); err != nil {
		return Entry{}, err
	}
	return n.entries[key], nil
}

func (n *node) Release(_ context.Context, e Entry) error {
	return n.write(func() { n.release(e) })
}

// Registrations finds the keys first and reads them one by one, as a listing may.
func (n *node) Registrations(ctx context.Context) (found []Entry, _ error) {
	n.pause()
	isUnlisted := func(key Key) bool { return key.Type != Registration || !n.entries[key].Exists() }
	for _, key := range slices.DeleteFunc(slices.Clone(n.keys), isUnlisted) {
		e, err := n.Get(ctx, key)
		if err != nil {
			return nil, err
		}
		if e.Exists() {
			found = append(found, e)
		}
	}
	return found, nil
}
