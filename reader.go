package paxoskv

import (
	"cmp"
	"math"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// reader decodes the parts of a reply or notification, whose forms package request documents. It opens a message level
// by level, so that a value keeps its encoding. After an error its methods return zero values.
type reader struct {
	// err is the first error.
	err error
}

// elements returns the elements of a tuple or list, or nil for any other term.
func elements(raw term.Raw) (all []term.Raw) {
	opened, _ := term.Open(raw, math.MaxInt)
	list, _ := opened.(etf.List)
	if t, ok := opened.(etf.Tuple); ok {
		list = etf.List(t)
	}
	for _, e := range list {
		all = append(all, e.(term.Raw))
	}
	return all
}

// at returns an element, or nil if there are too few. Decoding nil is an error.
func at(elements []term.Raw, i int) term.Raw {
	if i >= len(elements) {
		return nil
	}
	return elements[i]
}

func (r *reader) into(raw term.Raw, v any) { r.err = cmp.Or(r.err, term.DecodeInto(raw, v)) }

func (r *reader) any(raw term.Raw) (v any) {
	r.into(raw, &v)
	return v
}

// tagged decodes an atom, or a tuple that starts with one, and returns the atom and the other elements.
func (r *reader) tagged(raw term.Raw) (name etf.Atom, rest []term.Raw) {
	if all := elements(raw); len(all) > 0 {
		raw, rest = all[0], all[1:]
	}
	name, _ = r.any(raw).(etf.Atom)
	return name, rest
}

// rev decodes a rev, or none.
func (r *reader) rev(raw term.Raw) (rev Rev) {
	f := elements(raw)
	if f == nil && r.any(raw) == etf.Atom("none") {
		return rev
	}
	r.into(at(f, 0), &rev.Token)
	r.into(at(f, 1), &rev.Node)
	r.into(at(f, 2), &rev.Incarnation)
	return rev
}

// entry decodes an entry, and the rev that it replaced.
func (r *reader) entry(key any, value, rev, ties term.Raw) Event {
	e := Event{Entry: Entry{Key: key, Value: r.any(value), Raw: value, Rev: r.rev(rev)}}
	e.Since = e.Rev
	for _, tie := range elements(ties) {
		switch kind, f := r.tagged(tie); kind {
		case "pid":
			e.Ties.PIDs = append(e.Ties.PIDs, etf.Pid{})
			r.into(at(f, 0), &e.Ties.PIDs[len(e.Ties.PIDs)-1])
		case "node":
			e.Ties.Nodes = append(e.Ties.Nodes, "")
			r.into(at(f, 0), &e.Ties.Nodes[len(e.Ties.Nodes)-1])
		case "key":
			e.Ties.Keys = append(e.Ties.Keys, r.any(at(f, 0)))
		case "until":
			var ms int64
			r.into(at(f, 0), &ms)
			e.Ties.Until = time.UnixMilli(ms)
		case "mutable":
			e.Ties.Mutable = true
		case "since":
			e.Since = r.rev(at(f, 0))
		case "prev":
			e.Prev = r.rev(at(f, 0))
		}
	}
	return e
}

// member decodes the elements of {Node, Record} in the reply to info.
func (r *reader) member(pair []term.Raw) (m MemberInfo) {
	r.into(at(pair, 0), &m.Node)
	name, f := r.tagged(at(pair, 1))
	state := bucket.RecordState(name)
	m.Answered, m.Erased = state != bucket.NoAnswer, state == bucket.Erased
	if len(f) > 0 {
		m.Rev = r.rev(f[0])
	}
	if state == bucket.Live { // Rev, Ties, TieState
		r.into(at(f, 2), &m.Ties)
	}
	return m
}
