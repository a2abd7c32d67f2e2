package request

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// Reply is the reply to a Call. The functions of this file convert it to a result, and are the
// inverses of the Reply methods of the requests. Each passes on the error of its second argument,
// so it can wrap the call that sends the request.
type Reply struct {
	call   Call
	server string
	// fields are the elements after ok, or after changed.
	fields []etf.Term
}

// Has reports whether the request of r had an option.
func (r Reply) Has(o Option) bool { return r.call.Has(o) }

// Read opens the reply of a server to c, which may be encoded. It returns a *Failure for an error
// reply. With the reason changed, the Reply has the current entry, except after a commit: see
// FalseConditionOf.
func (c Call) Read(server string, message etf.Term) (Reply, error) {
	var r reader
	reply := Reply{call: c, server: server}
	var failure *Failure
	switch outcome, rest := r.tagged(message); {
	case outcome == "error" && c.isAboutCommits():
		failure = c.commitFailure(&r, at(rest, 0))
	case outcome == "error":
		if reason, entry := r.tagged(at(rest, 0)); reason == "changed" && len(entry) > 1 {
			reply.fields, failure = entry, &Failure{Reason: reason}
		} else if reason == damaged && len(entry) > 1 {
			failure = r.lostPageFailure(entry)
		} else {
			failure = failureOf(as[any](&r, at(rest, 0)))
		}
	case c.untagged:
		reply.fields = []etf.Term{message}
	case outcome == "ok":
		reply.fields = rest
	default:
		r.err = term.ErrMisfit
	}
	switch {
	case r.err != nil:
		return Reply{}, reply.unexpected(r.err)
	case failure != nil:
		return reply, failure
	}
	return reply, nil
}

// ErrUnexpectedReply reports a reply, or the reason in an error reply, that this version does not
// know. It does not show whether a change has taken effect.
var ErrUnexpectedReply = errors.New("unexpected reply")

func (reply Reply) unexpected(cause error) error {
	return fmt.Errorf("%w from %s: %w", ErrUnexpectedReply, reply.server, cause)
}

// result calls read with the fields of a reply, unless the request has failed without any.
func result[T any](reply Reply, err error, read func(r *reader, f []etf.Term) T) (none T, _ error) {
	if err != nil && reply.fields == nil {
		return none, err
	}
	var r reader
	value := read(&r, reply.fields)
	if r.err != nil {
		return none, reply.unexpected(r.err)
	}
	return value, err
}

// ValueOf reads a reply with one term, by the rules of term.DecodeInto.
func ValueOf[T any](reply Reply, err error) (T, error) {
	return result(reply, err, func(r *reader, f []etf.Term) T { return as[T](r, at(f, 0)) })
}

// RevOf reads a reply with one rev. The result is zero for none.
func RevOf(reply Reply, err error) (paxos.Rev, error) {
	return result(reply, err, func(r *reader, f []etf.Term) paxos.Rev { return r.rev(at(f, 0)) })
}

// EntryOf reads the reply to a put, a read or a change, whose elements depend on the options of the
// request.
func EntryOf(reply Reply, err error) (Entry, error) {
	return result(reply, err, func(r *reader, f []etf.Term) (e Entry) {
		c, used := reply.call, 0
		next := func() any {
			used++
			return at(f, used-1)
		}
		r.setValue(&e, next())
		name := c.name()
		isChange := c.Changes && name != "put" // the reply is that of a Change
		isDefault := len(f) == 1 && c.Has(OptDefault(nil))
		if isDefault || !isChange && !c.Has(OptRev, OptSince, OptCreated, OptMarked, OptTies) {
			return e
		}
		r.setRev(&e, next())
		switch {
		case isChange && c.Has(OptSince): // before the ties, unlike in other replies
			e.Since = r.rev(next())
		case isChange:
		case name == "put" && c.Has(OptCreated, OptTies):
			e.Created = as[bool](r, next())
		case c.Has(OptMarked, OptTies):
			e.Stale = as[bool](r, next())
		}
		if c.Has(OptTies) {
			r.setTies(&e, next())
		}
		if !isChange && c.Has(OptSince) {
			e.Since = r.rev(next())
		}
		return e
	})
}

// RegisteredOf reads the process in the reply to a get of a coord.NameKey.
func RegisteredOf(reply Reply, err error) (etf.Pid, error) {
	return result(reply, err, func(r *reader, f []etf.Term) etf.Pid {
		return as[etf.Pid](r, at(Elements(at(f, 0)), 0)) // the value is {Pid, Registration}
	})
}

// Page is a part of a listing. Without OptEntries its entries have only keys.
type Page struct {
	Entries []Entry
	// Next is the cursor of the next page, or nil after the last page.
	Next []byte
}

// PageOf reads the reply to a KeysCall. Without OptPage, all entries are one page. For a
// LostPage it returns the cursor with the error.
func PageOf(reply Reply, err error) (Page, error) {
	if lost := LostPageOf(err); lost != nil {
		return Page{Next: lost.Next}, err
	}
	return result(reply, err, func(r *reader, f []etf.Term) (page Page) {
		withValues := reply.call.Has(OptEntries)
		for _, element := range Elements(at(f, 0)) {
			if withValues {
				e := Elements(element)
				page.Entries = append(page.Entries, r.listed(at(e, 0), at(e, 1), at(e, 2), at(e, 3)))
			} else {
				page.Entries = append(page.Entries, Entry{Key: as[any](r, element)})
			}
		}
		if reply.call.Has(OptPage(nil)) {
			page.Next, _ = as[any](r, at(f, 1)).([]byte)
		}
		return page
	})
}

// Member is what one member stores for a key.
type Member struct {
	// Term is {Node, Record} in the form in which it arrived.
	Term  any
	Node  string
	State bucket.RecordState
	// Entry has the rev of a live or erased entry, and the ties of a live one. TieState is their
	// state on the member.
	Entry
	TieState string
}

// MembersOf reads the reply to an InfoCall.
func MembersOf(reply Reply, err error) ([]Member, error) {
	return result(reply, err, func(r *reader, f []etf.Term) (members []Member) {
		for _, element := range Elements(at(f, 0)) {
			pair := Elements(element)
			state, record := r.tagged(at(pair, 1))
			m := Member{Term: element, Node: as[string](r, at(pair, 0)), State: bucket.RecordState(state)}
			if len(record) > 0 {
				m.Rev = r.rev(record[0])
			}
			if m.State == bucket.Live {
				r.setTies(&m.Entry, at(record, 1))
				m.TieState = as[string](r, at(record, 2))
			}
			members = append(members, m)
		}
		return members
	})
}

// BucketsOf reads the reply to a BucketsCall: the kind of each bucket, by name.
func BucketsOf(reply Reply, err error) (map[string]string, error) {
	return result(reply, err, func(r *reader, f []etf.Term) map[string]string {
		kinds := make(map[string]string)
		for _, element := range Elements(at(f, 0)) {
			pair := Elements(element)
			kinds[as[string](r, at(pair, 0))] = as[string](r, at(pair, 1))
		}
		return kinds
	})
}

// TimeLeftOf reads the reply to a TimeLeftCall. Without a deadline the result is the longest
// Duration.
func TimeLeftOf(reply Reply, err error) (time.Duration, error) {
	return result(reply, err, func(r *reader, f []etf.Term) time.Duration {
		ms, finite := Integer(as[any](r, at(f, 0)))
		if !finite || ms >= maxTTL {
			return math.MaxInt64
		}
		return time.Duration(ms) * time.Millisecond
	})
}

// BallotTime is a node's ballot counter, and its clock in Unix microseconds.
type BallotTime struct{ Counter, Micros int64 }

// BallotTimeOf reads the reply to a BallotClockCall.
func BallotTimeOf(reply Reply, err error) (BallotTime, error) {
	return result(reply, err, func(r *reader, f []etf.Term) BallotTime {
		return BallotTime{as[int64](r, at(f, 0)), as[int64](r, at(f, 1))}
	})
}

// ReportOf reads the reply to a ReportCall. For an error reply it returns the error of
// status.Parse.
func ReportOf(reply Reply, err error) (status.Report, error) {
	if f, ok := errors.AsType[*Failure](err); ok {
		return status.Parse(f.Term())
	}
	if err != nil {
		return status.Report{}, err
	}
	return status.Parse(at(reply.fields, 0))
}
