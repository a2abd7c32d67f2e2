package txn

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// patience is how long other requests wait for the owner of an intent before they abort its
// transaction. It rises with the aborts of a transaction, so that a slow one finishes eventually.
type patience uint8

const (
	// preemptible is the patience of a first attempt, which takes no permits. A starved write
	// aborts it without waiting.
	preemptible patience = iota
	// basePatience is that of later attempts. Each level above it doubles the time.
	basePatience
	maxPatience = basePatience + 4
)

// duration returns the time to wait, to which the round trips of the polls are added.
func (p patience) duration() time.Duration {
	return 250 * time.Millisecond << (max(p, basePatience) - basePatience)
}

// patienceFor returns the lowest patience that lasts for d, or else the highest.
func patienceFor(d time.Duration) patience {
	p := basePatience
	for p < maxPatience && p.duration() < d {
		p++
	}
	return p
}

// maxIntentsPerWrite is how many intents a write waits for before it counts as starved. A node that
// commits in a loop always locks a key again before the other nodes learn its rev.
const maxIntentsPerWrite = 2

// Pass returns the result of the operation r as if no transaction locked its key. found is the
// result of a first run, and again runs it once more. A result that is an intent has had no effect,
// unless the operation has created that intent.
func (n *Node) Pass(ctx context.Context, keys Keys, r *paxos.Request, found paxos.Result, again func() (paxos.Result, error)) (_ paxos.Result, err error) {
	hasAwaitedWrite := false
	for waited := 0; err == nil && found.Entry.IsIntent() && !found.Mine; waited++ {
		if isRecord(found.Entry) { // a listing of the internal keys reads those that are unsettled
			return paxos.Result{Kind: paxos.NotFound}, nil
		}
		var in *placedIntent
		in, err = intentOf(r.Key, found.Entry)
		if err != nil {
			return paxos.Result{}, err
		}
		passesReadLock := in.isReadLock() && (waited > 0 || !awaitsReadLocks(ctx))
		if r.Kind == paxos.Get && (hasAwaitedWrite || passesReadLock) {
			return resultBefore(in), nil
		}
		hasAwaitedWrite = !in.isReadLock()
		if err := n.awaitOrPreempt(ctx, keys, in, waited); err != nil {
			return paxos.Result{}, err
		}
		found, err = again()
	}
	return found, err
}

// run is Keys.Run with Pass.
func (n *Node) run(ctx context.Context, keys Keys, r paxos.Request) (paxos.Result, error) {
	once := func() (paxos.Result, error) { return keys.Run(ctx, r) }
	found, err := once()
	if err != nil {
		return found, err
	}
	return n.Pass(ctx, keys, &r, found, once)
}

// resultBefore returns the result of a get just before an intent was chosen. That moment was during
// any get that has seen an earlier intent of the key. Behind a read lock, the value is still
// current.
func resultBefore(in *placedIntent) paxos.Result {
	if before := in.predecessor(); before != nil {
		return paxos.Result{Kind: paxos.Found, Entry: before}
	}
	return paxos.Result{Kind: paxos.NotFound, Floor: in.entry.Rev}
}

// awaitOrPreempt is awaitIntent for a request that has waited for some intents of the key already.
func (n *Node) awaitOrPreempt(ctx context.Context, keys Keys, in *placedIntent, waited int) error {
	if waited >= maxIntentsPerWrite && in.patience == preemptible {
		return definite(in.decide(ctx, keys))
	}
	return definite(n.awaitIntent(ctx, keys, in))
}

// awaitIntent returns once an intent has been replaced: by its owner, or else by this node.
func (n *Node) awaitIntent(ctx context.Context, keys Keys, in *placedIntent) error {
	return n.awaitChange(ctx, blocker{
		keys: keys, key: in.key, rev: in.entry.Rev, patience: in.patience.duration(),
		isDecided: func(ctx context.Context) (bool, error) {
			if in.record.isZero() {
				return false, nil
			}
			cur, err := get(ctx, keys, in.record.key)
			return !in.record.isPendingIn(cur), err
		},
		remove: func(ctx context.Context) error { return in.decide(ctx, keys) },
	})
}

// A blocker is an entry that requests wait for: an intent, or the pause of a backup.
type blocker struct {
	keys     Keys
	key      paxos.Key
	rev      paxos.Rev
	patience time.Duration
	// isDecided, if set, reports that remove need not wait any longer.
	isDecided func(context.Context) (bool, error)
	// remove replaces the entry.
	remove func(context.Context) error
}

// A wait is shared by the requests of this node that one entry blocks. It continues after they are
// canceled, because requests with short timeouts would otherwise never remove the entry.
type wait struct {
	blocker
	// replaced is closed when the node learns a later entry, and done when err is set.
	replaced, done chan struct{}
	err            error
}

// waits has the running waits of a node.
type waits struct {
	// running lets Learned return without the lock.
	running atomic.Int32
	mu      sync.Mutex
	byKey   map[paxos.Key][]*wait
}

// awaitChange returns once the entry of a blocker has been replaced.
func (n *Node) awaitChange(ctx context.Context, b blocker) error {
	w, isNew := n.waits.join(b)
	if isNew {
		go func() {
			w.err = w.outlast(n.ctx)
			n.waits.remove(w)
			close(w.done)
		}()
	}
	select {
	case <-w.done:
		return w.err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// The first and the longest delay between the polls of a wait. A spare needs them, because it
// learns only its own writes.
const firstPoll, maxPoll = 2 * time.Millisecond, 128 * time.Millisecond

// outlast polls the key until its entry is replaced, and removes the entry when the patience has
// run out.
func (w *wait) outlast(ctx context.Context) error {
	for waited, delay := time.Duration(0), firstPoll; waited < w.patience; waited, delay = waited+delay, min(2*delay, maxPoll) {
		select {
		case <-w.replaced:
			return nil
		case <-time.After(delay):
		}
		if cur, err := get(ctx, w.keys, w.key); err != nil || cur == nil || cur.Rev != w.rev {
			return err
		}
		if w.isDecided == nil {
			continue
		}
		if decided, err := w.isDecided(ctx); err != nil {
			return err
		} else if decided {
			break
		}
	}
	return w.remove(ctx)
}

// join returns the running wait for a blocker, or adds one.
func (ws *waits) join(b blocker) (w *wait, isNew bool) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for _, w := range ws.byKey[b.key] {
		if w.rev == b.rev && w.keys == b.keys {
			return w, false
		}
	}
	if ws.byKey == nil {
		ws.byKey = make(map[paxos.Key][]*wait)
	}
	w = &wait{blocker: b, replaced: make(chan struct{}), done: make(chan struct{})}
	ws.byKey[b.key] = append(ws.byKey[b.key], w)
	ws.running.Add(1)
	return w, true
}

func (ws *waits) remove(w *wait) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	ws.removeIf(w.key, func(other *wait) bool { return other == w })
}

// removeIf removes some waits of a key. The caller holds mu.
func (ws *waits) removeIf(key paxos.Key, matches func(*wait) bool) {
	before := len(ws.byKey[key])
	rest := slices.DeleteFunc(ws.byKey[key], matches)
	ws.running.Add(int32(len(rest) - before))
	if len(rest) > 0 {
		ws.byKey[key] = rest
	} else {
		delete(ws.byKey, key)
	}
}

// Learned wakes the requests that wait for an entry of a key before the chosen entry rev. It does
// not block.
func (n *Node) Learned(key paxos.Key, rev paxos.Rev) {
	ws := &n.waits
	if ws.running.Load() == 0 {
		return
	}
	ws.mu.Lock()
	defer ws.mu.Unlock()
	ws.removeIf(key, func(w *wait) bool {
		isOver := w.rev.Less(rev)
		if isOver {
			close(w.replaced)
		}
		return isOver
	})
}
