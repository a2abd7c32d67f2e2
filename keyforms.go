package paxoskv

import (
	"bytes"
	"errors"
	"maps"
	"reflect"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/internal/store/txn"
	"github.com/paxoskv/paxoskv/term"
)

// A text key that contains a named byte type, such as net.IP, has two forms: release 0.4 stores
// those bytes as a list, and later releases as a binary. Two rules make them one key:
//
//  1. The key's entry is that of the binary form, or else that of the list form.
//  2. Only the binary form decides who creates an entry. So a write to the list form requires that
//     its entry still exists, and otherwise starts again.
//
// This file has the rules. keyformsstore.go applies them to a Store, keyformsservers.go to Servers,
// and keyformswatch.go to the watches of both.

// keyForms has the canonical encodings of a key. A nil *keyForms stands for a key with one form.
type keyForms struct{ binary, list term.Raw }

// formsOf returns the forms of a key or prefix, or nil if it has only one or is invalid.
func (v *view) formsOf(key any) *keyForms {
	if !v.text || !mayHaveNamedBytes(reflect.ValueOf(key), 0) {
		return nil
	}
	binary, binaryErr := term.Key(termfmt.Text{Value: key})
	list, listErr := term.Key(termfmt.OldText{Value: key})
	if binaryErr != nil || listErr != nil || bytes.Equal(binary, list) {
		return nil
	}
	return &keyForms{binary, list}
}

// maxInspectedDepth ends the search for named bytes, because a key may be cyclic.
const maxInspectedDepth = 32

// mayHaveNamedBytes is a quick test that saves ordinary keys from being encoded twice.
func mayHaveNamedBytes(v reflect.Value, depth int) (may bool) {
	if depth > maxInspectedDepth {
		return true
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return mayHaveNamedBytes(v.Elem(), depth+1)
	case reflect.Slice, reflect.Array:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			return termfmt.IsNamedBytes(v) && v.Type() != reflect.TypeFor[term.Raw]()
		}
		for i := 0; !may && i < v.Len(); i++ {
			may = mayHaveNamedBytes(v.Index(i), depth+1)
		}
	case reflect.Struct:
		for i := 0; !may && i < v.NumField(); i++ {
			may = v.Field(i).CanInterface() && mayHaveNamedBytes(v.Field(i), depth+1)
		}
	case reflect.Map:
		for pairs := v.MapRange(); !may && pairs.Next(); {
			may = mayHaveNamedBytes(pairs.Key(), depth+1) || mayHaveNamedBytes(pairs.Value(), depth+1)
		}
	}
	return may
}

// tieForms returns the forms of those keys of TiedToKey options that have two.
func (v *view) tieForms(opts []PutOption) (all []*keyForms) {
	for _, opt := range opts {
		if tie, isKeyTie := opt.(keyTie); isKeyTie {
			if forms := v.formsOf(tie.key); forms != nil {
				all = append(all, forms)
			}
		}
	}
	return all
}

// locator is the Get with which the form of a key is determined.
type locator func(form term.Raw) (Entry, error)

// location is the form of a key to use, and its entry. The Rev is zero if there is none.
type location struct {
	form   term.Raw
	isList bool
	entry  Entry
}

// locate implements rule 1.
func (get locator) locate(forms *keyForms) (location, error) {
	e, err := get(forms.binary)
	if !isAbsent(err) {
		return location{forms.binary, false, e}, err
	}
	e, listErr := get(forms.list)
	if !isAbsent(listErr) {
		return location{forms.list, true, e}, listErr
	}
	if errors.Is(err, ErrNotFound) {
		err = nil
	}
	return location{form: forms.binary}, err
}

// locateForm is locate for a caller that needs no value, so a lost entry is no error.
func (get locator) locateForm(forms *keyForms) (location, error) {
	at, err := get.locate(forms)
	if errors.Is(err, ErrDamaged) {
		return at, nil
	}
	return at, err
}

// isAbsent reports whether an error shows that a form has no entry. The forms differ in size, so
// only one may be within the limit.
func isAbsent(err error) bool { return errors.Is(err, ErrNotFound) || errors.Is(err, ErrTooLarge) }

// result returns what a Get of key returns.
func (at location) result(key any) (Entry, error) {
	if at.entry.Rev == (Rev{}) {
		return Entry{}, &notFound{at.form}
	}
	at.entry.Key = key
	return at.entry, nil
}

// locateTies changes the ties of q to the given keys, so that they name the forms with the entries.
func (get locator) locateTies(q bucket.Query, keys []*keyForms) (bucket.Query, error) {
	q.Ties = slices.Clone(q.Ties)
	for _, forms := range keys {
		at, err := get.locateForm(forms)
		if err != nil {
			return q, err
		}
		if i := slices.Index(q.Ties, paxos.Tie{Kind: paxos.TieKey, Subject: string(forms.binary)}); i >= 0 {
			q.Ties[i].Subject = string(at.form)
		}
	}
	return q, nil
}

// checkNameFree returns ErrNameTaken if a process has the list form of a name.
func (get locator) checkNameFree(name *keyForms) error {
	key, err := term.Key(coord.NameKey(name.list))
	if err != nil {
		return err
	}
	e, err := get(key)
	if isAbsent(err) {
		return nil
	}
	if pid, _, isName := coord.ParseName(paxos.Value(e.Raw)); isName {
		return &coord.TakenError{Name: name.list, Pid: pid}
	}
	return err
}

// eraseBoth erases the list form first, so that a hidden entry never becomes visible.
func (f *keyForms) eraseBoth(erase func(form any) error) error {
	listErr := erase(f.list)
	if listErr != nil && !isAbsent(listErr) && !errors.Is(listErr, ErrRefused) {
		return listErr
	}
	switch err := erase(f.binary); {
	case isAbsent(err) && !isAbsent(listErr):
		return listErr
	case err != nil && listErr == nil && !errors.Is(err, ErrRefused):
		return status.Indeterminate(err)
	default:
		return err
	}
}

// deleteBoth runs DeletePrefix for both forms of a prefix, in the order of eraseBoth.
func (f *keyForms) deleteBoth(deletePrefix func(form term.Raw) (Deletion, error)) (Deletion, error) {
	first, err := deletePrefix(f.list)
	if err != nil {
		return first, err
	}
	second, err := deletePrefix(f.binary)
	if first.Deleted > 0 {
		err = status.Indeterminate(err)
	}
	return Deletion{first.Deleted + second.Deleted, first.Kept + second.Kept}, err
}

// errListFormErased makes a write start again, by rule 2.
var errListFormErased = errors.New("the list form of the key was erased")

// untilLocated repeats a write while it returns errListFormErased.
func untilLocated[T any](write func() (T, error)) (T, error) {
	for {
		if result, err := write(); !errors.Is(err, errListFormErased) {
			return result, err
		}
	}
}

// commitUntilLocated is untilLocated for a transaction, which has no result.
func commitUntilLocated(commit func() error) error {
	_, err := untilLocated(func() (struct{}, error) { return struct{}{}, commit() })
	return err
}

// stepForms has the keys with two forms in one step of a transaction.
type stepForms struct {
	step int
	key  *keyForms
	ties []*keyForms
}

// locations has the located keys of a transaction, by their binary forms.
type locations map[string]location

// locateSteps returns steps with the forms to use. It appends the condition of rule 2 for each list
// form, unless the transaction requires its entry anyway: by IfHeld, or because it is in read.
func (get locator) locateSteps(steps []bucket.Step, all []stepForms, read locations) (_ []bucket.Step, err error) {
	if len(all) == 0 {
		return steps, nil
	}
	steps, known := slices.Clone(steps), make(locations)
	maps.Copy(known, read)
	for _, forms := range all {
		steps[forms.step].Query, err = get.locateTies(steps[forms.step].Query, forms.ties)
		if err != nil {
			return nil, err
		}
		if forms.key == nil {
			continue
		}
		at, isKnown := known[string(forms.key.binary)]
		if !isKnown {
			if at, err = get.locate(forms.key); err != nil {
				return nil, err
			}
			known[string(forms.key.binary)] = at
		}
		steps[forms.step].Key = at.form
		isHeld := func(other stepForms) bool {
			return steps[other.step].Kind == txn.IfHeld && bytes.Equal(other.key.list, at.form)
		}
		if at.isList && !isKnown && !slices.ContainsFunc(all, isHeld) {
			steps = append(steps, bucket.Step{Kind: txn.IfHeld, Query: bucket.Query{Key: at.form}, Token: at.entry.Since.Token})
		}
	}
	return steps, nil
}
