package paxoskv

import (
	"context"
	"fmt"

	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// Set stores value under key, whatever value the key has, and returns the new entry. Created
// reports that the key had none. A new key is [Mutable], unless the options tie it.
//
// Set does not take a key from its holder: it returns ErrLocked if the entry has a tie that the
// options do not repeat, such as the process of a lock. Any [TTL] or [Until] repeats a deadline.
// [Store.Swap] changes such an entry.
//
// The error is ErrRefused if the key is permanent, or if a [Store.Text] handle would replace
// another term with a string. Other errors are those of [Store.Update]. See [ErrIndeterminate]
// before repeating a Set.
func (s *Store) Set(ctx context.Context, key, value any, opts ...PutOption) (Entry, error) {
	b, err := s.admit(ctx)
	if err != nil {
		return Entry{}, err
	}
	defer leave(b)
	q, err := s.storedTies(ctx, b, s.write(key, value, opts), opts)
	if err != nil {
		return Entry{}, explain(b.Store(), err)
	}
	a, err := s.writeEither(ctx, b, key, q, func(q bucket.Query, mustExist bool) (bucket.Answer, error) {
		if mustExist {
			return setExisting(ctx, b, q)
		}
		a, replaced, err := bucket.Set(ctx, b, q, bucket.Condition{})
		a.Created = !replaced
		return a, err
	})
	return s.changeResult(b, key, value, a, err)
}

// DeleteKey erases key, whatever value it has, and even if another client holds it. A holder is
// notified with ErrErased. [Store.Delete] erases only an entry that has not changed.
//
// The error is ErrNotFound if the key has no value, and ErrRefused if it is permanent, unless its
// value is lost: see [ErrDamaged]. Other errors are those of [Store.Set]. A repetition after
// [ErrIndeterminate] may erase a later write.
func (s *Store) DeleteKey(ctx context.Context, key any) error {
	b, err := s.admit(ctx)
	if err != nil {
		return err
	}
	defer leave(b)
	erase := func(key any) error {
		_, err := bucket.DeleteIf(ctx, b, bucket.Query{Key: key}, bucket.Condition{})
		return changeError(b, key, err)
	}
	if forms := s.formsOf(key); forms != nil {
		return forms.eraseBoth(erase)
	}
	return erase(s.toTerm(key))
}

// DeletePrefix erases the mutable keys that start with prefix, as [Store.WithPrefix] defines it,
// and returns their number. kept counts the keys that stay because they are permanent, or have a
// holder or a deadline.
//
// prefix is not relative to the prefix of the handle, and must start with it:
//
//	deleted, kept, err := kv.WithPrefix("tenant/").DeletePrefix(ctx, "tenant/tmp/")
//
// The keys are erased one by one, so a key that is created meanwhile may stay too, and
// [ErrIndeterminate] means that some keys may be erased. The error is ErrInvalidValue if prefix is
// empty, outside the prefix of the handle, or not a string, binary, tuple or list. Other errors are
// those of [Store.Delete], except ErrChanged and ErrNotFound.
func (s *Store) DeletePrefix(ctx context.Context, prefix any) (deleted, kept int, err error) {
	if err := s.checkWithinPrefix(prefix); err != nil {
		return 0, 0, err
	}
	b, err := s.admit(ctx)
	if err != nil {
		return 0, 0, err
	}
	defer leave(b)
	// A handle whose own prefix has one form may exclude the list form.
	if forms := s.formsOf(prefix); forms != nil && s.checkWithinPrefix(forms.list) == nil {
		count, err := forms.deleteBoth(func(form term.Raw) (Deletion, error) {
			count, err := bucket.DeletePrefix(ctx, b, form)
			return Deletion(count), err
		})
		return count.Deleted, count.Kept, explain(b.Store(), err)
	}
	count, err := bucket.DeletePrefix(ctx, b, s.toTerm(prefix))
	return count.Deleted, count.Kept, explain(b.Store(), err)
}

// checkWithinPrefix returns ErrInvalidValue unless prefix starts with the prefix of the handle.
// Erasing only the keys that match both would hide the mistake of a caller who means a relative
// prefix: it would erase no key, or all keys of the handle.
func (v *view) checkWithinPrefix(prefix any) error {
	scope, err := v.scope()
	if err != nil {
		return err
	}
	canonical, err := term.Key(v.toTerm(prefix))
	if err != nil {
		return fmt.Errorf("prefix: %w", err)
	}
	if scope.Has(string(canonical)) {
		return nil
	}
	return fmt.Errorf("%w: cannot delete by the prefix %s: it does not start with %s, the prefix of the handle; "+
		"give the whole prefix", ErrInvalidValue, term.FormatStrict(v.toTerm(prefix)), term.FormatStrict(v.toTerm(*v.prefix)))
}
