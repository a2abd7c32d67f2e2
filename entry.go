package paxoskv

import (
	"cmp"
	"encoding"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// Entry is a key with its chosen value and metadata.
type Entry struct {
	Key any
	// Value is the chosen value as package term decodes it, which may differ from the Go type that
	// was put: "", nil and []int{} are all the empty list, and a list of small integers is a
	// string. Use Decode or As to get a specific type.
	Value any
	// Raw is the encoded value, byte for byte as it was put.
	Raw term.Raw
	// Rev identifies the entry.
	Rev Rev
	// Since is the first rev of the entry's tenure. It equals Rev until the entry is swapped or
	// renewed; see [Store.Swap]. A holder passes its fencing token to the resource that the key
	// protects, which must reject lower tokens.
	Since Rev
	// Ties lists what the key is tied to.
	Ties Ties
	// Created reports that this call created the entry. It is false if the key already had a value,
	// even one that the caller put earlier; use HeldBy to identify the holder.
	Created bool
	// Stale reports that this is the last entry that the node learned, and may be out of date.
	Stale bool
}

// Decode stores the value in the variable that v points to: a struct, a slice, a map, a string, or
// any numeric type that can represent it. It returns term.ErrMisfit if the value does not fit.
// [term.DecodeInto] lists how the result can differ from the value that was put.
func (e Entry) Decode(v any) error { return term.DecodeInto(e.Raw, v) }

// As converts the result of a call to a T, by the rules of [Entry.Decode]:
//
//	name, err := paxoskv.As[string](kv.Get(ctx, "name"))
func As[T any](e Entry, err error) (T, error) {
	var v T
	if err == nil {
		err = e.Decode(&v)
	}
	return v, err
}

// tenure returns the rev that identifies the tenure of e. Since is zero in an Entry that a program
// has built itself.
func (e Entry) tenure() paxos.Rev { return cmp.Or(e.Since, e.Rev).internal() }

// deadline returns paxos.Deadline of the entry's ties, or 0 for an Entry that a program has built
// without them.
func (e Entry) deadline() int64 {
	switch {
	case !e.Ties.Until.IsZero():
		return e.Ties.Until.UnixMilli()
	case e.Since == Rev{}:
		return 0
	}
	return paxos.Forever
}

// isPermanent reports whether the entry has no ties, and is not mutable.
func (e Entry) isPermanent() bool {
	t := e.Ties
	return len(t.PIDs)+len(t.Nodes)+len(t.Keys) == 0 && t.Until.IsZero() && !t.Mutable
}

// HeldBy reports whether the entry is tied to process p, regardless of which Put created it.
func (e Entry) HeldBy(p etf.Pid) bool { return slices.Contains(e.Ties.PIDs, p) }

// Ties lists the processes, nodes, keys and deadline that bound a key's lifetime. The key is erased
// as soon as any one of them is gone. A key without ties is permanent.
type Ties struct {
	PIDs  []etf.Pid
	Nodes []string
	// Keys are other keys of the same bucket.
	Keys []any
	// Until is a deadline; zero for none.
	Until time.Time
	// Mutable reports that the key has the option [Mutable] instead of a deadline.
	Mutable bool
}

// Rev is the revision of an entry: the Paxos ballot that created it. Each entry chosen for a key
// has a higher Rev than all earlier entries of that key, on every node.
type Rev struct {
	// Token is the fencing token: a counter that only increases for a key.
	Token uint64
	// Node is the node that put the entry, and Incarnation identifies that run of the node.
	Node        string
	Incarnation uint64
}

var (
	_ encoding.TextMarshaler   = Rev{}
	_ encoding.TextUnmarshaler = (*Rev)(nil)
)

// Compare returns a negative number, zero or a positive number if r is older than, equal to or
// newer than o. The result is meaningful only for revs of the same key.
func (r Rev) Compare(o Rev) int { return r.internal().Compare(o.internal()) }

// String returns the rev in the format of MarshalText.
func (r Rev) String() string {
	return fmt.Sprintf("%d.%s#%s", r.Token, r.Node, strconv.FormatUint(r.Incarnation, 36))
}

// MarshalText encodes the rev as TOKEN.NODE#INCARNATION, which is also its JSON form.
func (r Rev) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText parses the format of MarshalText.
func (r *Rev) UnmarshalText(text []byte) error {
	rev, err := paxos.ParseRev(string(text))
	if err == nil {
		*r = revOf(rev)
	}
	return err
}

func (r Rev) internal() paxos.Rev {
	return paxos.Rev{Counter: r.Token, Proposer: paxos.NodeID{Name: r.Node, Incarnation: r.Incarnation}}
}

func revOf(r paxos.Rev) Rev {
	return Rev{Token: r.Counter, Node: r.Proposer.Name, Incarnation: r.Proposer.Incarnation}
}

// entryOf converts the store's result for key to an Entry. put is the value that the caller
// proposed, or nil. If the chosen value is the same string, as it usually is, put is reused to save
// an allocation.
func entryOf(key any, a bucket.Answer, put any) (e Entry, err error) {
	err = e.fill(key, &a, put)
	return e, err
}

// entryOf is the function entryOf for the caller of a handle.
func (v *view) entryOf(key any, a bucket.Answer, put any) (e Entry, err error) {
	err = e.fill(key, &a, put)
	v.convert(&e)
	return e, err
}

// fill is entryOf for a zero e. Copying an Entry and an Answer is a noticeable part of a read from
// memory.
func (e *Entry) fill(key any, a *bucket.Answer, put any) (err error) {
	e.Key, e.Value, e.Created, e.Stale = key, put, a.Created, a.Stale
	e.Raw = term.Raw(a.Value)
	e.Rev = revOf(a.Rev)
	e.Since = revOf(a.Rev)
	if len(a.Ties) > 0 {
		e.Ties.PIDs, e.Ties.Nodes, e.Ties.Keys, e.Ties.Until = bucket.TiedTo(a.Ties)
		e.Since, e.Ties.Mutable = revOf(a.Since()), bucket.IsMutable(a.Ties)
	}
	if text := term.Text(string(a.Value)); text == "" {
		e.Value, err = term.Decode(e.Raw)
		if err != nil {
			err = fmt.Errorf("chosen value: %w", err)
		}
	} else if put != text {
		e.Value = text
	}
	return err
}
