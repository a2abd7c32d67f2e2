package txn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A lab runs nodes on linearizable registers, in virtual time. An operation takes effect only when
// the test delivers it, so the test chooses the interleaving. The core's own suites show that it
// implements such registers.
type lab struct {
	t       *testing.T
	mu      sync.Mutex
	entries map[paxos.Key]*paxos.Entry
	counter uint64
	pending []*operation
	nodes   []*labNode
	// lost is a key whose reads fail if they need its value.
	lost paxos.Key
}

type operation struct {
	node    *labNode
	request paxos.Request
	result  chan paxos.Result
	// abandoned is set once the caller has stopped waiting. The operation may still take effect.
	abandoned bool
}

// labNode implements Bucket.
type labNode struct {
	*Node
	lab     *lab
	id      int
	kill    context.CancelFunc
	stats   status.TxnStats
	learned map[paxos.Key]*paxos.Entry
	records int
	// skew is the error of its estimate of the time.
	skew time.Duration
	// maxBytes, unless it is zero, replaces the default limit.
	maxBytes int
}

var errKilled = errors.New("the node was killed")

// inLab runs f with a new lab that has the given values.
func inLab(t *testing.T, values map[string]string, f func(*lab)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		l := &lab{t: t, entries: map[paxos.Key]*paxos.Entry{}}
		for _, key := range slices.Sorted(maps.Keys(values)) {
			l.apply(paxos.Request{Kind: paxos.Put, Key: paxos.Key(key), Value: paxos.Value(values[key]), Ties: []paxos.Tie{paxos.Mutable}})
		}
		defer func() {
			for _, n := range l.nodes {
				n.kill()
			}
			time.Sleep(time.Second) // until the waits have noticed
		}()
		f(l)
	})
}

func (l *lab) newNode() *labNode {
	ctx, kill := context.WithCancel(context.Background())
	n := &labNode{lab: l, id: len(l.nodes), kill: kill, learned: map[paxos.Key]*paxos.Entry{}}
	n.Node = NewNode(ctx, &n.stats)
	l.nodes = append(l.nodes, n)
	return n
}

// apply is the decision table of the core.
func (l *lab) apply(r paxos.Request) paxos.Result {
	l.counter++
	cur, rev := l.entries[r.Key], paxos.Rev{Counter: l.counter, Proposer: paxos.NodeID{Name: "lab", Incarnation: 7}}
	switch {
	case r.Kind == paxos.Put && cur == nil:
		l.entries[r.Key] = &paxos.Entry{Rev: rev, Value: r.Value, Ties: r.Ties}
		return paxos.Result{Kind: paxos.Found, Entry: l.entries[r.Key], Mine: true}
	case cur == nil:
		return paxos.Result{Kind: paxos.NotFound}
	case r.Kind == paxos.Swap && cur.Rev == r.Rev:
		l.entries[r.Key] = &paxos.Entry{Rev: rev, Prev: cur.Rev, Value: r.Value, Ties: cur.Ties, Lineage: &paxos.Lineage{Since: cur.Since()}}
		return paxos.Result{Kind: paxos.Found, Entry: l.entries[r.Key], Mine: true}
	case r.Kind == paxos.Delete && cur.Rev == r.Rev, r.Kind == paxos.Release && cur.Since() == r.Rev:
		delete(l.entries, r.Key)
		return paxos.Result{Kind: paxos.NotFound, Mine: true}
	}
	return paxos.Result{Kind: paxos.Found, Entry: cur}
}

func (n *labNode) Run(ctx context.Context, r paxos.Request) (paxos.Result, error) {
	if n.ctx.Err() != nil {
		return paxos.Result{}, errKilled
	}
	if ctx.Err() != nil {
		return paxos.Result{}, context.Cause(ctx)
	}
	l, op := n.lab, &operation{node: n, request: r, result: make(chan paxos.Result, 1)}
	l.mu.Lock()
	l.pending = append(l.pending, op)
	l.mu.Unlock()
	err := errKilled
	select {
	case result := <-op.result:
		if r.Kind == paxos.Get && r.Key == l.lost && !r.WithoutValue {
			return paxos.Result{}, status.ErrDamaged
		}
		return result, nil
	case <-ctx.Done():
		err = context.Cause(ctx)
	case <-n.ctx.Done():
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	op.abandoned = true
	if r.Kind != paxos.Get {
		err = status.Indeterminate(err)
	}
	return paxos.Result{}, err
}

func (n *labNode) Begin(ctx context.Context, r paxos.Request) Pending { return Go(ctx, n, r) }

func (n *labNode) Known(key paxos.Key) *paxos.Entry {
	n.lab.mu.Lock()
	defer n.lab.mu.Unlock()
	return n.learned[key]
}

func (n *labNode) IsPermanent(e *paxos.Entry) bool { return len(e.Ties) == 0 }

func (n *labNode) ResolveTies(_ context.Context, ties []paxos.Tie) ([]paxos.Tie, error) {
	return ties, nil
}

// AwaitPermit grants every permit at once, because safety must not depend on permits.
func (n *labNode) AwaitPermit(context.Context, paxos.Key) (func(), error) { return func() {}, nil }
func (n *labNode) PauseKey() paxos.Key                                    { return "_pause" }
func (n *labNode) MaxBytes() int                                          { return cmp.Or(n.maxBytes, 100) }

func (n *labNode) AwaitQueue(ctx context.Context, ready <-chan struct{}) error {
	select {
	case <-ready:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (n *labNode) Now(context.Context) (time.Time, error) { return time.Now().Add(n.skew), nil }

func (n *labNode) NewRecordKey() paxos.Key {
	n.lab.mu.Lock()
	defer n.lab.mu.Unlock()
	n.records++
	return paxos.Key(fmt.Sprintf("_record%d.%d", n.id, n.records))
}

// waiting returns the undelivered operations, in an order that does not depend on the Go scheduler.
func (l *lab) waiting() []*operation {
	synctest.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	slices.SortStableFunc(l.pending, func(x, y *operation) int {
		return cmp.Or(cmp.Compare(x.node.id, y.node.id), cmp.Compare(x.request.Key, y.request.Key), cmp.Compare(x.request.Kind, y.request.Kind))
	})
	return slices.Clone(l.pending)
}

// drop removes an operation without an effect. Its caller waits until it is canceled.
func (l *lab) drop(op *operation) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pending = slices.DeleteFunc(l.pending, func(other *operation) bool { return other == op })
}

// execute lets an operation take effect, and returns its result without sending it.
func (l *lab) execute(op *operation) paxos.Result {
	l.drop(op)
	l.mu.Lock()
	defer l.mu.Unlock()
	result := l.apply(op.request)
	if !result.Entry.IsIntent() {
		op.node.learned[op.request.Key] = result.Entry
	}
	return result
}

func (l *lab) deliver(op *operation) { op.result <- l.execute(op) }

// deliverUntil delivers the operations that pass a filter, and lets time pass when there is none,
// until done returns true. It returns the time that this took.
func (l *lab) deliverUntil(done func() bool, passes func(*operation) bool) time.Duration {
	l.t.Helper()
	began := time.Now()
	for range 100_000 {
		waiting := l.waiting()
		if done() {
			return time.Since(began)
		}
		if i := slices.IndexFunc(waiting, passes); i >= 0 {
			l.deliver(waiting[i])
		} else {
			time.Sleep(min(time.Millisecond+time.Since(began)/20, 100*time.Millisecond))
		}
	}
	l.t.Fatal("no progress")
	return 0
}

func (n *labNode) owns(op *operation) bool { return op.node == n }

// A call is a function that runs in the background.
type call struct {
	done chan struct{}
	err  error
}

func start(f func() error) *call {
	c := &call{done: make(chan struct{})}
	go func() {
		defer close(c.done)
		c.err = f()
	}()
	return c
}

func (c *call) isDone() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

// do runs f to its end, and delivers only this node's operations meanwhile.
func (n *labNode) do(f func() error) error {
	c := start(f)
	n.lab.deliverUntil(c.isDone, n.owns)
	return c.err
}

func (n *labNode) commit(ctx context.Context, steps ...Step) error {
	return n.Node.Run(ctx, n, nil, func([]*paxos.Entry) ([]Step, error) { return steps, nil })
}

// startCommit starts a transaction, and delivers its operations up to the first for which stop
// returns true.
func (n *labNode) startCommit(stop func(paxos.Request) bool, steps ...Step) *call {
	n.lab.t.Helper()
	c := start(func() error { return n.commit(n.ctx, steps...) })
	stops := func(op *operation) bool { return n.owns(op) && stop(op.request) }
	passes := func(op *operation) bool { return n.owns(op) && !stop(op.request) }
	n.lab.deliverUntil(func() bool {
		waiting := n.lab.waiting()
		return slices.ContainsFunc(waiting, stops) && !slices.ContainsFunc(waiting, passes)
	}, passes)
	return c
}

// finish delivers the remaining operations of a call.
func (n *labNode) finish(c *call) error {
	n.lab.deliverUntil(c.isDone, n.owns)
	return c.err
}

func (n *labNode) get(ctx context.Context, key paxos.Key) (*paxos.Entry, error) {
	return liveEntry(n.run(ctx, n, paxos.Request{Kind: paxos.Get, Key: key}))
}

// read returns the values of keys, one after the other.
func (n *labNode) read(keys ...paxos.Key) map[string]string {
	values := map[string]string{}
	for _, key := range keys {
		if err := n.do(func() error {
			e, err := n.get(n.ctx, key)
			if e != nil {
				values[string(key)] = string(e.Value)
			}
			return err
		}); err != nil {
			n.lab.t.Fatal(err)
		}
	}
	return values
}

// intents returns the intents and records.
func (l *lab) intents() map[paxos.Key]*paxos.Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	found := maps.Clone(l.entries)
	maps.DeleteFunc(found, func(_ paxos.Key, e *paxos.Entry) bool { return !e.IsIntent() })
	return found
}

// sweepAll runs a sweep each second until no intent or record is left, and returns the time that
// this took.
func (n *labNode) sweepAll() time.Duration {
	l := n.lab
	var next time.Time
	return l.deliverUntil(func() bool {
		if time.Now().After(next) {
			n.Sweep(n, l.intents())
			next = time.Now().Add(time.Second)
		}
		return len(l.intents()) == 0
	}, n.owns)
}

func set(key paxos.Key, value paxos.Value) Step { return Step{Kind: Set, Key: key, Value: value} }

func (l *lab) ifUnchanged(key paxos.Key) Step {
	return Step{Kind: IfRev, Key: key, Rev: revOf(l.entries[key])}
}

func (l *lab) ifHeld(key paxos.Key) Step {
	return Step{Kind: IfHeld, Key: key, Token: l.entries[key].Since().Counter}
}

// release erases a key as a tie does, without waiting for an intent.
func (l *lab) release(key paxos.Key) {
	l.apply(paxos.Request{Kind: paxos.Release, Key: key, Rev: l.entries[key].Since()})
}

func isIntentValue(v paxos.Value) bool {
	return strings.HasPrefix(string(v), intentHeader)
}

// locks matches the lock of a key.
func locks(key paxos.Key) func(paxos.Request) bool {
	return func(r paxos.Request) bool { return r.Key == key && isIntentValue(r.Value) }
}

// decides matches the write that commits a transaction.
func decides(r paxos.Request) bool { return r.Swaps() && !isIntentValue(r.Value) }

func (n *labNode) HasOverwriteRoom() bool { return true }
