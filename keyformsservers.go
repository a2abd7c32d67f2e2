package paxoskv

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// This file has the requests of Servers on keys with two forms: see keyforms.go. Each consists of
// several ordinary requests, whose keys are of type term.Raw and so have one form.

func (s Servers) locator(x *exchange, opts ...GetOption) locator {
	return func(form term.Raw) (Entry, error) { return s.Get(form, opts...).within(x) }
}

// onStoredKey returns the request that build returns for the form of key to use. That request must
// create no entry.
func onStoredKey[T any](s Servers, key any, build func(key any) Request[T]) Request[T] {
	forms := s.view().formsOf(key)
	if forms == nil {
		return build(key)
	}
	return inSteps(func(x *exchange) (none T, _ error) {
		at, err := s.locator(x).locateForm(forms)
		if err != nil {
			return none, err
		}
		return build(s.decodeForm(at.form)).within(x)
	})
}

// decodeForm returns a form as the key of a notification.
func (s Servers) decodeForm(form term.Raw) any {
	decoded, _ := term.Decode(form)
	return s.view().fromTerm(decoded)
}

// onBothForms returns a request that sends what build returns for each form of key.
func (s Servers) onBothForms(key any, build func(key any) Request[struct{}]) Request[struct{}] {
	forms := s.view().formsOf(key)
	if forms == nil {
		return build(key)
	}
	return both(build(forms.list), build(forms.binary))
}

func (s Servers) getEither(key any, forms *keyForms, opts []GetOption) Request[Entry] {
	opts = slices.Clone(opts)
	return inSteps(func(x *exchange) (Entry, error) {
		at, err := s.locator(x, opts...).locate(forms)
		if err != nil {
			return Entry{}, err
		}
		return at.result(key)
	})
}

// infoEither prefers the form for which a member has an entry, because Info needs no quorum.
func (s Servers) infoEither(forms *keyForms) Request[[]MemberInfo] {
	hasEntry := func(m MemberInfo) bool { return m.Rev != (Rev{}) && !m.Erased }
	return inSteps(func(x *exchange) ([]MemberInfo, error) {
		members, err := s.Info(forms.binary).within(x)
		if err == nil && !slices.ContainsFunc(members, hasEntry) {
			if list, _ := s.Info(forms.list).within(x); slices.ContainsFunc(list, hasEntry) {
				return list, nil
			}
		}
		return members, err
	})
}

// listWrite performs the write q on the entry of a list form.
type listWrite func(x *exchange, q bucket.Query, current Entry) (Entry, error)

// writeEither sends what build returns for q with located ties, or calls onList if the key's entry
// has the list form. forms is nil if only the ties have two.
func (s Servers) writeEither(key any, q bucket.Query, forms *keyForms, ties []*keyForms, build func(bucket.Query) request.Call, onList listWrite) Request[Entry] {
	var opts []GetOption
	if q.Policy == driver.Return {
		opts = append(opts, FailFast())
	}
	return inSteps(func(x *exchange) (Entry, error) {
		return untilLocated(func() (Entry, error) {
			get, at := s.locator(x, opts...), location{}
			q, err := get.locateTies(q, ties)
			if err == nil && forms != nil {
				at, err = get.locate(forms)
			}
			isLostBinary := errors.Is(err, ErrDamaged) && !at.isList // a set or a swap replaces it
			if err != nil && !isLostBinary {
				return Entry{}, err
			}
			if at.isList {
				q.Key, at.entry.Key = at.form, key
				return onList(x, q, at.entry)
			}
			return s.withEntry(s.fixed(build(q)), key).within(x)
		})
	})
}

// setBySwap is Set for a list form. The request set cannot require an entry, so this function makes
// the checks of that request, and swaps the entry that has passed them.
func (s Servers) setBySwap(x *exchange, q bucket.Query, current Entry) (Entry, error) {
	switch {
	case !s.repeatsTies(q.Ties, current.Ties):
		return Entry{}, fmt.Errorf("%w: cannot set %s: the request lacks a tie of its entry; give the same ties, or use Swap",
			ErrLocked, term.FormatStrict(q.Key))
	case q.Text && termfmt.IsBinary(q.Value.(term.Raw)) && !termfmt.IsBinary(current.Raw):
		return Entry{}, fmt.Errorf("%w: cannot set %s to text: its value is a term of another type; use Swap",
			ErrRefused, term.FormatStrict(q.Key))
	}
	e, err := s.withEntry(s.fixed(swapCall(q, current.Rev)), current.Key).within(x)
	if errors.Is(err, ErrChanged) || errors.Is(err, ErrNotFound) {
		err = errListFormErased
	}
	return e, err
}

// repeatsTies reports whether the ties of a write include those of an entry. All deadlines count as
// equal.
func (s Servers) repeatsTies(given []paxos.Tie, stored Ties) bool {
	lacks := func(tie paxos.Tie, _ error) bool { return !slices.Contains(given, tie) }
	lacksPID := func(pid etf.Pid) bool { return lacks(bucket.TieToPID(pid)) }
	lacksNode := func(node string) bool { return lacks(paxos.Tie{Kind: paxos.TieNode, Node: node}, nil) }
	lacksKey := func(key any) bool { return lacks(bucket.TieToKey(s.view().toTerm(key))) }
	isDeadline := func(tie paxos.Tie) bool { return tie.Kind == paxos.TieTime && !tie.IsMutable() }
	return !slices.ContainsFunc(stored.PIDs, lacksPID) &&
		!slices.ContainsFunc(stored.Nodes, lacksNode) &&
		!slices.ContainsFunc(stored.Keys, lacksKey) &&
		(stored.Until.IsZero() || slices.ContainsFunc(given, isDeadline))
}

// lockBoth returns the request for lockForms.
func (s Servers) lockBoth(forms *keyForms, list, binary Request[Rev]) Request[Rev] {
	return withdrawable(s, topic{lockTopic, string(forms.binary)}, func(x *exchange) (Rev, error) {
		return s.lockForms(x, forms, list, binary)
	})
}

// lockForms acquires the list form before the binary form, if it has a holder. Unlock releases
// both.
func (s Servers) lockForms(x *exchange, forms *keyForms, list, binary Request[Rev]) (Rev, error) {
	at, err := s.locator(x).locate(forms)
	for binary.unlimited && (errors.Is(err, ErrNoQuorum) || errors.Is(err, context.DeadlineExceeded)) {
		sleepBeforeRetry(x.intent.ctx)
		at, err = s.locator(x).locate(forms)
	}
	if err != nil {
		return Rev{}, err
	}
	if !at.isList {
		return binary.within(x)
	}
	held, err := list.within(x)
	if err != nil {
		return Rev{}, err
	}
	rev, err := binary.within(x)
	if err != nil && s.Unlock(forms.list, held).errorWithin(&exchange{actor: x.actor}) != nil {
		err = status.Indeterminate(err)
	}
	return rev, err
}

// ifNameFree returns a request that sends register unless a process has the list form of name.
func (s Servers) ifNameFree(name any, register Request[Rev]) Request[Rev] {
	forms := s.view().formsOf(name)
	if forms == nil {
		return register
	}
	return inSteps(func(x *exchange) (Rev, error) {
		if err := s.locator(x).checkNameFree(forms); err != nil {
			return Rev{}, err
		}
		return register.within(x)
	})
}

// listCursor starts the cursor of a page of the list form. No cursor of a server has that slot.
const listCursor = "\xff\xfe"

// keysOfBoth returns the pages of the binary form of a prefix, and then those of the list form.
func (s Servers) keysOfBoth(prefix *keyForms, after []byte) Request[Page] {
	after, isInList := bytes.CutPrefix(after, []byte(listCursor))
	return inSteps(func(x *exchange) (page Page, err error) {
		cursor := after
		if !isInList {
			page, err = s.Keys(prefix.binary, cursor).within(x)
			if err != nil || page.Next != nil {
				return page, err
			}
			cursor = nil
		}
		rest, err := s.Keys(prefix.list, cursor).within(x)
		switch {
		case err != nil && rest.Next == nil:
			return Page{}, err
		case err != nil && len(page.Entries) > 0: // the lost key needs a page of its own
			return Page{Entries: page.Entries, Next: []byte(listCursor)}, nil
		}
		page.Entries = append(page.Entries, rest.Entries...)
		if rest.Next != nil {
			page.Next = append([]byte(listCursor), rest.Next...)
		}
		return page, err
	})
}

// rangeOfBoth joins the ranges of both forms of a prefix, which do not overlap.
func (s Servers) rangeOfBoth(prefix *keyForms, limit int, opts []RangeOption) Request[[]Entry] {
	first, second := s.Range(prefix.list, opts...), s.Range(prefix.binary, opts...)
	if paxos.PathOf(string(prefix.list)).Compare(paxos.PathOf(string(prefix.binary))) > 0 {
		first, second = second, first
	}
	return inSteps(func(x *exchange) ([]Entry, error) {
		entries, err := first.within(x)
		if err != nil || limit > 0 && len(entries) == limit {
			return entries, err
		}
		rest, err := second.within(x)
		if err != nil {
			return nil, err
		}
		entries = append(entries, rest...)
		return entries[:min(len(entries), cmp.Or(limit, len(entries)))], nil
	})
}
