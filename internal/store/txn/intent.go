package txn

import (
	"context"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// An intent is the value of a key while a transaction locks it. Its entry has the ties of the entry
// that it replaces, and so continues the tenure, or else those of the entry to be created.
type intent struct {
	// record decides the transaction. It is zero if the transaction writes at most one key; the
	// entry that replaces the intent is then the decision.
	record record
	// patience selects how long other requests wait for the owner.
	patience patience
	// before and after are the values after an abort and after a commit. An empty one means no
	// entry. In a read lock, after is the rank of the transaction.
	before, after paxos.Value
}

// placement returns the write that replaces cur with the intent, or creates the key if cur is nil.
// Without ties, a replacement keeps those of cur, and a new key is mutable.
func (in intent) placement(key paxos.Key, cur *paxos.Entry, ties []paxos.Tie) paxos.Request {
	r := paxos.Request{Kind: paxos.Put, Key: key, Value: in.encode(), Ties: ties}
	if cur != nil {
		r.Kind, r.Rev = paxos.Swap, cur.Rev
	} else if len(ties) == 0 {
		r.Ties = []paxos.Tie{paxos.Mutable}
	}
	return r
}

// A placedIntent is an intent with the key and the entry that store it.
type placedIntent struct {
	intent
	key   paxos.Key
	entry *paxos.Entry
}

// intentOf decodes the entry of a key.
func intentOf(key paxos.Key, e *paxos.Entry) (*placedIntent, error) {
	in, err := decodeIntent(e.Value)
	if err != nil {
		return nil, err
	}
	return &placedIntent{in, key, e}, nil
}

// Predecessor returns the entry that the intent e has replaced, or nil if the key had none. What
// preceded that entry is unknown. The transaction may have committed, so the entry may be outdated.
func Predecessor(e *paxos.Entry) (*paxos.Entry, error) {
	in, err := intentOf("", e)
	if err != nil {
		return nil, err
	}
	return in.predecessor(), nil
}

func (in *placedIntent) predecessor() *paxos.Entry {
	if in.before == "" {
		return nil
	}
	e := in.entry
	return &paxos.Entry{Rev: e.Prev, After: paxos.Unknown, Value: in.before, Ties: e.Ties, Lineage: &paxos.Lineage{Since: e.Since()}}
}

// resolution returns the swap or delete that replaces the intent with the outcome of its
// transaction. It names the rev of the intent, so a late one changes nothing.
func (in *placedIntent) resolution(committed bool) paxos.Request {
	r := paxos.Request{Kind: paxos.Swap, Key: in.key, Rev: in.entry.Rev, Value: in.before, Class: paxos.ClassRelease, Internal: true}
	if committed && !in.isReadLock() {
		r.Value = in.after
	}
	if r.Value == "" {
		r.Kind = paxos.Delete
	}
	return r
}

// resolve replaces the intent with the outcome of its transaction, unless it has been replaced
// already. It returns the live entry that has resolved the intent if that is still known, or nil.
func (in *placedIntent) resolve(ctx context.Context, keys Keys, committed bool) (*paxos.Entry, error) {
	return in.successor(runUntilKnown(ctx, keys, in.resolution(committed)))
}

// successor converts the known outcome of the intent's resolution to the result of resolve.
func (in *placedIntent) successor(result paxos.Result, err error) (*paxos.Entry, error) {
	next, err := liveEntry(result, err)
	if !result.Mine && !in.isResolvedBy(next) {
		return nil, err
	}
	return next, err
}

// isResolvedBy reports whether e, which may be nil, has replaced the intent in a swap.
func (in *placedIntent) isResolvedBy(e *paxos.Entry) bool {
	return e != nil && e.Prev == in.entry.Rev && e.Lineage != nil
}

// decide aborts the intent's transaction unless it has committed, and resolves the intent.
func (in *placedIntent) decide(ctx context.Context, keys Keys) error {
	committed, err := in.record.decide(ctx, keys)
	if err == nil {
		_, err = in.resolve(ctx, keys, committed)
	}
	return err
}
