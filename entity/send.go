package entity

import (
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/entities/hosting"
	"github.com/paxoskv/paxoskv/term"
)

// This file has the calls of actors, which receive the reply as a message.

// Send calls the Method for the actor p, without waiting. Unless p exits, its HandleInfo later
// receives exactly one paxoskv.MessageReply[R] with the given tag, which may be any value. That
// message has the result and the error of the Method.
//
// The request is encoded before Send returns, and its timeout is 4.5 s. Requests that are in flight
// at the same time may arrive in any order.
func (m Method[Q, R]) Send(p gen.Process, id string, request Q, tag any) {
	reply := paxoskv.MessageReply[R]{Tag: tag}
	s := &sending{Process: p, reply: &reply.Value, done: func(err error) {
		reply.Err = err
		ergoext.Deliver(p, reply)
	}}
	if value, err := m(p.Context(), s, id, request); !s.isSent { // as with a test's own Method
		reply.Value = value
		go s.done(err)
	}
}

// sending makes a Method send a call from a process, and return at once.
type sending struct {
	gen.Process
	// reply points to the variable for the result, which is set before done is called.
	reply  any
	done   func(error)
	isSent bool
}

// Send is Call for the actor p, without waiting. Unless p exits, its HandleInfo later receives
// exactly one [MessageReply] with the given tag, which may be any value. Requests that are in
// flight at the same time may arrive in any order. For a [Type], use [Method.Send].
func (k Kind) Send(p gen.Process, id string, request, tag any) {
	k.goCall(p, id, request, func(result term.Raw, err error) {
		ergoext.Deliver(p, MessageReply{ID: id, Tag: tag, Raw: result, Err: err})
	})
}

// goCall sends a call from a process. Another goroutine passes the result to done.
func (k Kind) goCall(p gen.Process, id string, request any, done func(term.Raw, error)) {
	finish := func(result term.Raw, err error) { done(result, k.wrap(id, err)) }
	r := hosting.Request{Op: hosting.Call, ID: id}
	h, err := k.prepare(p.Context(), p, &r, request)
	if err != nil {
		go finish(nil, err)
		return
	}
	h.Go(p.Context(), r, finish)
}

// MessageReply is the result of [Kind.Send].
type MessageReply struct {
	// ID and Tag are the arguments of Send.
	ID  string
	Tag any
	// Raw is the encoded reply, unless Err is set.
	Raw term.Raw
	Err error
}

// Decode returns Err, or else decodes the reply into the variable that v points to.
func (m MessageReply) Decode(v any) error {
	if m.Err != nil {
		return m.Err
	}
	return hosting.DecodeReply(m.Raw, v)
}
