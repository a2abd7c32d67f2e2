package paxoskv

import (
	"cmp"
	"context"
	"errors"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/term"
)

// This file has the calls of a Store on keys with two forms: see keyforms.go.

func (v *view) locator(ctx context.Context, b *bucket.Bucket, policy driver.WithoutQuorum) locator {
	return func(form term.Raw) (Entry, error) {
		a, err := bucket.Read(ctx, b, bucket.Query{Key: form, Policy: policy})
		if err != nil {
			return Entry{}, err
		}
		return v.entryOf(form, a, nil)
	}
}

// storedKey is toTerm for the key of a call that creates no entry.
func (v *view) storedKey(ctx context.Context, b *bucket.Bucket, key any, policy driver.WithoutQuorum) (any, error) {
	forms := v.formsOf(key)
	if forms == nil {
		return v.toTerm(key), nil
	}
	at, err := v.locator(ctx, b, policy).locateForm(forms)
	return at.form, err
}

// storedTies returns q with the forms of the keys to which opts tie it.
func (v *view) storedTies(ctx context.Context, b *bucket.Bucket, q bucket.Query, opts []PutOption) (bucket.Query, error) {
	if ties := v.tieForms(opts); ties != nil {
		return v.locator(ctx, b, q.Policy).locateTies(q, ties)
	}
	return q, nil
}

// learned returns the first form of which this node has learned a matching entry, or nil.
func (f *keyForms) learned(b *bucket.Bucket, matches func(*paxos.Entry) bool) term.Raw {
	for _, form := range []term.Raw{f.binary, f.list} {
		if key, err := b.Key(form); err == nil {
			if e := b.KnownOrStub(key); e != nil && matches(e) {
				return form
			}
		}
	}
	return nil
}

func (s *Store) getEither(ctx context.Context, b *bucket.Bucket, key any, forms *keyForms, q bucket.Query) (Entry, error) {
	if q.Stale {
		if form := forms.learned(b, func(*paxos.Entry) bool { return true }); form != nil {
			q.Key = form
			if a, err := bucket.Read(ctx, b, q); err == nil {
				return s.entryOf(key, a, nil)
			}
		}
	}
	at, err := s.locator(ctx, b, q.Policy).locate(forms)
	if err != nil {
		return Entry{}, explain(b.Store(), err)
	}
	return at.result(key)
}

// putEither is Put. While release 0.4 may be running, a permanent value must first win the list
// form, which is the only one that such a program reads. Two tied entries could not be kept equal.
func (s *Store) putEither(ctx context.Context, b *bucket.Bucket, key any, forms *keyForms, q bucket.Query) (Entry, error) {
	_, err := encodePart("value", q.Value)
	if err = cmp.Or(err, q.Err, bucket.CheckTTL(q.Ties...)); err != nil {
		return Entry{}, err
	}
	at, err := s.locator(ctx, b, q.Policy).locate(forms)
	if err != nil {
		return Entry{}, err
	}
	if at.isList {
		return at.result(key)
	}
	order := []term.Raw{forms.binary}
	if at.entry.Rev == (Rev{}) && len(q.Ties) == 0 && b.Store().HasOldTextNode(ctx) {
		order = []term.Raw{forms.list, forms.binary}
	}
	var a bucket.Answer
	for i, form := range order {
		q.Key = form
		a, err = bucket.Propose(ctx, b, q)
		if i > 0 {
			err = status.Indeterminate(err)
		}
		if err != nil {
			return Entry{}, err
		}
		if !a.Created {
			break
		}
	}
	return s.entryOf(key, a, nil)
}

// writeEither calls write with the form of key to use. If mustExist is set and that form has no
// entry, write must return errListFormErased.
func (v *view) writeEither(ctx context.Context, b *bucket.Bucket, key any, q bucket.Query,
	write func(q bucket.Query, mustExist bool) (bucket.Answer, error),
) (bucket.Answer, error) {
	forms := v.formsOf(key)
	if forms == nil {
		return write(q, false)
	}
	return untilLocated(func() (bucket.Answer, error) {
		at, err := v.locator(ctx, b, q.Policy).locateForm(forms)
		if err != nil {
			return bucket.Answer{}, err
		}
		q.Key = at.form
		return write(q, at.isList)
	})
}

// listLock is the list form of a lock, which is held in addition to the binary form.
type listLock struct {
	key  term.Raw
	hold *coord.Hold
}

// lockListForm acquires the list form of a lock if it has a holder, or if release 0.4 may be
// running. Otherwise it returns nil, because listings show both forms.
func (v *view) lockListForm(ctx context.Context, b *bucket.Bucket, key any, claim coord.Claim) (*listLock, error) {
	forms := v.formsOf(key)
	if forms == nil {
		return nil, nil
	}
	at, err := v.locator(ctx, b, claim.Policy).locate(forms)
	if err != nil || !at.isList && !b.Store().HasOldTextNode(ctx) {
		return nil, err
	}
	claim.Key = forms.list
	hold, err := coord.Lock(ctx, b, claim)
	if err != nil {
		return nil, err
	}
	return &listLock{forms.list, hold}, nil
}

// rely is bucket.Rely for the form that has the tenure of e. A holder's node has usually learned
// that entry, so no read delays the notice of a loss.
func (v *view) rely(ctx context.Context, b *bucket.Bucket, e Entry, onLoss func(error)) {
	holder, tenure := driver.Holder{Rev: e.Rev.internal(), Deadline: e.deadline()}, e.tenure()
	forms := v.formsOf(e.Key)
	if forms == nil {
		bucket.Rely(ctx, b, v.toTerm(e.Key), holder, onLoss)
		return
	}
	if form := forms.learned(b, func(known *paxos.Entry) bool { return known.Since() == tenure }); form != nil {
		bucket.Rely(ctx, b, form, holder, onLoss)
		return
	}
	go func(holder driver.Holder) {
		at, err := v.locator(ctx, b, driver.Return).locate(forms)
		if err != nil { // at worst, the holder of a list form is notified too early
			at.form = forms.binary
		}
		bucket.Rely(ctx, b, at.form, holder, onLoss)
	}(holder)
}

// scope is selection for both forms of the handle's prefix.
func (v *view) scope() (*bucket.Selection, error) {
	some, err := v.selection()
	if list := v.listSelection(); err == nil && list != nil {
		some = some.Or(list)
	}
	return some, err
}

// withListForm adds the list form of the handle's prefix to some, the selection of its binary form.
// The members filter less precisely for both, so it first checks that the list form has a key.
func (v *view) withListForm(ctx context.Context, b *bucket.Bucket, some *bucket.Selection) (*bucket.Selection, error) {
	if list := v.listSelection(); list != nil {
		for _, err := range bucket.Range(ctx, b, list.WithoutValues(), "", 1) {
			return some.Or(list), err
		}
	}
	return some, nil
}

// listSelection returns the keys with the list form of the handle's prefix, or nil if it has none.
func (v *view) listSelection() (list *bucket.Selection) {
	if v.prefix != nil {
		if forms := v.formsOf(*v.prefix); forms != nil {
			list, _ = bucket.WithPrefix(forms.list) // it is a valid term
		}
	}
	return list
}

// locateReads returns the terms of the keys that Transact reads, and the locations of those with
// two forms. lists has the indexes of the list forms.
func (v *view) locateReads(get locator, keys []any) (terms []any, read locations, lists []int, _ error) {
	terms = make([]any, len(keys))
	for i, key := range keys {
		forms := v.formsOf(key)
		if forms == nil {
			terms[i] = v.toTerm(key)
			continue
		}
		at, err := get.locate(forms)
		if err != nil {
			return nil, nil, nil, err
		}
		if read == nil {
			read = make(locations)
		}
		terms[i], read[string(forms.binary)] = at.form, at
		if at.isList {
			lists = append(lists, i)
		}
	}
	return terms, read, lists, nil
}

// setExisting is bucket.Set for the list form of a key.
func setExisting(ctx context.Context, b *bucket.Bucket, q bucket.Query) (bucket.Answer, error) {
	a, _, err := bucket.Set(ctx, b, q, bucket.Condition{In: &bucket.RevSet{All: true}})
	if errors.Is(err, ErrNotFound) {
		err = errListFormErased
	}
	a.Created = false
	return a, err
}
