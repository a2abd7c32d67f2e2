package bucket

import (
	"errors"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/term"
)

// Query is one request to the store, from a Go caller or from a gen_server request.
type Query struct {
	Key any // any term
	// Value of a put.
	Value any
	// Ties of a put, as Tie and Until add them. Err is why one of them has no Erlang form.
	Ties []paxos.Tie
	Err  error
	// Stale allows the value that was learned last.
	Stale bool
	// Policy without a quorum.
	Policy driver.WithoutQuorum
	// Window and Earlier are those of paxos.Request, for a put that a client may retry on another node.
	Window, Earlier paxos.Window
}

// Answer is a live entry that is known to be chosen or, for a stale read, that was.
type Answer struct {
	paxos.Entry
	// Created says that this put created the entry.
	Created bool
	// Ambiguous says that an earlier attempt of this put may have created the entry.
	Ambiguous bool
	// Stale says that the entry is what this node learned last, and may be out of date.
	Stale bool
}

// Outcome turns the result of an operation into an answer or an error.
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

// Tie ties a put to a node, or to what a function below returns. Package proposer looks up the rest:
// which start of the node, and which entry of a key.
func (q *Query) Tie(tie paxos.Tie, err error) {
	q.Ties, q.Err = append(q.Ties, tie), errors.Join(q.Err, err)
}

// TieToPID is the tie to a process.
func TieToPID(p etf.Pid) (paxos.Tie, error) {
	subject, err := term.Key(p)
	return paxos.Tie{Kind: paxos.TiePID, Subject: string(subject), Node: string(p.Node), Creation: p.Creation}, err
}

// TieToKey is a tie to another key of the bucket.
func TieToKey(k any) (paxos.Tie, error) {
	subject, err := term.Key(k)
	return paxos.Tie{Kind: paxos.TieKey, Subject: string(subject)}, err
}

// Until ties a put to a time in place of an earlier one; to none if t is zero.
func (q *Query) Until(t time.Time) {
	q.Ties = slices.DeleteFunc(q.Ties, func(tie paxos.Tie) bool { return tie.Kind == paxos.TieTime })
	if !t.IsZero() {
		q.Ties = append(q.Ties, paxos.Tie{Kind: paxos.TieTime, Deadline: milliseconds(t)})
	}
}

// milliseconds is t since 1970. A time that is more than a hundred million years away may be any such time.
func milliseconds(t time.Time) int64 {
	const limit = 1 << 62 / 1000
	return min(max(t.Unix(), -limit), limit)*1000 + int64(t.Nanosecond()/1e6)
}

// TiedTo is what an entry is tied to, as users know it. They know nothing of the generation of its
// bucket.
func TiedTo(ties []paxos.Tie) (pids []etf.Pid, nodes []string, keys []any, until time.Time) {
	for _, tie := range ties {
		switch tie.Kind {
		case paxos.TiePID:
			if p, ok := term.PID(tie.Subject); ok {
				pids = append(pids, p)
			}
		case paxos.TieNode:
			nodes = append(nodes, tie.Node)
		case paxos.TieKey:
			if IsGeneration(tie) {
				continue
			}
			if k, err := term.Decode(TermOf(paxos.Key(tie.Subject))); err == nil {
				keys = append(keys, k)
			}
		case paxos.TieTime:
			until = time.UnixMilli(tie.Deadline)
		}
	}
	return pids, nodes, keys, until
}

// PutOutcome is Outcome for the put r, which may be a later attempt of a client.
func PutOutcome(r *paxos.Request, result paxos.Result, err error) (Answer, error) {
	if err == nil && result.Kind == paxos.Indeterminate && !r.Earlier.IsZero() {
		return Answer{}, status.ErrUndecidable
	}
	a, err := Outcome(result, err)
	a.Ambiguous = err == nil && !a.Created && r.Earlier.Contains(a.Rev) && a.Value == r.Value
	return a, err
}
