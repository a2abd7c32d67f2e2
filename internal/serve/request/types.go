package request

import (
	"context"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// Request is a decoded request to an actor of a bucket. table.go lists them.
type Request interface {
	// Context returns a child of parent that expires with the request's timeout.
	Context(parent context.Context) (context.Context, context.CancelFunc)
	target() Target
}

// ToProposer is a request that a bucket's proposer serves.
type ToProposer interface {
	Request
	toProposer()
}

// ToLearner is a request that a bucket's learner serves.
type ToLearner interface {
	Request
	toLearner()
}

// ToAcceptor is a request that a bucket's acceptor serves.
type ToAcceptor interface {
	Request
	toAcceptor()
}

// Target has the options that all requests to a bucket share.
type Target struct {
	// Bucket is the name of the bucket; empty for that of the receiving actor.
	Bucket string
	// Unstarted allows a bucket that does not run on this node.
	Unstarted bool
	Timeout   time.Duration
}

// Context implements Request.
func (t Target) Context(parent context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(parent, t.Timeout)
}

func (t Target) target() Target { return t }

// Put is {put, Key, Value, Opts}.
type Put struct {
	Target
	Query bucket.Query
	// Rev, Created and Ties select the reply. Each adds an element to the reply of the one before:
	// the rev, whether this put created the entry, and the entry's ties.
	Rev, Created, Ties bool
	// Since appends the first rev of the tenure, and implies Rev.
	Since    bool
	Encoding Encoding
}

// Get is {get | pid | node, Key, Opts}. A bucket's learner serves it.
type Get struct {
	Target
	Query bucket.Query
	Field Field
	// Rev adds the rev to the reply. Marked adds the rev and whether the value may be stale, and
	// Ties also the ties.
	Rev, Marked, Ties bool
	// Since is as for a Put.
	Since bool
	// Default replaces the error not_found, if HasDefault is set.
	Default    any
	HasDefault bool
	Encoding   Encoding
}

// Field is the part of an entry that a Get returns.
type Field uint8

// The fields of an entry.
const (
	ValueField Field = iota
	// PIDField is the first process that the key is tied to.
	PIDField
	// NodeField is the first node that the key is tied to, or else the node of the first process.
	NodeField
)

// Release is {release, Key, Rev, Opts}.
type Release struct {
	Target
	Query bucket.Query
	Rev   paxos.Rev
}

// TimeLeft is {time_left, Key, Rev, Opts}. A bucket's learner serves it.
type TimeLeft struct {
	Target
	Query bucket.Query
	Rev   paxos.Rev
}

// Reply returns {ok, Ms} or {ok, infinity} for a result of bucket.TimeLeft.
func (TimeLeft) Reply(left time.Duration, expires bool, err error) etf.Term {
	switch {
	case err != nil:
		return ReadError(err)
	case !expires:
		return OK(etf.Atom("infinity"))
	}
	return OK(left.Milliseconds())
}

// Empty is {empty, Opts}.
type Empty struct {
	Target
	// Generation is the generation to erase; zero for the current one.
	Generation paxos.Rev
}

// Generation is {generation, Opts}.
type Generation struct{ Target }

// BallotClock is {ballot_clock, Opts}.
type BallotClock struct{ Target }

// QuorumTime is {quorum_time, Opts}.
type QuorumTime struct{ Target }

// Keys is {keys, Opts}.
type Keys struct {
	Target
	// Some selects keys; nil selects all.
	Some *bucket.Selection
	// Sorted requests key order, and makes Limit apply without Paged too. StartAfter is nil, or the
	// key that precedes the first.
	Sorted     bool
	StartAfter *any
	// Paged requests one page of at most Limit keys, starting at the cursor After.
	Paged bool
	After []byte
	Limit int
	// Entries adds each key's value, rev and ties to the reply. Ties adds the revs to ties to keys.
	// Ties and Since add {since, Rev} to the ties of an entry that continues a tenure.
	Entries, Ties, Since bool
	// NoValue omits the values that Entries adds.
	NoValue  bool
	Encoding Encoding
}

// Selection returns Some, without values unless the reply has them.
func (r Keys) Selection() *bucket.Selection {
	if r.Entries && !r.NoValue {
		return r.Some
	}
	return r.Some.WithoutValues()
}

// Info is {info, Key} or {info, Key, Opts}.
type Info struct {
	Target
	Key any
}

// Buckets is {buckets, Opts}.
type Buckets struct{ Target }

// DeclareEmptiable is {declare_emptiable, Opts}.
type DeclareEmptiable struct{ Target }

// RaiseTokens is {raise_tokens, Token, Opts}.
type RaiseTokens struct {
	Target
	Token uint64
}

// PromiseTokens is {promise_tokens, Token, Opts}.
type PromiseTokens struct {
	Target
	Token uint64
}

func (Put) toProposer()         {}
func (Release) toProposer()     {}
func (Empty) toProposer()       {}
func (Generation) toProposer()  {}
func (BallotClock) toProposer() {}
func (QuorumTime) toProposer()  {}

func (Get) toLearner()      {}
func (TimeLeft) toLearner() {}

func (Keys) toAcceptor()             {}
func (Info) toAcceptor()             {}
func (Buckets) toAcceptor()          {}
func (DeclareEmptiable) toAcceptor() {}
func (RaiseTokens) toAcceptor()      {}
func (PromiseTokens) toAcceptor()    {}

// Encoding is the form in which keys and values are sent to a process.
type Encoding struct {
	// Raw reports that the transport to the process accepts encoded terms, which saves decoding
	// them.
	Raw bool
	// Sealed reports that messages are sent in an envelope.
	Sealed bool
}

// decode returns an encoded term in the form to send.
func (e Encoding) decode(encoded []byte) (any, error) {
	if e.Raw {
		return term.Raw(encoded), nil
	}
	return term.Decode(encoded)
}

// term is decode, except that a term that cannot be decoded stays encoded.
func (e Encoding) term(encoded []byte) etf.Term {
	if v, err := e.decode(encoded); err == nil {
		return v
	}
	return term.Raw(encoded)
}
