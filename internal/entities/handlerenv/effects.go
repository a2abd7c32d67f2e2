package handlerenv

import (
	"fmt"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// Effects is what a handler commits besides its state and its alarm.
type Effects struct {
	// Reply is the encoded reply, which only a keyed call stores.
	Reply term.Raw
	Posts []entitykey.Message
	// Canceled has distinct messages to the entity itself, none of which is in Posts.
	Canceled []entitykey.Ticket
	// Receivers has the code of each kind in Posts, but only if the handler runs with a Transport,
	// which has no hosts.
	Receivers map[etf.Atom]Code
}

// HasMessages reports whether the handler posts or cancels a message.
func (e *Effects) HasMessages() bool { return len(e.Posts)+len(e.Canceled) > 0 }

// SetsTimer reports whether the handler of an entity posts a timer to that entity. Its commit must
// then save the state, because the timers of a record without one are void.
func (e *Effects) SetsTimer(kind etf.Term, id string) bool {
	return slices.ContainsFunc(e.Posts, func(m entitykey.Message) bool { return m.IsTimerOf(kind, id) })
}

// WithoutTimers returns the effects of a handler that deletes its entity, which drops its timers.
func (e Effects) WithoutTimers(kind etf.Term, id string) Effects {
	e.Posts = slices.DeleteFunc(slices.Clone(e.Posts), func(m entitykey.Message) bool { return m.IsTimerOf(kind, id) })
	return e
}

// Limit is a limit of a save with a receipt or a message. Together they keep it within the limits
// of a transaction. The Erlang client has the same names.
type Limit struct {
	name    string
	maximum int
}

// The limits.
var (
	StateBytes            = Limit{"state_bytes", 900 << 10}
	MessageBytes          = Limit{"message_bytes", 64 << 10}
	ReplyBytes            = Limit{"reply_bytes", 64 << 10}
	IDBytes               = Limit{"id_bytes", entitykey.MaxIDBytes}
	PostsAndCancellations = Limit{"posts_and_cancellations", entitykey.MaxSequence}
	Predecessors          = Limit{"predecessors", 16}
)

// Check returns an error that names the limit if an amount exceeds it.
func (l Limit) Check(amount int) error {
	if amount > l.maximum {
		return fmt.Errorf("%w: %d exceeds the limit %s of %d", status.ErrTooLarge, amount, l.name, l.maximum)
	}
	return nil
}

// ReceiptReply returns the reply to a keyed call whose handler has committed nothing. A failure
// replaces one that is too large for a receipt.
func ReceiptReply(reply term.Raw) term.Raw {
	if err := ReplyBytes.Check(len(reply)); err != nil {
		failure := etf.Tuple{etf.Atom("failed"), []byte("cannot save the reply: " + err.Error())}
		reply, _ = term.Encode(etf.Tuple{etf.Atom("error"), failure}) // it is a term
	}
	return reply
}
