package bucket

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/node/tracing"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/internal/store/txn"
	"github.com/paxoskv/paxoskv/term"
)

// Step is a condition or a write of a transaction, as in txn.Step. Query has its key, and the value
// and ties of a write.
type Step struct {
	Kind txn.Kind
	Query
	Rev   paxos.Rev
	Token uint64
}

// Commit applies all writes among the steps at one moment at which all conditions hold, or none of
// them. A false condition is a *txn.ConditionError. The error is ErrRefused if a written key is
// permanent, or a node does not support transactions.
func Commit(ctx context.Context, b *Bucket, steps []Step, p driver.WithoutQuorum) error {
	return BeginCommit(b, steps, p).Wait(ctx)
}

// PendingCommit is a transaction between BeginCommit and Wait.
type PendingCommit struct {
	keys  txnKeys
	steps []txn.Step
	// err is why it was not admitted.
	err         error
	reservation driver.Reservation
}

// BeginCommit is the first half of Commit, like BeginSwap.
func BeginCommit(b *Bucket, steps []Step, p driver.WithoutQuorum) *PendingCommit {
	c := &PendingCommit{keys: txnKeys{b, p}}
	var bytes int
	c.steps, bytes, c.err = c.keys.encodeSteps(steps)
	if c.err == nil {
		_, c.reservation, c.err = b.store.Driver.Reserve(context.Background(), bytes)
	}
	return c
}

// Done reports whether the transaction was rejected, so that Wait does not block.
func (c *PendingCommit) Done() bool { return c.err != nil }

// Wait runs the transaction and returns its result.
func (c *PendingCommit) Wait(ctx context.Context) error {
	if c.Done() {
		return c.err
	}
	defer c.reservation.End()
	return c.keys.transact(c.reservation.Cover(ctx), nil, func([]*paxos.Entry) ([]txn.Step, error) { return c.steps, nil })
}

// Transact reads keys, and commits the steps that plan returns for their entries, provided that
// those are unchanged. It calls plan again after each conflict. A nil entry means that the key has
// none. Its errors are those of plan and of Commit.
func Transact(ctx context.Context, b *Bucket, keys []any, plan func([]*paxos.Entry) ([]Step, error)) error {
	k := txnKeys{b, driver.Retry}
	conditions := make([]Step, len(keys))
	for i, key := range keys {
		conditions[i].Key = key
	}
	encoded, bytes, err := k.encodeSteps(conditions)
	if err != nil {
		return err
	}
	ctx, reservation, err := b.store.Driver.Reserve(ctx, bytes)
	if err != nil {
		return err
	}
	defer reservation.End()
	reads := make([]paxos.Key, len(keys))
	for i := range encoded {
		reads[i] = encoded[i].Key
	}
	var planned *driver.Reservation // for the steps of the last plan
	endPlanned := func() {
		if planned != nil {
			planned.End()
			planned = nil
		}
	}
	defer endPlanned()
	return k.transact(ctx, reads, func(entries []*paxos.Entry) ([]txn.Step, error) {
		endPlanned()
		steps, err := plan(entries)
		if err != nil {
			return nil, err
		}
		encoded, plannedBytes, err := k.encodeSteps(steps)
		if err != nil {
			return nil, err
		}
		// Together the two reservations stay within the size that an idle node admits.
		_, r, err := b.store.Driver.Reserve(ctx, min(plannedBytes, b.store.Driver.Limits().Value-bytes))
		if err == nil {
			planned = &r
		}
		return encoded, err
	})
}

func (k txnKeys) transact(ctx context.Context, reads []paxos.Key, plan txn.Plan) (err error) {
	s := k.bucket.store
	ctx, span := k.bucket.startSpan(ctx, tracing.Commit, nil)
	defer func() { span.End(err == nil, err) }()
	if err := s.require(ctx, transactions, k.policy); err != nil {
		return err
	}
	if err := k.bucket.awaitRegistration(ctx, k.policy); err != nil {
		return err
	}
	err = s.txns.Run(ctx, k, reads, plan)
	if ctx.Err() != nil && errors.Is(err, context.Cause(ctx)) {
		return s.explainTimeout(err)
	}
	return err
}

// Begin needs a goroutine only if the bucket may be emptiable or is short of room, where a request
// takes several operations.
func (k txnKeys) Begin(ctx context.Context, r paxos.Request) txn.Pending {
	b := k.bucket
	if b.kind.Load() != permanent || r.Kind == paxos.Settle || b.needsReadsForClass(&r) {
		return txn.Go(ctx, k, r)
	}
	return b.store.Driver.Begin(ctx, &b.scope, &r, k.policy)
}

// AwaitQueue continues during a clean stop, which finishes the admitted requests. If the bucket
// stops, the attempts before this one fail at once.
func (k txnKeys) AwaitQueue(ctx context.Context, ready <-chan struct{}) error {
	for s := k.bucket.store; ; {
		var changed <-chan struct{}
		if k.policy != driver.Retry { // the attempt before this one may wait for a quorum
			changed = s.Driver.Changed()
			if s.Driver.Err() == nil && !s.Driver.Serves() {
				s.Driver.Stats.NoQuorum.Add(1)
				return status.ErrNoQuorum
			}
		}
		select {
		case <-ready:
			return nil
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// encodeSteps encodes the keys and values of a transaction, and checks them against the limits. It
// also returns the size for which the transaction is charged, with the replaced values as far as
// this node knows them.
func (k txnKeys) encodeSteps(steps []Step) (encoded []txn.Step, charged int, err error) {
	if len(steps) > txn.MaxSteps {
		return nil, 0, fmt.Errorf("%w: the transaction has %d steps or keys, and at most %d are allowed; split it", status.ErrTooLarge, len(steps), txn.MaxSteps)
	}
	encoded = make([]txn.Step, 0, len(steps))
	var values txn.Size
	for i := range steps {
		s, size, err := k.bucket.encodeStep(&steps[i])
		if err != nil {
			return nil, 0, fmt.Errorf("step %d: %w", i+1, err)
		}
		if s.Kind.Writes() && slices.ContainsFunc(encoded, func(o txn.Step) bool { return o.Kind.Writes() && o.Key == s.Key }) {
			return nil, 0, invalid("the transaction writes the key %s twice", term.FormatStrict(TermOf(s.Key)))
		}
		values = values.Plus(s.SizeOf(len(s.Value)))
		if !values.Fits(k.MaxBytes()) {
			return nil, 0, fmt.Errorf("%w: the values of the transaction exceed %d bytes; split it", status.ErrTooLarge, values.Limit(k.MaxBytes()))
		}
		encoded, charged = append(encoded, s), charged+size+k.bucket.cachedWeight(s.Key)+stepBytes
	}
	return encoded, min(charged, k.bucket.store.Driver.Limits().Value), nil
}

// stepBytes approximates the memory of the goroutine and the operation of a step.
const stepBytes = 4 << 10

func (b *Bucket) encodeStep(s *Step) (_ txn.Step, size int, err error) {
	r := paxos.Request{Kind: paxos.Delete} // which has no value
	if s.Kind == txn.Set || s.Kind == txn.Create {
		r.Kind = paxos.Put
	}
	if size, err = encodeWrite(b, &s.Query, &r); err != nil {
		return txn.Step{}, 0, err
	}
	encoded := txn.Step{Kind: s.Kind, Key: r.Key, Rev: s.Rev, Token: s.Token, Value: r.Value, IsExempt: isSavedWithState(r.Key)}
	if s.Kind == txn.Create {
		encoded.Ties = s.Ties
	}
	if isText := s.Text; s.Kind.Writes() {
		encoded.Refuses = func(cur *paxos.Entry) error {
			if isPermanent(cur) {
				return errPermanent(r.Key)
			}
			if isText {
				return checkText(r.Key, cur, r.Value)
			}
			return nil
		}
	}
	return encoded, size, nil
}

// isSavedWithState reports whether a key is the record of an entity or the hint of its alarm. Plain
// saves can grow a state beyond txn.MaxBytes, and a transaction must be able to shrink it.
func isSavedWithState(key paxos.Key) bool {
	encoded := TermOf(key)
	return entitykey.IsRecordKey(encoded) || entitykey.IsHintKey(encoded)
}

// DefaultPrefixBytes is what each key of the default bucket adds to the size of a transaction,
// besides its term.
var DefaultPrefixBytes = len(makeKey(DefaultBucket, nil))

// PauseCommits pauses the bucket's transactions with several writes for the backup id, as txn.Pause
// does. It needs only swaps, because a node that is not connected to an older one may still run
// transactions.
func PauseCommits(ctx context.Context, b *Bucket, id []byte) (since paxos.Rev, err error) {
	if err := b.store.RequireSwaps(ctx, driver.Retry); err != nil {
		return paxos.Rev{}, err
	}
	since, err = txn.Pause(ctx, txnKeys{b, driver.Retry}, id)
	return since, b.store.WithoutIndeterminate(err) // it is safe to repeat
}

// ResumeCommits ends the pause of the backup id.
func ResumeCommits(ctx context.Context, b *Bucket, id []byte) error {
	return b.store.WithoutIndeterminate(txn.Resume(ctx, txnKeys{b, driver.Retry}, id))
}
