package request

import (
	"cmp"
	"math"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/term"
)

// reader reads the parts of a reply or notification, which may be encoded or decoded. It opens an
// encoded message level by level, so that a value keeps its encoding. After an error its methods
// return zero values.
type reader struct {
	// err is the first error.
	err error
}

// Elements returns the elements of a tuple or list, or nil for any other term.
func Elements(v any) (all []etf.Term) {
	if raw, encoded := v.(term.Raw); encoded {
		v, _ = term.Open(raw, math.MaxInt)
	}
	switch v := v.(type) {
	case etf.Tuple:
		return v
	case etf.List:
		return v
	case string: // a list of bytes
		for i := range len(v) {
			all = append(all, int(v[i]))
		}
	}
	return all
}

// at returns an element. If there are too few, reading the result is an error.
func at(elements []etf.Term, i int) any {
	if i >= len(elements) {
		return term.Raw(nil)
	}
	return elements[i]
}

// as converts a term to a T, by the rules of term.DecodeInto.
func as[T any](r *reader, v any) (result T) {
	raw, encoded := v.(term.Raw)
	if !encoded {
		if same, ok := v.(T); ok {
			return same
		}
		raw, _ = term.Encode(v) // it has been decoded
	}
	r.err = cmp.Or(r.err, term.DecodeInto(raw, &result))
	return result
}

// tagged reads an atom, or a tuple that starts with one, and returns the atom and the other
// elements.
func (r *reader) tagged(v any) (name etf.Atom, rest []etf.Term) {
	if all := Elements(v); len(all) > 0 {
		v, rest = all[0], all[1:]
	}
	name, _ = as[any](r, v).(etf.Atom)
	return name, rest
}

// rev is the inverse of revOrNone.
func (r *reader) rev(v any) paxos.Rev {
	f := Elements(v)
	if f == nil && isAtom(as[any](r, v), "none") {
		return paxos.Rev{}
	}
	return paxos.Rev{Counter: as[uint64](r, at(f, 0)),
		Proposer: paxos.NodeID{Name: as[string](r, at(f, 1)), Incarnation: as[uint64](r, at(f, 2))}}
}

// Entry is an entry as a reply or notification describes it. The parts that were not requested are
// zero.
type Entry struct {
	// Key is set in listings and notifications.
	Key, Value any
	// Raw is the encoded value, if the message was encoded.
	Raw term.Raw
	// Since is the first rev of the tenure, or Rev if the message names none. Prev is the rev that
	// the entry replaced.
	Rev, Since, Prev paxos.Rev
	Created, Stale   bool
	// Ties is the list of ties as it was sent, and nil only if none was. Tied has its content.
	Ties []Option
	Tied Tied
	// KeyRevs are the revs of the entries that the ties to keys refer to, which OptTies requests.
	KeyRevs []paxos.Rev
}

// Tied is what an entry is tied to.
type Tied = coord.Tied

func (r *reader) setValue(e *Entry, value any) {
	e.Value = as[any](r, value)
	e.Raw, _ = value.(term.Raw)
}

func (r *reader) setRev(e *Entry, rev any) {
	e.Rev = r.rev(rev)
	e.Since = e.Rev
}

// setTies is the inverse of exactTies.
func (r *reader) setTies(e *Entry, ties any) {
	e.Ties = []Option{}
	for _, tie := range Elements(ties) {
		name, f := r.tagged(tie)
		o := Option{Name: name}
		for _, arg := range f {
			o.Args = append(o.Args, as[any](r, arg))
		}
		e.Ties = append(e.Ties, o)
		switch name {
		case "pid":
			e.Tied.PIDs = append(e.Tied.PIDs, as[etf.Pid](r, at(f, 0)))
		case "node":
			e.Tied.Nodes = append(e.Tied.Nodes, as[string](r, at(f, 0)))
		case "key":
			e.Tied.Keys = append(e.Tied.Keys, as[any](r, at(o.Args, 0)))
			if len(f) > 1 {
				e.KeyRevs = append(e.KeyRevs, r.rev(f[1]))
			}
		case "until":
			e.Tied.Until = time.UnixMilli(as[int64](r, at(f, 0)))
		case "mutable":
			e.Tied.Mutable = true
		case "since":
			e.Since = r.rev(at(f, 0))
		case "prev":
			e.Prev = r.rev(at(f, 0))
		}
	}
}

// listed reads an entry of a listing or a watch.
func (r *reader) listed(key, value, rev, ties any) Entry {
	e := Entry{Key: as[any](r, key)}
	r.setValue(&e, value)
	r.setRev(&e, rev)
	r.setTies(&e, ties)
	return e
}

// Notification is the message {paxos_kv, Bucket, Event} of a subscription, a lock or a name.
type Notification struct {
	Bucket string
	// Event is in the form in which it arrived. Name is that atom, or the first element of that
	// tuple.
	Event any
	Name  etf.Atom
	// Entry has the parts that the event has. Its Key is nil if the event is an atom.
	Entry
	// Err is the reason of lost, damaged and name_lost, and Other is the holder of name_conflict,
	// if there is one.
	Err   error
	Other etf.Pid
}

// ReadNotification is the inverse of the methods Message, Lost, Reclaimed and Conflict. ok is false
// for any other message.
func ReadNotification(message any) (n Notification, ok bool) {
	var r reader
	tag, parts := r.tagged(message)
	if tag != Tag || len(parts) != 2 {
		return n, false
	}
	name, f := r.tagged(parts[1])
	n = Notification{Bucket: as[string](&r, parts[0]), Event: parts[1], Name: name}
	if len(f) > 0 {
		n.Key = as[any](&r, f[0])
	}
	switch name {
	case "chosen":
		n.Entry = r.listed(n.Key, at(f, 2), at(f, 1), at(f, 3))
	case "erased", "name_reclaimed":
		n.Rev = r.rev(at(f, 1))
	case "lost":
		n.Rev = r.rev(at(f, 1))
		n.readLoss(as[any](&r, at(f, 2)))
	case "name_lost":
		n.Err = failureOf(as[any](&r, at(f, 1))).StoreError()
	case "name_conflict":
		if !isAtom(as[any](&r, at(f, 1)), "undefined") {
			n.Other = as[etf.Pid](&r, at(f, 1))
		}
	}
	return n, r.err == nil
}

// ReadQuorumNotice reads the message of a Subscribe. ok is false for any other message.
func ReadQuorumNotice(message any) (reached, ok bool) {
	name, rest := new(reader).tagged(message)
	return name == "quorum_reached", rest == nil && (name == "quorum_reached" || name == "quorum_lost")
}
