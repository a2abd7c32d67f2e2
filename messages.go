package paxoskv

import (
	"bytes"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/term"
)

// MessageReply is the result of [Request.Send].
type MessageReply[T any] struct {
	// Tag is the argument of Send.
	Tag   any
	Value T
	Err   error
}

// MessageEvent is an event of [Servers.Watch] or [Servers.WatchAll]. For a watch of one key, Key is
// always set.
type MessageEvent struct {
	Bucket string
	Event
}

// MessagePresence is an event of [Servers.WatchPresence].
type MessagePresence struct {
	Bucket string
	// Prefix is the argument of WatchPresence.
	Prefix any
	Event
}

// MessageLost reports that the holder can no longer rely on an entry; see [Servers.WatchLoss] and
// [Servers.Lock].
type MessageLost struct {
	Bucket string
	Key    any
	Rev    Rev
	// Err is ErrErased, ErrNoQuorum or ErrClosed, as for [Store.While]. It is ErrClosed also if the
	// server has exited.
	Err error
}

// MessageClosed is the last message of each watch when the bucket's learner exits or the store
// stops. Watch again when the bucket is running. It also follows the event [Damaged].
type MessageClosed struct{ Bucket string }

// MessageNameLost reports that the receiver can no longer rely on a name of [Store.HoldName] or
// [Servers.HoldName], because another process may register it.
type MessageNameLost struct {
	Bucket string
	Name   any
	// Err is ErrErased, ErrNoQuorum or ErrClosed, as for [Store.While].
	Err error
}

// MessageNameReclaimed follows a [MessageNameLost] if the receiver has its name again, and no other
// process has had it.
type MessageNameReclaimed struct {
	Bucket string
	Name   any
	// Rev has the current fencing token. It is higher than the previous one if the name was erased,
	// and otherwise the same.
	Rev Rev
}

// MessageNameConflict reports that the receiver has lost a name of [Servers.Register], and that
// another process has had it since, or may have.
type MessageNameConflict struct {
	Bucket string
	Name   any
	// Other is the process that has the name, or zero if the name is free.
	Other etf.Pid
}

// MessageQuorum reports whether a quorum of members is connected; see [Servers.Subscribe].
type MessageQuorum struct{ Reached bool }

// MessageDisconnected reports that the connection has closed to a node at which the actor has
// subscribed with [Servers]. All its watches and subscriptions there have ended, and it cannot rely
// on the entries of its WatchLoss, Lock and HoldName requests. Subscribe again, at that node or
// another.
type MessageDisconnected struct{ Node string }

// DecodeMessage converts a message from one of the store's servers, local or remote, to a
// [MessageEvent], [MessagePresence], [MessageLost], [MessageClosed], [MessageNameLost],
// [MessageNameReclaimed], [MessageNameConflict] or [MessageQuorum]. It returns every other message
// unchanged, so an actor's HandleInfo can switch on the type of the result.
func DecodeMessage(message etf.Term) etf.Term { return Servers{}.DecodeMessage(message) }

// DecodeMessage is the function [DecodeMessage] for the subscriptions of s. After [Servers.Text],
// the binaries in keys, names and values are strings.
func (s Servers) DecodeMessage(message etf.Term) etf.Term {
	if notice, ok := message.(*presenceNotice); ok {
		return notice.decode()
	}
	raw, ok := request.Unseal(message)
	if !ok {
		raw = plainMessage(message)
	}
	if raw == nil {
		return message
	}
	n, ok := request.ReadNotification(raw)
	if !ok {
		if reached, isNotice := request.ReadQuorumNotice(raw); isNotice {
			return MessageQuorum{Reached: reached}
		}
		return message
	}
	key := s.view().fromTerm(n.Key)
	switch n.Name {
	case "closed":
		return MessageClosed{n.Bucket}
	case "lost":
		return MessageLost{Bucket: n.Bucket, Key: key, Rev: revOf(n.Rev), Err: n.Err}
	case "name_lost":
		return MessageNameLost{Bucket: n.Bucket, Name: key, Err: n.Err}
	case "name_reclaimed":
		return MessageNameReclaimed{Bucket: n.Bucket, Name: key, Rev: revOf(n.Rev)}
	case "name_conflict":
		return MessageNameConflict{Bucket: n.Bucket, Name: key, Other: n.Other}
	}
	for _, kind := range []EventKind{Chosen, Erased, Missed, Behind, Current, Damaged} {
		if kind.String() == string(n.Name) {
			e := Event{Kind: kind, Entry: s.entry(key, n.Entry), Prev: revOf(n.Prev)}
			if kind == Damaged {
				e.Value = n.Err
			}
			return MessageEvent{n.Bucket, e}
		}
	}
	return message
}

// plainMessage returns the encoding of a message that may be a notification without an envelope, or
// else nil.
func plainMessage(message etf.Term) (raw term.Raw) {
	switch m := message.(type) {
	case term.Raw:
		const headBytes = 20 // enough for an atom at the start, however it is encoded
		if head := m[:min(len(m), headBytes)]; bytes.Contains(head, []byte(request.Tag)) || bytes.Contains(head, []byte("quorum_")) {
			raw = m
		}
	case etf.Atom:
		raw, _ = term.Encode(m)
	case etf.Tuple:
		if len(m) == 3 && m[0] == etf.Term(request.Tag) {
			raw, _ = ergoext.EncodeMessage(m)
		}
	}
	return raw
}
