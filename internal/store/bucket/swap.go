package bucket

import (
	"context"
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/node/tracing"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/term"
)

// Swap replaces the entry of q.Key with q.Value if it has the given rev, and returns the new entry.
// q.Ties are as in paxos.Request. With ErrChanged it returns the current entry. It returns
// ErrNotFound if the key has none, and ErrRefused if the entry is permanent or a node of the
// cluster does not support swaps.
func Swap(ctx context.Context, b *Bucket, q Query, rev paxos.Rev) (_ Answer, err error) {
	_, span := b.startSpan(ctx, tracing.Swap, q.Key)
	defer func() { span.End(err == nil, err) }()
	var swap PendingSwap
	swap.begin(ctx, b, &q, paxos.Swap, rev)
	return swap.Wait(ctx)
}

// Delete erases the entry of q.Key if it has the given rev. Its errors are those of Swap.
func Delete(ctx context.Context, b *Bucket, q Query, rev paxos.Rev) (_ Answer, err error) {
	_, span := b.startSpan(ctx, tracing.Delete, q.Key)
	defer func() { span.End(err == nil, err) }()
	return BeginDelete(b, q, rev).Wait(ctx)
}

// PendingSwap is a swap or a delete between its admission and Wait.
type PendingSwap struct {
	bucket  *Bucket
	request paxos.Request
	policy  driver.WithoutQuorum
	// checkTies is set unless the swap names no ties, or has Query.TiesChecked.
	checkTies bool
	// err is why it was not admitted.
	err       error
	admission driver.Admission
}

// BeginSwap is the first half of Swap, for an actor. It admits the swap without blocking, so that a
// rejected one costs no goroutine. The caller must call Wait once.
func BeginSwap(b *Bucket, q Query, rev paxos.Rev) *PendingSwap {
	swap := new(PendingSwap)
	swap.begin(context.Background(), b, &q, paxos.Swap, rev)
	return swap
}

// BeginDelete is the first half of Delete, like BeginSwap.
func BeginDelete(b *Bucket, q Query, rev paxos.Rev) *PendingSwap {
	swap := new(PendingSwap)
	swap.begin(context.Background(), b, &q, paxos.Delete, rev)
	return swap
}

func (p *PendingSwap) begin(ctx context.Context, b *Bucket, q *Query, kind paxos.Kind, rev paxos.Rev) {
	p.bucket, p.policy, p.checkTies = b, q.Policy, len(q.Ties) > 0 && !q.TiesChecked
	p.request = paxos.Request{Kind: kind, Rev: rev, Ties: q.Ties, ReplacesTies: q.replacesTies, Window: q.Window, Earlier: q.Earlier,
		WithoutValue: q.WithoutValue}
	b.store.Driver.Stats.Puts.Add(1)
	var size int
	size, p.err = encodeWrite(b, q, &p.request)
	if p.err == nil {
		p.admission, p.err = b.store.Driver.AdmitStep(ctx, &b.store.Driver.Stats.PutTime, size)
	}
}

// Done reports whether the swap was rejected, so that Wait does not block.
func (p *PendingSwap) Done() bool { return p.err != nil }

// Wait runs the swap and returns its result.
func (p *PendingSwap) Wait(ctx context.Context) (_ Answer, err error) {
	defer func() {
		if !status.IsConflict(err) { // neither throughput nor a failure of the store
			p.bucket.store.Driver.Stats.PutResults.Count(err == nil)
		}
	}()
	if p.Done() {
		return Answer{}, p.err
	}
	defer p.admission.End()
	b, r := p.bucket, &p.request
	if err := b.store.RequireSwaps(ctx, p.policy); err != nil {
		return Answer{}, err
	}
	if p.checkTies {
		if err := resolveSwapTies(ctx, b, r, p.policy); err != nil {
			return Answer{}, err
		}
	}
	result, err := b.Run(ctx, *r, p.policy)
	return swapOutcome(r, result, err)
}

// resolveSwapTies applies resolveTies to a swap. It also rejects a tie to the key itself, which the
// swap would end.
func resolveSwapTies(ctx context.Context, b *Bucket, r *paxos.Request, p driver.WithoutQuorum) error {
	named := r.Ties
	ties, err := resolveTies(ctx, b, named, p)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(ties, func(tie paxos.Tie) bool { return tie.Kind == paxos.TieKey && tie.Subject == string(r.Key) }) {
		return invalid("cannot tie the key %s to itself", term.FormatStrict(TermOf(r.Key)))
	}
	r.Ties = ties
	if i := slices.IndexFunc(named, IsTTL); i >= 0 {
		return b.keepLaterDeadline(ctx, r, named[i].Deadline, p)
	}
	return nil
}

// swapOutcome converts the result of the swap or delete r to an Answer or an error.
func swapOutcome(r *paxos.Request, result paxos.Result, err error) (Answer, error) {
	if err == nil && result.Mine && r.Kind == paxos.Delete {
		return Answer{}, nil
	}
	a, err := PutOutcome(r, result, err)
	switch {
	case err != nil || a.Created:
		return a, err
	case a.Rev == r.Rev:
		return Answer{}, errPermanent(r.Key)
	}
	return Answer{Entry: a.Entry}, status.ErrChanged
}

func errPermanent(key paxos.Key) error {
	return fmt.Errorf("%w: cannot change %s: the key is permanent; only a key that was put as mutable or with ties can change",
		status.ErrRefused, term.FormatStrict(TermOf(key)))
}

// isPermanent reports whether a live entry has no ties, apart from that to its generation.
func isPermanent(e *paxos.Entry) bool {
	return !slices.ContainsFunc(e.Ties, func(tie paxos.Tie) bool { return !IsGeneration(tie) })
}

// IsMutable reports whether an entry has the tie paxos.Mutable.
func IsMutable(ties []paxos.Tie) bool { return slices.Contains(ties, paxos.Mutable) }

// swapEmptiable runs a swap or a delete in a bucket that is or may be emptiable. It reads the entry
// first: its generation must be current, that tie alone does not allow a change, and new ties must
// include it. That costs two more round trips.
func (b *Bucket) swapEmptiable(ctx context.Context, r paxos.Request, p driver.WithoutQuorum) (paxos.Result, error) {
	if canEmpty, err := b.decide(ctx, p, false); err != nil {
		return paxos.Result{}, err
	} else if !canEmpty {
		return b.run(ctx, r, p)
	}
	found, err := b.getEmptiable(ctx, paxos.Request{Kind: paxos.Get, Key: r.Key, WithoutValue: r.Kind == paxos.Delete}, p)
	if err == nil && found.Entry.IsStub() && found.Entry.Rev == r.Rev && isPermanent(found.Entry) {
		found, err = b.getEmptiable(ctx, paxos.Request{Kind: paxos.Get, Key: r.Key}, p) // it may be lost
	}
	lacksValue := found.Entry.IsStub() && !r.WithoutValue // the delete returns it with the conflict
	expected := found.Kind == paxos.Found && found.Entry.Rev == r.Rev
	if lost := lostEntry(r.Key, err); lost != nil && mayReplaceLost(&r, lost) {
		found.Entry, r.Permanent = lost, isPermanent(lost)
	} else if err != nil || expected && isPermanent(found.Entry) || !expected && r.Earlier.IsZero() && !lacksValue {
		return found, err // but only the decision table can deny that an earlier attempt took effect
	}
	replacesAll := r.ReplacesTies || slices.ContainsFunc(r.Ties, func(g paxos.Tie) bool { return g.Kind != paxos.TieTime })
	if tie, tied := generationOf(found.Entry); tied && replacesAll {
		r.Ties = append(slices.Clip(r.Ties), tie)
	}
	if found, err = b.run(ctx, r, p); err != nil || found.Mine || found.Kind != paxos.Found {
		return found, err
	}
	erased, err := b.eraseIfEmptied(ctx, r.Key, found.Entry, p)
	if erased {
		found = paxos.Result{Kind: paxos.NotFound}
	}
	return found, err
}

// mayReplaceLost reports whether the swap or delete r may replace a lost entry of an emptiable
// bucket. As in other buckets, a permanent one may only be deleted: see paxos.Request.Permanent.
func mayReplaceLost(r *paxos.Request, lost *paxos.Entry) bool {
	return lost.Rev == r.Rev && (r.Kind == paxos.Delete || !isPermanent(lost))
}
