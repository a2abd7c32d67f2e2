package roster

import (
	"context"
	"errors"
)

// An ending has no holder. It outlasts crashes and partitions, and any node may finish it. Its
// write-once decision names the generation to release, and the ending is released only after that
// generation. A joining supervisor registers before it reads the ending. So either the decision
// takes its registration into account, or the generation has ended before its first write.

// hasDecision is the value of an ending. It distinguishes that from the lock which releases 0.2 to
// 0.5 put under the same key.
const hasDecision = "has_decision"

// ErrLocked means that the call must be repeated once an older supervisor has left.
var ErrLocked = errors.New("a supervisor of release 0.5 or earlier is leaving the bucket")

// FinishEnding finishes the bucket's ending, if it has one.
func FinishEnding(ctx context.Context, store Store) error {
	ending, err := store.Get(ctx, Key{Type: Ending})
	if err != nil || !ending.Exists() {
		return err
	}
	_, err = finish(ctx, store, ending)
	return err
}

// finish carries out the decision of an ending, and releases the ending. It reports whether this
// call has released a generation.
func finish(ctx context.Context, store Store, ending Entry) (emptied bool, err error) {
	if ending.Value != hasDecision {
		return false, ErrLocked
	}
	decision, err := decide(ctx, store, ending)
	if err != nil || !decision.Exists() {
		return false, err
	}
	generation, err := store.Get(ctx, Key{Type: Generation})
	if err != nil {
		return false, err
	}
	emptied = generation.Exists() && generation.Rev.String() == decision.Value
	if emptied {
		if err := store.Release(ctx, generation); err != nil {
			return false, err
		}
	}
	return emptied, store.Release(ctx, ending)
}

// decide returns the decision of an ending, or no entry if another node has finished the ending.
// The value is the rev of the generation to release; the zero rev keeps the keys.
func decide(ctx context.Context, store Store, ending Entry) (Entry, error) {
	abandoned, err := abandonedGeneration(ctx, store)
	if err != nil {
		return Entry{}, err
	}
	decision, err := store.Put(ctx, Key{Type: Decision, ID: ending.Rev.String()}, abandoned.Rev.String(), ending)
	if err != nil {
		return Entry{}, err
	}
	// A decision is erased with its ending, after which a delayed put can create another one.
	current, err := store.Get(ctx, ending.Key)
	if err != nil || current.Rev != ending.Rev {
		return Entry{}, err
	}
	return decision, nil
}

// abandonedGeneration returns the current generation if no node is registered.
func abandonedGeneration(ctx context.Context, store Store) (Entry, error) {
	registrations, err := store.Registrations(ctx)
	if err != nil || len(registrations) > 0 {
		return Entry{}, err
	}
	return store.Get(ctx, Key{Type: Generation})
}
