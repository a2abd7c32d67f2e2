package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/txn"
)

// txnStore connects package txn to the state machine of an incarnation, as package bucket does. It
// implements txn.Bucket. Goroutines call its exported methods and runPastIntents, and events call
// the others.
type txnStore struct {
	on         *incarnation
	goroutines *goroutines
	node       *txn.Node
	// running has the operations without a result, oldest first.
	running []*txnOperation
	// cache has the last learned entry of each key, apart from intents.
	cache map[paxos.Key]*paxos.Entry
	// permits has a semaphore for each key of the workload.
	permits map[paxos.Key]chan struct{}
}

// A txnOperation is a request that a goroutine waits for.
type txnOperation struct {
	ctx     context.Context
	request paxos.Request
	// id is 0 until the node has started the operation.
	id    paxos.OpID
	reply func(paxos.Result, error)
}

var (
	errCrashed  = errors.New("the node has crashed")
	errTieEnded = errors.New("a tie has ended")
)

// startTxnStore gives an incarnation its txnStore, if the schedule has transactions.
func (l *incarnation) startTxnStore() {
	if l.w.txns == nil {
		return
	}
	g := l.w.txns.goroutines
	l.store = &txnStore{on: l, goroutines: g, node: txn.NewNode(g.ctx, new(status.TxnStats)),
		cache: make(map[paxos.Key]*paxos.Entry), permits: make(map[paxos.Key]chan struct{})}
	for _, key := range l.w.keys {
		l.store.permits[key] = make(chan struct{}, 1)
	}
	l.every(25, 140, l.store.sweep)
}

// Run implements txn.Keys.
func (s *txnStore) Run(ctx context.Context, r paxos.Request) (paxos.Result, error) {
	return inWorld(ctx, s.goroutines, r.Key, func(reply func(paxos.Result, error)) {
		switch {
		case s.on.dead:
			reply(paxos.Result{}, errCrashed)
		case ctx.Err() != nil:
			reply(paxos.Result{}, context.Cause(ctx))
		default:
			o := &txnOperation{ctx: ctx, request: r, reply: reply}
			s.running = append(s.running, o)
			s.on.after(s.on.w.drawGoroutineDelay(), func() { s.start(o) })
		}
	})
}

// Begin implements txn.Bucket.
func (s *txnStore) Begin(ctx context.Context, r paxos.Request) txn.Pending { return txn.Go(ctx, s, r) }

// drawGoroutineDelay returns after how many milliseconds a request reaches its node. A few are
// slow, so that whole transactions fit between the concurrent requests of another one.
func (w *world) drawGoroutineDelay() int64 {
	if w.faulty && w.cli.IntN(16) == 0 {
		return between(w.cli, 1, w.opt.Late)
	}
	return 0
}

// runPastIntents runs the request of a client, and waits for the transactions that lock its key.
func (s *txnStore) runPastIntents(ctx context.Context, r paxos.Request) (paxos.Result, error) {
	once := func() (paxos.Result, error) { return s.Run(ctx, r) }
	result, err := once()
	if err != nil {
		return result, err
	}
	return s.node.Pass(ctx, s, &r, result, once)
}

// Known implements txn.Bucket.
func (s *txnStore) Known(key paxos.Key) *paxos.Entry {
	known, _ := inWorld(s.goroutines.ctx, s.goroutines, key, func(reply func(*paxos.Entry, error)) {
		if e := s.cache[key]; e.Live() {
			reply(s.on.n.View().Holds(key, e.Rev), nil)
		} else {
			reply(nil, nil)
		}
	})
	return known
}

// IsPermanent implements txn.Bucket.
func (s *txnStore) IsPermanent(e *paxos.Entry) bool { return len(e.Ties) == 0 }

// ResolveTies implements txn.Bucket. It rejects the ties that have ended, by the ground truth.
func (s *txnStore) ResolveTies(ctx context.Context, ties []paxos.Tie) ([]paxos.Tie, error) {
	return inWorld(ctx, s.goroutines, "", func(reply func([]paxos.Tie, error)) {
		if w := s.on.w; w.mayBeGone(ties) || w.overdue(ties, w.witness.latest) {
			reply(nil, errTieEnded)
		} else {
			reply(ties, nil)
		}
	})
}

// AwaitPermit implements txn.Bucket with the permits of the core.
func (s *txnStore) AwaitPermit(ctx context.Context, key paxos.Key) (end func(), err error) {
	if ctx.Err() != nil { // the select would choose at random
		return nil, context.Cause(ctx)
	}
	select {
	case s.permits[key] <- struct{}{}:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if _, err := s.Run(ctx, paxos.Request{Kind: paxos.TakePermit, Key: key}); err != nil {
		<-s.permits[key]
		return nil, err
	}
	return func() {
		_, _ = inWorld(ctx, s.goroutines, key, func(reply func(struct{}, error)) {
			s.on.run(func() { s.on.startUnawaited(paxos.Request{Kind: paxos.EndPermit, Key: key}) })
			reply(struct{}{}, nil)
		})
		<-s.permits[key]
	}, nil
}

// AwaitQueue implements txn.Bucket. One attempt can wake several, so each continues in an event of
// its own.
func (s *txnStore) AwaitQueue(ctx context.Context, ready <-chan struct{}) error {
	select {
	case <-ready:
	case <-ctx.Done():
	}
	_, err := inWorld(ctx, s.goroutines, "", func(reply func(struct{}, error)) {
		s.on.w.stats.Txns.Queued++
		reply(struct{}{}, context.Cause(ctx))
	})
	return err
}

// PauseKey implements txn.Bucket.
func (s *txnStore) PauseKey() paxos.Key { return pauseKey }

// Now implements txn.Bucket with the host's own clock, because safety must not depend on it.
func (s *txnStore) Now(ctx context.Context) (time.Time, error) {
	return inWorld(ctx, s.goroutines, "", func(reply func(time.Time, error)) {
		reply(time.UnixMilli(s.on.clockNow()), nil)
	})
}

// MaxBytes implements txn.Bucket.
func (s *txnStore) MaxBytes() int { return txn.MaxBytes }

// NewRecordKey implements txn.Bucket.
func (s *txnStore) NewRecordKey() paxos.Key {
	key, _ := inWorld(s.goroutines.ctx, s.goroutines, "", func(reply func(paxos.Key, error)) {
		t := s.on.w.txns
		key := paxos.Key(fmt.Sprint("record", len(t.internalKeys)))
		t.internalKeys = append(t.internalKeys, key)
		reply(key, nil)
	})
	return key
}

func (s *txnStore) start(o *txnOperation) {
	l, r := s.on, o.request
	if r.Kind == paxos.Settle {
		r.Rev = paxos.Rev{Counter: l.n.Counter()}
	}
	if r.Swaps() {
		l.w.txns.requested[requestedSwap{r.Key, r.Rev, r.Value}] = true
	}
	l.nextOp++
	o.id = l.nextOp
	l.w.tracef("%s starts operation %d: kind %d on %s, rev %s, value %q", l.id, o.id, r.Kind, r.Key, r.Rev, r.Value)
	l.do(func(out *paxos.Output) { l.n.Start(l.clockNow(), o.id, r, out) })
}

// isBusy reports whether s, which may be nil, has an operation.
func (s *txnStore) isBusy() bool { return s != nil && len(s.running) > 0 }

// takeResult reports whether a result belongs to s, which may be nil, and if so delivers it.
func (s *txnStore) takeResult(r paxos.Result) bool {
	if s == nil {
		return false
	}
	i := slices.IndexFunc(s.running, func(o *txnOperation) bool { return o.id == r.Op })
	if i >= 0 {
		s.finish(s.running[i], r, s.on.errorOf(s.running[i].request.Key, r))
	}
	return i >= 0
}

func (s *txnStore) finish(o *txnOperation, r paxos.Result, err error) {
	s.on.w.tracef("%s ends operation %d on %s: kind %d, %s, mine=%t, error %v", s.on.id, o.id, o.request.Key, r.Kind, r.Entry, r.Mine, err)
	s.running = slices.DeleteFunc(s.running, func(other *txnOperation) bool { return other == o })
	o.reply(r, err)
}

// cancelIf cancels the started operations for which cause returns an error.
func (s *txnStore) cancelIf(cause func(context.Context) error) {
	l := s.on
	for _, o := range slices.Clone(s.running) {
		err := cause(o.ctx)
		if err == nil || o.id == 0 || !slices.Contains(s.running, o) {
			continue
		}
		l.do(func(out *paxos.Output) {
			if sent := l.n.Cancel(l.clockNow(), o.id, out); sent {
				err = status.Indeterminate(err)
			}
			s.finish(o, paxos.Result{}, err)
		})
	}
}

// onCrash fails all operations. The goroutines can send nothing more, but still return, and their
// errors show which transactions cannot have committed.
func (s *txnStore) onCrash() {
	s.on.countOrphanedIntents()
	for _, o := range slices.Clone(s.running) {
		err := errCrashed
		if o.id != 0 && o.request.Writes() {
			err = status.Indeterminate(err)
		}
		s.finish(o, paxos.Result{}, err)
	}
}

// learn caches chosen entries, and wakes the requests that wait for them.
func (s *txnStore) learn(entries []paxos.Learned) {
	for _, l := range entries {
		if old := s.cache[l.Key]; !l.Entry.IsIntent() && (old == nil || old.Rev.Less(l.Entry.Rev)) {
			s.cache[l.Key] = l.Entry
		}
		s.goroutines.wake(func() { s.node.Learned(l.Key, l.Entry.Rev) })
	}
}

func (s *txnStore) sweep() {
	indexed := s.on.n.View().Intents()
	s.on.checkIntentIndex(indexed)
	s.goroutines.wake(func() { s.node.Sweep(s, indexed) })
}

// readWatched runs the get that a watch has requested.
func (s *txnStore) readWatched(r paxos.Read) {
	var (
		result paxos.Result
		err    error
	)
	get := func(ctx context.Context) {
		result, err = s.runPastIntents(txn.AwaitingReadLocks(ctx), paxos.Request{Kind: paxos.Get, Key: r.Key})
	}
	s.goroutines.start(get, func() { s.on.onReadResult(r, result, err) })
}

// HasOverwriteRoom implements txn.Bucket. No schedule with transactions limits the room.
func (s *txnStore) HasOverwriteRoom() bool { return true }
