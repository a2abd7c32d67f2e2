package bucket

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/term"
)

// This file connects package txn to the operations of a bucket.

// pass returns the result of r, whose first run has found an intent, once no transaction locks the
// key.
func (b *Bucket) pass(ctx context.Context, r paxos.Request, p driver.WithoutQuorum, found paxos.Result) (paxos.Result, error) {
	again := func() (paxos.Result, error) { return b.runOnce(ctx, r, p) }
	result, err := b.store.txns.Pass(ctx, txnKeys{b, p}, &r, found, again)
	return result, b.store.explainTimeout(err)
}

// explainTimeout adds ErrNoQuorum to a timeout of package txn if there is no quorum.
func (s *Store) explainTimeout(err error) error {
	if err == nil || errors.Is(err, status.ErrNoQuorum) || errors.Is(err, status.ErrIndeterminate) {
		return err
	}
	return s.Driver.CancellationError(err, false)
}

// Sweep starts the periodic removal of erasable entries, tombstones, and what failed transactions
// have left.
func (s *Store) Sweep() {
	s.pauses.NoteRunning(time.Now())
	s.Driver.Sweep()
	var intents map[paxos.Key]*paxos.Entry
	s.Driver.View(func(v machine.View) {
		if v.Voting() { // no round updates the records of a standby or a former member
			intents = v.Intents()
		}
	})
	s.txns.Sweep(txnKeys{s.own, driver.Return}, intents)
}

// The types of the internal keys of transactions.
const (
	recordKey = etf.Atom("transaction")
	pauseKey  = etf.Atom("backup")
)

// txnKeys implements txn.Bucket.
type txnKeys struct {
	bucket *Bucket
	policy driver.WithoutQuorum
}

// Run checks the generation only in gets, and in writes that set the ties. A transaction that swaps
// an emptied entry fails its validation.
func (k txnKeys) Run(ctx context.Context, r paxos.Request) (paxos.Result, error) {
	b := k.bucket
	switch {
	case r.Kind == paxos.Settle:
		return paxos.Result{}, b.Settle(ctx, r.Key, k.policy)
	case r.Swaps() && len(r.Ties) == 0, isInternal(r.Key):
		return b.run(ctx, r, k.policy)
	}
	return b.runOnce(ctx, r, k.policy)
}

// Known returns a learned entry only if the local acceptor has no other, because a transaction that
// starts from an outdated entry gives its other keys new revs in vain.
func (k txnKeys) Known(key paxos.Key) *paxos.Entry {
	b := k.bucket
	if isInternal(key) {
		b = b.store.own
	}
	e, final := b.Known(key)
	if e == nil || final {
		return e
	}
	b.store.Driver.View(func(v machine.View) { e = v.Holds(key, e.Rev) })
	return e
}

func (txnKeys) IsPermanent(e *paxos.Entry) bool { return isPermanent(e) }

func (k txnKeys) ResolveTies(ctx context.Context, named []paxos.Tie) ([]paxos.Tie, error) {
	return resolveTies(ctx, k.bucket, named, k.policy)
}

// AwaitPermit joins the queue of the key's updates, and takes its permit.
func (k txnKeys) AwaitPermit(ctx context.Context, key paxos.Key) (end func(), err error) {
	queue, err := k.bucket.enqueueUpdate(ctx, key)
	if err != nil {
		return nil, err
	}
	if err := queue.takePermit(ctx, k.policy); err != nil {
		queue.leave()
		return nil, err
	}
	return queue.leave, nil
}

func (k txnKeys) PauseKey() paxos.Key { return k.bucket.pauseKey }

func (k txnKeys) Now(ctx context.Context) (time.Time, error) {
	return k.bucket.store.quorumNow(ctx, k.policy)
}

func (k txnKeys) NewRecordKey() paxos.Key {
	canonical, _ := term.Key(OwnKey(recordKey, rand.Text())) // an atom and a binary always encode
	return makeKey("", canonical)
}

func (k txnKeys) MaxBytes() int { return k.bucket.store.Driver.Limits().Value }

func (k txnKeys) HasOverwriteRoom() bool { return k.bucket.store.Driver.HasOverwriteRoom() }
