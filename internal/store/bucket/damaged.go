package bucket

import (
	"errors"
	"fmt"
	"strings"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

const (
	// maxNamedKeys is the number of keys that a DamagedError names.
	maxNamedKeys = 10
	// maxKeyText is the length in bytes at which it abbreviates a key.
	maxKeyText = 300
)

// DamagedError is status.ErrDamaged for one or more keys of a bucket, whose entries are lost.
type DamagedError struct {
	// Keys are the first of Count keys.
	Keys  []paxos.Key
	Count int
	// Entry is the lost entry of the first key. It may not be chosen.
	Entry *paxos.Entry
	// olderNode is as in paxos.Result.
	olderNode string
}

// errDamaged returns the error for the lost entry of a key.
func errDamaged(key paxos.Key, lost *paxos.Entry) error { return new(DamagedError).With(key, lost) }

// errDamagedResult returns the error for a result of the kind paxos.Damaged.
func errDamagedResult(key paxos.Key, r paxos.Result) error {
	return (&DamagedError{olderNode: r.OlderNode}).With(key, r.Entry)
}

// With adds a key to e, which may be nil, and returns the result.
func (e *DamagedError) With(key paxos.Key, lost *paxos.Entry) *DamagedError {
	if e == nil {
		e = new(DamagedError)
	}
	if e.Count == 0 {
		e.Entry = lost
	}
	e.Count++
	if len(e.Keys) < maxNamedKeys {
		e.Keys = append(e.Keys, key)
	}
	return e
}

func (e *DamagedError) Unwrap() error { return status.ErrDamaged }

func (e *DamagedError) Error() string {
	names := make([]string, len(e.Keys))
	for i, key := range e.Keys {
		names[i] = describeKey(key)
	}
	what, remedy := "value of "+names[0], "restore, set or delete the key"
	switch _, _, isEntity := entitykey.ParseRecordKey(TermOf(e.Keys[0])); {
	case e.Count > 1:
		what, remedy = "values of "+strings.Join(names, ", "), "restore, set or delete the keys"
	case isEntity:
		remedy = "restore or delete the entity"
	case isPermanent(e.Entry):
		remedy = "delete the key, which is permanent, while all members run, and then restore or put it"
	}
	if more := e.Count - len(e.Keys); more > 0 {
		what += fmt.Sprintf(" and %d more keys", more)
	}
	place := "among the store's internal keys"
	if name := BucketNameOf(e.Keys[0]); name != "" {
		place = fmt.Sprintf("in the bucket %q", name)
	}
	if e.olderNode != "" {
		return fmt.Sprintf("%v: cannot delete %s %s: it is permanent, and the node %s, which runs an older release or has just connected, "+
			"may have its lost value in a cache; upgrade that node, or, unless it is a member, stop it for the delete",
			status.ErrDamaged, names[0], place, e.olderNode)
	}
	return fmt.Sprintf("%v: no reachable node has an intact copy of the %s %s; start all nodes that are down, or else %s; "+
		"see docs/operating/disk-failure.md", status.ErrDamaged, what, place, remedy)
}

// describeKey names a key on one line, in the form that the commands accept.
func describeKey(key paxos.Key) string {
	text := "the key " + term.FormatStrict(TermOf(key))
	if kind, id, isEntity := entitykey.ParseRecordKey(TermOf(key)); isEntity {
		text = fmt.Sprintf("the entity %q of the kind %s", id, term.FormatStrict(kind))
	}
	if len(text) > maxKeyText {
		text = strings.ToValidUTF8(text[:maxKeyText], "") + "..."
	}
	return status.OneLine(text)
}

// lostEntry returns the lost entry of a key if err is a definite DamagedError for it, or nil.
func lostEntry(key paxos.Key, err error) *paxos.Entry {
	e, isDamaged := errors.AsType[*DamagedError](err)
	if !isDamaged || errors.Is(err, status.ErrIndeterminate) || e.Keys[0] != key {
		return nil
	}
	return e.Entry
}

// entryOrLost is entryOrNil for a caller that needs no value: it also returns a lost entry. tried
// is the rev that the failed write was to replace, or zero. If that entry itself is lost, the error
// stays, because another attempt would fail too.
func entryOrLost(key paxos.Key, tried paxos.Rev, a Answer, err error) (*paxos.Entry, error) {
	if lost := lostEntry(key, err); lost != nil && lost.Rev != tried {
		return lost, nil
	}
	return entryOrNil(a, err)
}
