package txn

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

var scheduleCount = flag.Int("txn.schedules", 150, "number of schedules in TestRandomSchedules")

// The keys of a schedule. Transactions always write the twins together, with the same value.
var (
	scheduleKeys = []paxos.Key{"a", "b", "c", "twin1", "twin2"}
	twins        = scheduleKeys[3:]
)

// An effect is what a call has observed or required, and what it has written. An empty value means
// no entry.
type effect struct {
	saw, wrote map[paxos.Key]paxos.Value
	isUnknown  bool
}

// serialModel accepts the histories that are strictly serializable.
var serialModel = porcupine.Model{
	Init: func() any { return [5]paxos.Value{} },
	Step: func(state, input, _ any) (bool, any) {
		values, e := state.([5]paxos.Value), input.(effect)
		for key, value := range e.saw {
			if values[slices.Index(scheduleKeys, key)] != value {
				return e.isUnknown, values
			}
		}
		for key, value := range e.wrote {
			values[slices.Index(scheduleKeys, key)] = value
		}
		return true, values
	},
}

// history records the calls of one schedule.
type history struct {
	t       *testing.T
	clock   atomic.Int64
	mu      sync.Mutex
	calls   []porcupine.Operation
	backups int
}

// record runs a call. One that fails with a definite error must have no effect, so it is left out.
func (h *history) record(f func() (effect, error)) error {
	began := h.clock.Add(1)
	e, err := f()
	ended := h.clock.Add(1)
	e.isUnknown = errors.Is(err, status.ErrIndeterminate)
	if e.isUnknown {
		ended = math.MaxInt64
	}
	if err == nil || e.isUnknown {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.calls = append(h.calls, porcupine.Operation{Input: e, Call: began, Return: ended})
	}
	return err
}

// A client makes random calls on one node.
type client struct {
	*labNode
	number  uint64
	history *history
	random  *rand.Rand
	writes  int
}

func (c *client) newValue() paxos.Value {
	c.writes++
	return paxos.Value(fmt.Sprintf("%d.%d", c.number, c.writes))
}

func (c *client) recordedGet(ctx context.Context, key paxos.Key) (e *paxos.Entry, err error) {
	err = c.history.record(func() (effect, error) {
		e, err = c.get(ctx, key)
		return effect{saw: map[paxos.Key]paxos.Value{key: valueOf(e)}}, err
	})
	return e, err
}

// someKeys returns some of the keys that are no twins.
func (c *client) someKeys(n int) (keys []paxos.Key) {
	for _, i := range c.random.Perm(3)[:n] {
		keys = append(keys, scheduleKeys[i])
	}
	return keys
}

// randomWrites returns up to two writes, or those of the twins.
func (c *client) randomWrites() (steps []Step, wrote map[paxos.Key]paxos.Value) {
	keys, value := c.someKeys(c.random.IntN(3)), c.newValue()
	if c.random.IntN(4) == 0 {
		keys = twins
	}
	wrote = map[paxos.Key]paxos.Value{}
	for _, key := range keys {
		s := set(key, value)
		if !slices.Contains(twins, key) && c.random.IntN(4) == 0 {
			s = Step{Kind: Delete, Key: key}
		}
		steps, wrote[key] = append(steps, s), s.Value
	}
	return steps, wrote
}

func (c *client) conditionalCommit(ctx context.Context) {
	steps, wrote := c.randomWrites()
	saw := map[paxos.Key]paxos.Value{}
	for _, key := range c.someKeys(c.random.IntN(3)) {
		e, err := c.recordedGet(ctx, key)
		if err != nil {
			return
		}
		steps, saw[key] = append(steps, Step{Kind: IfRev, Key: key, Rev: revOf(e)}), valueOf(e)
	}
	_ = c.history.record(func() (effect, error) { return effect{saw: saw, wrote: wrote}, c.commit(ctx, steps...) })
}

func (c *client) plannedCommit(ctx context.Context) {
	reads := c.someKeys(1 + c.random.IntN(3))
	_ = c.history.record(func() (e effect, err error) {
		err = c.Node.Run(ctx, c.labNode, reads, func(entries []*paxos.Entry) (steps []Step, _ error) {
			e.saw = map[paxos.Key]paxos.Value{}
			for i, key := range reads {
				e.saw[key] = valueOf(entries[i])
			}
			steps, e.wrote = c.randomWrites()
			return steps, nil
		})
		return e, err
	})
}

// plainWrite puts, swaps, deletes or releases a key.
func (c *client) plainWrite(ctx context.Context) {
	key := c.someKeys(1)[0]
	old, err := c.recordedGet(ctx, key)
	if err != nil {
		return
	}
	r := paxos.Request{Kind: paxos.Swap, Key: key, Rev: revOf(old), Value: c.newValue(), Ties: []paxos.Tie{paxos.Mutable}}
	saw := map[paxos.Key]paxos.Value{key: valueOf(old)}
	switch n := c.random.IntN(3); {
	case old == nil:
		r.Kind = paxos.Put
	case n == 0:
		r.Kind, r.Value = paxos.Delete, ""
	case n == 1: // it erases any value of the tenure
		r.Kind, r.Rev, r.Value, saw = paxos.Release, old.Since(), "", nil
	}
	_ = c.history.record(func() (effect, error) {
		result, err := c.run(ctx, c.labNode, r)
		if err == nil && result.Kind == paxos.Indeterminate {
			err = status.ErrIndeterminate
		}
		if err == nil && !result.Mine {
			return effect{saw: map[paxos.Key]paxos.Value{key: valueOf(result.Entry)}}, nil
		}
		return effect{saw: saw, wrote: map[paxos.Key]paxos.Value{key: r.Value}}, err
	})
}

func (c *client) backup(ctx context.Context) {
	id := []byte(c.newValue())
	since, err0 := Pause(ctx, c.labNode, id)
	first, err1 := c.recordedGet(ctx, twins[0])
	second, err2 := c.recordedGet(ctx, twins[1])
	still, err3 := Pause(ctx, c.labNode, id)
	if errors.Join(err0, err1, err2, err3, Resume(ctx, c.labNode, id)) == nil && since == still {
		assert.Equal(c.history.t, valueOf(first), valueOf(second), "a backup has a part of a transaction")
		c.history.mu.Lock()
		defer c.history.mu.Unlock()
		c.history.backups++
	}
}

func (c *client) makeCalls() error {
	calls := []func(context.Context){c.conditionalCommit, c.conditionalCommit, c.plannedCommit, c.plannedCommit, c.plainWrite, c.plainWrite, c.backup}
	for range 8 {
		ctx, cancel := context.WithTimeout(c.ctx, time.Duration(1+c.random.IntN(2000))*time.Millisecond)
		calls[c.random.IntN(len(calls))](ctx)
		_, _ = c.recordedGet(ctx, scheduleKeys[c.random.IntN(len(scheduleKeys))])
		cancel()
	}
	return nil
}

// schedule delivers operations in random order until the calls have ended. It also pauses and kills
// nodes, loses operations and replies, and starts sweeps.
func (l *lab) schedule(random *rand.Rand, calls []*call) {
	var paused *labNode
	for slices.ContainsFunc(calls, func(c *call) bool { l.waiting(); return !c.isDone() }) {
		waiting := slices.DeleteFunc(l.waiting(), func(op *operation) bool { return op.node == paused })
		node := l.nodes[random.IntN(len(l.nodes))]
		switch n := random.IntN(1000); {
		case n < 2:
			node.kill()
		case n < 30:
			paused = node
		case n < 50:
			paused = nil
		case n < 60:
			node.Sweep(node, l.intents())
		case n < 120 || len(waiting) == 0:
			time.Sleep(time.Duration(1+random.IntN(60)) * time.Millisecond)
		default:
			l.deliverOrLose(random, waiting[random.IntN(len(waiting))])
		}
	}
}

func (l *lab) deliverOrLose(random *rand.Rand, op *operation) {
	n := random.IntN(100)
	switch {
	case op.abandoned && n < 30:
		l.drop(op)
	case n == 0 && op.request.Writes(): // overtaken too often to know the outcome
		l.drop(op)
		if random.IntN(2) == 0 {
			l.execute(op)
		}
		op.result <- paxos.Result{Kind: paxos.Indeterminate}
	default:
		l.deliver(op)
	}
}

func TestRandomSchedules(t *testing.T) {
	var commits, aborts, backups uint64
	for seed := range uint64(*scheduleCount) {
		h := &history{t: t}
		inLab(t, nil, func(l *lab) {
			var calls []*call
			for i := range uint64(4) {
				if i < 2 || seed%3 > 0 { // otherwise three clients share the queues of a node
					l.newNode()
				}
				c := &client{labNode: l.nodes[len(l.nodes)-1], number: i, history: h, random: rand.New(rand.NewPCG(seed, i+1))}
				if i == 0 && seed%2 == 0 { // for this node every pause has expired
					c.skew = 2 * PausePatience
				}
				calls = append(calls, start(c.makeCalls))
			}
			l.schedule(rand.New(rand.NewPCG(seed, 0)), calls)
			for _, n := range l.nodes {
				assert.Empty(l.t, n.queues.byKey)
				n.kill()
				commits, aborts = commits+n.stats.Commits.Load(), aborts+n.stats.Aborts.Load()
			}
			last := &client{labNode: l.newNode(), history: h}
			last.sweepAll()
			for _, key := range scheduleKeys {
				require.NoError(l.t, last.do(func() error {
					_, err := last.recordedGet(last.ctx, key)
					return err
				}))
			}
		})
		require.False(t, t.Failed(), "seed %d", seed)
		require.True(t, porcupine.CheckOperations(serialModel, h.calls), "seed %d is not strictly serializable", seed)
		backups += uint64(h.backups)
	}
	t.Logf("%d commits, %d aborts, %d backups", commits, aborts, backups)
	require.Greater(t, min(commits, aborts, backups), uint64(*scheduleCount))
}
