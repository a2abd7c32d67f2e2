package ergoext

import (
	"context"
	"math"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
)

// relay is the behaviour of StartRelay's process.
type relay struct {
	ctx      context.Context
	limit    int
	isRemote bool
	messages chan etf.Term
}

// localRelayMailbox is the mailbox size of a relay for local senders, in messages. It absorbs most
// bursts, for which ergo would log a warning although the sender retries.
const localRelayMailbox = 2048

// StartRelay starts a process that passes its messages to a channel, without gaps. It exits when
// more than limit messages wait for the receiver, or when a message may have been dropped; the
// channel is then closed after the earlier messages. It also exits, and closes the channel, when
// ctx is done. ctx must be derived from the context of a process.
//
// A local sender must retry while the mailbox is full. One on another node cannot, so isRemote
// makes a full mailbox count as a dropped message.
func StartRelay(ctx context.Context, parent Spawner, limit int, isRemote bool) (gen.Process, <-chan etf.Term, error) {
	r := &relay{ctx: ctx, limit: limit, isRemote: isRemote, messages: make(chan etf.Term)}
	options := gen.ProcessOptions{Context: ctx, MailboxSize: localRelayMailbox, DirectboxSize: 1}
	if isRemote {
		options.MailboxSize = uint16(min(limit, math.MaxUint16))
	}
	p, err := parent.Spawn("", options, r)
	return p, r.messages, err
}

// ProcessInit does nothing.
func (*relay) ProcessInit(p gen.Process, _ ...etf.Term) (gen.ProcessState, error) {
	return gen.ProcessState{Process: p}, nil
}

// ProcessLoop forwards messages until the relay has to exit, and leaves the rest to a goroutine.
func (r *relay) ProcessLoop(p gen.ProcessState, started chan<- bool) string {
	from := p.ProcessChannels()
	started <- true
	rest := r.forward(p.Process, from)
	go r.finish(rest)
	Ending(p.Process)
	return "normal"
}

// forward returns the messages that it has received but not passed on.
func (r *relay) forward(p gen.Process, from gen.ProcessChannels) (queue []etf.Term) {
	for killed := p.Context().Done(); len(queue) <= r.limit; {
		var to chan<- etf.Term // nil while there is nothing to send
		var next etf.Term
		if len(queue) > 0 {
			to, next = r.messages, queue[0]
		}
		select {
		case m := <-from.Mailbox:
			if r.isRemote && len(from.Mailbox) >= cap(from.Mailbox)-1 {
				return queue
			}
			queue = append(queue, m.Message)
		case to <- next:
			queue[0] = nil // the array would keep the message
			queue = queue[1:]
		case d := <-from.Direct:
			refuse(p, &d)
		case <-killed:
			return queue
		}
	}
	return queue
}

// finish passes on the last messages, and closes the channel.
func (r *relay) finish(queue []etf.Term) {
	defer close(r.messages)
	for _, message := range queue {
		select {
		case r.messages <- message:
		case <-r.ctx.Done():
			return
		}
	}
}
