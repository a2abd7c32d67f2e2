package ergoext

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"

	"github.com/paxoskv/paxoskv/term"
)

// ErrNoNode is returned if the caller's node cannot start a process.
var ErrNoNode = errors.New("this node cannot call other nodes")

// Reply is a decoded reply. Package cmd/node/client returns it, so its exported names are public
// API.
type Reply struct {
	// Asked and Came are the local times at which the request was sent and the reply was received.
	Asked, Came time.Time
	Term        any
}

// Spawner is the part of a node that Call needs.
type Spawner interface {
	Spawn(name string, o gen.ProcessOptions, b gen.ProcessBehavior, args ...etf.Term) (gen.Process, error)
}

// Call sends a gen_server call from a temporary process, and waits for the reply until ctx is
// canceled.
func Call(ctx context.Context, from Spawner, to gen.ProcessID, request etf.Term) (Reply, error) {
	if ctx.Err() != nil {
		return Reply{}, context.Cause(ctx)
	}
	c := &caller{to: to, request: request, replies: make(chan Reply, 1)}
	p, err := from.Spawn("", gen.ProcessOptions{}, c)
	if err != nil {
		return Reply{}, err
	}
	defer Kill(p)
	if c.sendErr != nil {
		return Reply{}, c.sendErr
	}
	select {
	case a := <-c.replies:
		if raw, ok := a.Term.(term.Raw); ok {
			a.Term, err = DecodeReply(raw)
			if err != nil {
				return Reply{}, err
			}
		}
		return a, nil
	case <-ctx.Done():
		return Reply{}, context.Cause(ctx)
	case <-p.Context().Done():
		return Reply{}, cmp.Or(context.Cause(ctx), lib.ErrProcessTerminated)
	}
}

// caller is a process that sends one request and receives the reply as a plain message. It does
// not use ergo's Call: if a process is killed during that, the callback's goroutine never exits.
type caller struct {
	Server
	to      any // a gen.ProcessID or a pid
	request etf.Term
	replies chan Reply

	// Init sets these before Spawn returns.
	ref     etf.Ref
	sentAt  time.Time
	sendErr error
}

// Init sends the request. It stores a send error instead of returning it, because ergo never
// removes a process whose Init fails.
func (c *caller) Init(p *gen.ServerProcess, _ ...etf.Term) error {
	c.ref, c.sentAt = p.MakeRef(), time.Now()
	c.sendErr = p.Send(c.to, etf.Tuple{etf.Atom("$gen_call"), etf.Tuple{p.Self(), c.ref}, c.request})
	return nil
}

// HandleInfo delivers the first reply to Call.
func (c *caller) HandleInfo(_ *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	if t, _ := message.(etf.Tuple); len(t) == 2 && t[0] == etf.Term(c.ref) {
		select {
		case c.replies <- Reply{Asked: c.sentAt, Came: time.Now(), Term: t[1]}:
		default:
		}
	}
	return gen.ServerStatusOK
}

// HandleCall rejects every request.
func (*caller) HandleCall(*gen.ServerProcess, gen.ServerFrom, etf.Term) (etf.Term, gen.ServerStatus) {
	return etf.Tuple{etf.Atom("error"), etf.Atom("unsupported")}, gen.ServerStatusOK
}

// Ahead estimates how far the peer's clock is ahead of this node's. now is the peer's time in the
// reply, in Unix microseconds. The uncertainty is half of the round-trip time.
func (a Reply) Ahead(now int64) (offset, uncertainty time.Duration) {
	uncertainty = a.Came.Sub(a.Asked) / 2
	return time.UnixMicro(now).Sub(a.Asked.Add(uncertainty)), uncertainty
}
