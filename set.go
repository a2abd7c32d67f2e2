package paxoskv

import (
	"context"

	"github.com/paxoskv/paxoskv/internal/bucket"
)

// Set stores value under key, whatever value the key has, and returns the new entry. Created reports that the key had none. A
// new key is [Mutable], unless the options tie it.
//
// Set does not take a key from its holder: it returns ErrLocked if the entry has a tie that the options do not repeat, such
// as the process of a lock. Any [TTL] or [Until] repeats a deadline. [Store.Swap] changes such an entry.
//
// The error is ErrRefused if the key is permanent, or if a [Store.Text] handle would replace another term with a string. Other
// errors are those of [Store.Update]. To repeat a Set after ErrIndeterminate may overwrite a write that has followed it.
func (s *Store) Set(ctx context.Context, key, value any, opts ...PutOption) (Entry, error) {
	b, err := s.admit(ctx)
	if err != nil {
		return Entry{}, err
	}
	defer leave(b)
	a, replaced, err := bucket.Set(ctx, b, s.write(key, value, opts), bucket.Condition{})
	a.Created = !replaced
	return s.changeResult(b, key, value, a, err)
}

// DeletePrefix erases the mutable keys that start with prefix, as [Store.WithPrefix] defines it, and returns their number. kept
// counts the keys that stay because they are permanent, or have a holder or a deadline.
//
// The keys are erased one by one, so a key that is created meanwhile may stay too, and ErrIndeterminate means that some keys
// may be erased. The call is safe to repeat. The error is ErrInvalidValue if prefix is empty, or not a string, binary, tuple
// or list. Other errors are those of [Store.Delete], except ErrChanged and ErrNotFound.
func (s *Store) DeletePrefix(ctx context.Context, prefix any) (deleted, kept int, err error) {
	b, err := s.admit(ctx)
	if err != nil {
		return 0, 0, err
	}
	defer leave(b)
	count, err := bucket.DeletePrefix(ctx, b, s.toTerm(prefix))
	return count.Deleted, count.Kept, explain(b.Store(), err)
}
