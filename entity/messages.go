package entity

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/entities/handlerenv"
	"github.com/paxoskv/paxoskv/internal/entities/hosting"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// Ticket identifies a message. A state may hold one, and the same text is a ticket in Erlang and
// Elixir. The zero Ticket stands for no message.
type Ticket string

// PostOption is an option of [Method.Post].
type PostOption func(*postOptions)

type postOptions struct {
	at      time.Time
	follows []Ticket
}

// At delays a message until the clocks of a quorum have reached a time. Calculate that from
// [Context.Now]. A message with a past or zero time is due at once.
//
// Such a message to the sender itself is a timer, which a delete of that entity drops.
func At(t time.Time) PostOption { return func(o *postOptions) { o.at = t } }

// After delays a message until up to 16 others have ended, for any receivers. A message also ends
// if it is rejected, canceled or dropped. After ignores the zero Ticket.
func After(tickets ...Ticket) PostOption {
	return func(o *postOptions) { o.follows = append(o.follows, tickets...) }
}

// Post sends a durable message from the handler with the Context c, to an entity of a Type with
// Repeatable. The message commits with the sender's state if the handler succeeds, and then takes
// effect exactly once, whichever hosts crash.
//
// Messages are unordered, except for those that one handler posts to one receiver for the same
// time, and with [After].
//
// The receiver's handler may run several times, until one run commits. An [Error] rejects the
// message: its followers run, and it is kept for 30 days, in which an operator can list and retry
// it with the command paxoskv entity. After any other failure it is repeated, with a delay that
// doubles from about 1 s to at most 1 min, and blocks only the messages that follow it.
//
// If the message is invalid or exceeds a limit, the sender's handler fails with [ErrFailed].
func (m Method[Q, R]) Post(c *Context, id string, request Q, options ...PostOption) Ticket {
	p := &posting{Local: c}
	for _, option := range options {
		option(&p.options)
	}
	if _, err := m(c, p, id, request); err != nil {
		c.messages().fail(fmt.Errorf("cannot post a message: %w", err))
	}
	return p.ticket
}

// posting makes a Method post a message from the handler whose Context it wraps.
type posting struct {
	Local
	options postOptions
	ticket  Ticket
}

// post implements Method.Post.
func (t *Type[S]) post(ctx context.Context, p *posting, id string, request any) error {
	if !t.Repeatable {
		return errors.New("its Type accepts no messages; set Repeatable")
	}
	m, err := newMessage(request, p.options)
	if err == nil {
		err = handlerenv.IDBytes.Check(len(id))
	}
	if err != nil {
		return err
	}
	m.Kind, m.ID = etf.Atom(t.Name), id
	c := p.Local.(*Context)
	if handlerenv.TransportOf(c.Local) != nil {
		c.messages().addReceiver(m.Kind, t.code())
	}
	return hosting.TracePost(ctx, &m, func() (err error) {
		p.ticket, err = c.messages().add(m, c.env)
		return err
	})
}

// newMessage returns a message without a receiver and a sequence.
func newMessage(request any, o postOptions) (m entitykey.Message, err error) {
	m.IsTimer = !o.at.IsZero()
	if m.IsTimer {
		m.At, err = hosting.AlarmTime(o.at)
		if err != nil {
			return m, errors.New("its time is after the year 9999")
		}
	}
	m.Follows, err = parseTickets(o.follows)
	if err != nil {
		return m, err
	}
	m.Request, err = term.Encode(request)
	if err != nil {
		return m, err
	}
	return m, cmp.Or(handlerenv.MessageBytes.Check(len(m.Request)), handlerenv.Predecessors.Check(len(m.Follows)))
}

// parseTickets omits zero and repeated tickets.
func parseTickets(tickets []Ticket) (parsed []entitykey.Ticket, _ error) {
	for _, text := range slices.Compact(slices.Sorted(slices.Values(tickets))) {
		t, isTicket := entitykey.ParseTicket(string(text))
		if isTicket {
			parsed = append(parsed, t)
		} else if text != "" {
			return nil, fmt.Errorf("%.64q is no ticket; pass a result of Post", text)
		}
	}
	return parsed, nil
}

// Cancel removes a message to the entity itself, such as a timer, if the handler succeeds. The
// message then never runs. Cancel ignores one that has ended, and the zero Ticket. With the ticket
// of another entity, the handler fails with [ErrFailed].
func (c *Context) Cancel(ticket Ticket) {
	parsed, err := parseTickets([]Ticket{ticket})
	switch {
	case len(parsed) == 0:
	case string(parsed[0].Kind) != c.kind || parsed[0].ID != c.ID:
		err = errors.New("it is for another entity; cancel a timer that posts it instead")
	default:
		err = c.messages().cancel(parsed[0])
	}
	if err != nil {
		c.messages().fail(fmt.Errorf("cannot cancel a message: %w", err))
	}
}

// outgoing has the messages that one handler posts and cancels.
type outgoing struct {
	handlerenv.Effects
	// changes counts the posts and cancellations.
	changes int
	// now is the time of the first post, which the later ones share, in Unix milliseconds.
	now int64
	// next has the next position of each sequence, by its receiver and time.
	next map[entitykey.Ticket]entitykey.Position
	// err is the first error, which fails the handler.
	err error
}

// messages returns c.outgoing, which it creates if necessary.
func (c *Context) messages() *outgoing {
	if c.outgoing == nil {
		c.outgoing = new(outgoing)
	}
	return c.outgoing
}

// effects returns what the handler commits, or why it has failed. o may be nil.
func (o *outgoing) effects(reply term.Raw) (handlerenv.Effects, error) {
	if o == nil {
		return handlerenv.Effects{Reply: reply}, nil
	}
	o.Reply = reply
	return o.Effects, o.err
}

func (o *outgoing) fail(err error) { o.err = cmp.Or(o.err, err) }

func (o *outgoing) countChange() error {
	o.changes++
	return handlerenv.PostsAndCancellations.Check(o.changes)
}

func (o *outgoing) addReceiver(kind etf.Atom, code handlerenv.Code) {
	if o.Receivers == nil {
		o.Receivers = make(map[etf.Atom]handlerenv.Code)
	}
	o.Receivers[kind] = code
}

// add appends a message to its sequence.
func (o *outgoing) add(m entitykey.Message, host handlerenv.Host) (Ticket, error) {
	if err := o.countChange(); err != nil {
		return "", err
	}
	if o.next == nil {
		o.now, o.next = host.QuorumTime().UnixMilli(), make(map[entitykey.Ticket]entitykey.Position)
	}
	m.At = max(m.At, o.now)
	m.RetryAt = m.At
	sequence := m.Ticket
	if position, hasBegun := o.next[sequence]; hasBegun {
		m.Position = position
	} else {
		_, _ = rand.Read(m.Sequence[:]) // it never fails
	}
	o.next[sequence] = entitykey.Position{At: m.At, Count: m.Count + 1, Sequence: m.Sequence}
	o.Posts = append(o.Posts, m)
	return Ticket(m.Ticket.String()), nil
}

// cancel withdraws a message that the handler has posted, or else notes its deletion.
func (o *outgoing) cancel(t entitykey.Ticket) error {
	if err := o.countChange(); err != nil {
		return err
	}
	if i := slices.IndexFunc(o.Posts, func(m entitykey.Message) bool { return m.Ticket == t }); i >= 0 {
		o.Posts = slices.Delete(o.Posts, i, i+1)
	} else if !slices.Contains(o.Canceled, t) {
		o.Canceled = append(o.Canceled, t)
	}
	return nil
}
