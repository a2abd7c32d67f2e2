package bucket

import (
	"errors"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/term"
)

// Query is one request to the store, from a Go caller or from a gen_server request.
type Query struct {
	Key any // any term
	// Value of a put.
	Value any
	// Ties of a put, added by Tie, Until and Expire. Err is the error from encoding any of them.
	Ties []paxos.Tie
	Err  error
	// TiesChecked omits the checks of the ties, which must be resolved and have passed a check
	// recently.
	TiesChecked bool
	// Reclaim is as in paxos.Request. A put that it prevents returns ErrNotFound.
	Reclaim bool
	// Follows is as in paxos.Request. A put that it prevents returns an *OvertakenError.
	Follows *paxos.Ballot
	// Restores gives a put paxos.ClassRestore.
	Restores bool
	// presumeAbsent makes modify begin with a put instead of a read, if this node knows no entry of
	// the key.
	presumeAbsent bool
	// replacesLost makes modify pass a lost entry to a modification that needs no value.
	replacesLost bool
	// replacesTies is as in paxos.Request.
	replacesTies bool
	// Text marks a request of the text interface, whose Set does not replace another term with a
	// binary.
	Text bool
	// Stale allows a get to return the entry that this node learned last.
	Stale bool
	// WithoutValue allows a stub as the result of a get or a delete, so that no value is read.
	WithoutValue bool
	// Policy selects what the request does while there is no quorum.
	Policy driver.WithoutQuorum
	// Window and Earlier are as in paxos.Request, for a put that a client may retry on another
	// node.
	Window, Earlier paxos.Window
}

// Answer is the result of a put or get: a chosen, live entry. After a stale read it may have been
// erased since.
type Answer struct {
	paxos.Entry
	// Created reports that this put created the entry.
	Created bool
	// Ambiguous reports that an earlier attempt of this put may have created the entry.
	Ambiguous bool
	// Stale reports that the entry is the one that this node learned last, and may be out of date.
	Stale bool
}

// Outcome converts the result of an operation to an Answer or an error.
func Outcome(r paxos.Result, err error) (Answer, error) {
	switch {
	case err != nil:
		return Answer{}, err
	case r.Kind == paxos.Found:
		return Answer{Entry: *r.Entry, Created: r.Mine}, nil
	case r.Kind == paxos.Indeterminate:
		return Answer{}, status.ErrIndeterminate
	case r.Kind == paxos.Expired && r.Sent:
		return Answer{}, status.Indeterminate(status.ErrExpired)
	case r.Kind == paxos.Expired:
		return Answer{}, status.ErrExpired
	}
	return Answer{}, status.ErrNotFound
}

// Tie adds a tie to a put. It accepts the results of TieToPID and TieToKey directly. The put fills
// in the creation of a node and the rev of a key (resolveTies).
func (q *Query) Tie(tie paxos.Tie, err error) {
	if len(q.Ties) == 1 && q.Ties[0].IsMutable() {
		q.Ties = nil
	}
	q.Ties, q.Err = append(q.Ties, tie), errors.Join(q.Err, err)
}

// Mutable gives a write the tie paxos.Mutable, unless it has or gets another tie.
func (q *Query) Mutable() {
	if len(q.Ties) == 0 {
		q.Ties = []paxos.Tie{paxos.Mutable}
	}
}

// TieToPID returns a tie to a process.
func TieToPID(p etf.Pid) (paxos.Tie, error) {
	subject, err := term.Key(p)
	return paxos.Tie{Kind: paxos.TiePID, Subject: string(subject), Node: string(p.Node), Creation: p.Creation}, err
}

// TieToKey returns a tie to another key of the bucket.
func TieToKey(k any) (paxos.Tie, error) {
	subject, err := term.Key(k)
	return paxos.Tie{Kind: paxos.TieKey, Subject: string(subject)}, err
}

// Until replaces the deadline of a put. A zero t removes it.
func (q *Query) Until(t time.Time) {
	q.Ties = slices.DeleteFunc(q.Ties, func(tie paxos.Tie) bool { return tie.Kind == paxos.TieTime && (!tie.IsMutable() || !t.IsZero()) })
	if !t.IsZero() {
		q.Ties = append(q.Ties, paxos.Tie{Kind: paxos.TieTime, Deadline: milliseconds(t)})
	}
}

// milliseconds returns t as Unix time in milliseconds, clamped to about 146 million years to avoid
// overflow.
func milliseconds(t time.Time) int64 {
	const limit = 1 << 62 / 1000
	return min(max(t.Unix(), -limit), limit)*1000 + int64(t.Nanosecond()/1e6)
}

// TiedTo decodes the ties of an entry for users. It omits the tie to the bucket's generation, which
// is internal, and paxos.Mutable: see IsMutable.
func TiedTo(ties []paxos.Tie) (pids []etf.Pid, nodes []string, keys []any, until time.Time) {
	for i := range ties {
		switch tie := &ties[i]; tie.Kind {
		case paxos.TiePID:
			if p, ok := term.PID(tie.Subject); ok {
				pids = append(pids, p)
			}
		case paxos.TieNode:
			nodes = append(nodes, tie.Node)
		case paxos.TieKey:
			if IsGeneration(*tie) {
				continue
			}
			if k, err := term.Decode(TermOf(paxos.Key(tie.Subject))); err == nil {
				keys = append(keys, k)
			}
		case paxos.TieTime:
			if !tie.IsMutable() {
				until = time.UnixMilli(tie.Deadline)
			}
		}
	}
	return pids, nodes, keys, until
}

// OvertakenError is the result of a conditional put whose key is free, but may have changed.
type OvertakenError struct {
	// Latest is the state that the put has found, for Query.Follows.
	Latest paxos.Ballot
}

func (*OvertakenError) Error() string { return "the key may have had another entry meanwhile" }

// PutOutcome is Outcome for the put r, which may be a later attempt of a client.
func PutOutcome(r *paxos.Request, result paxos.Result, err error) (Answer, error) {
	if err == nil && result.Kind == paxos.Indeterminate && !r.Earlier.IsZero() {
		return Answer{}, status.ErrUndecidable
	}
	if err == nil && result.Kind == paxos.NotFound && r.Follows != nil {
		return Answer{}, &OvertakenError{result.Latest()}
	}
	a, err := Outcome(result, err)
	a.Ambiguous = err == nil && !a.Created && r.Earlier.Contains(a.Rev) && a.Value == r.Value
	return a, err
}
