// Package server is the common base of a bucket's actors: a gen_server that opens a role
// of the bucket in its node's store. It answers each request when it is done, and never
// waits.
package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv/internal/ergoext"
	"github.com/paxoskv/paxoskv/internal/request"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/store"
)

// MailboxSize is the size of an Actor's mailbox.
const MailboxSize = 8192

// Serve carries out a request on a bucket.
type Serve func(ctx context.Context, b *store.Bucket, r request.Request, from etf.Pid, end func(store.Answer, error))

// Actor is the behaviour of a bucket's actor. Its one argument is the bucket's name.
type Actor struct {
	ergoext.Server
	Role store.Role
	// Names are the requests that it accepts, by their first element.
	Names []string
	Serve Serve
	// Look is set instead of Serve if each request needs a goroutine of its own.
	Look Look
	// looks is the number of requests that Look is working on.
	looks atomic.Int32
}

// Look carries out a request, and returns the reply and about how many bytes it takes.
type Look func(ctx context.Context, b *store.Bucket, r request.Request) (reply etf.Term, bytes int, err error)

// looksMost is how many requests a Look may work on at once, because each may hold all
// keys.
const looksMost = 16

// StoreOf is the store of the node on which p runs.
func StoreOf(p gen.Process) (*store.Store, error) {
	n, ok := p.Env(node.EnvKeyNode).(node.Node)
	if !ok {
		return nil, errors.New("the process has no node in its environment")
	}
	h := store.Of(n, p)
	if l, ok := p.Env(store.LinksKey).(store.Links); ok {
		h.SetLinks(l)
	}
	return h, nil
}

// State is the state of an Actor. Everything else is in the store, where it survives the
// actor.
type State struct {
	Store  *store.Store
	Bucket *store.Bucket
	// Own is the own state of an actor that does more than answer requests.
	Own any
}

// Init opens the role.
func (a *Actor) Init(p *gen.ServerProcess, args ...etf.Term) error {
	name, ok := "", len(args) == 1
	if ok {
		name, ok = args[0].(string)
	}
	if !ok || name == "" {
		return fmt.Errorf("a bucket's actor takes the bucket's name, got %v", args)
	}
	h, err := StoreOf(p)
	if err != nil {
		return err
	}
	p.State = &State{Store: h, Bucket: h.Open(name, a.Role)}
	return nil
}

// Terminate closes the role.
func (a *Actor) Terminate(p *gen.ServerProcess, reason string) {
	if s, ok := p.State.(*State); ok {
		s.Bucket.Close(a.Role)
	}
}

// HandleCall starts a request; the reply follows when it is done.
func (a *Actor) HandleCall(p *gen.ServerProcess, from gen.ServerFrom, message etf.Term) (etf.Term, gen.ServerStatus) {
	s := p.State.(*State)
	s.Store.Heard(string(from.Pid.Node))
	if flooded(p) {
		return request.Error(s.Store.Busy()), gen.ServerStatusOK
	}
	r, err := request.Parse(message)
	if err != nil {
		return request.Error(err), gen.ServerStatusOK
	}
	r.Encoded = s.Store.TakesEncoded(string(from.Pid.Node))
	bucket := s.Bucket
	if r.Bucket != "" {
		bucket = named(s.Store, r.Bucket)
	}
	if bucket == nil && r.Unstarted {
		bucket = s.Store.Unstarted(r.Bucket, store.Declaration{})
	}
	switch {
	case !slices.Contains(a.Names, r.Name):
		return request.Error(fmt.Errorf("%w: this server takes %v", request.ErrBadRequest, a.Names)), gen.ServerStatusOK
	case bucket == nil:
		return request.Error(status.ErrUnknownBucket), gen.ServerStatusOK
	case r.Name == "ballot_clock":
		return request.BallotClock(s.Store), gen.ServerStatusOK
	}
	// This is not the context of p: when this actor ends, the bucket ends its requests
	// and says why.
	parent := context.Background()
	if slices.Contains([]string{"put", "get", "pid", "node"}, r.Name) {
		parent = bucket.ProposerContext()
	}
	ctx, cancel := context.WithTimeout(parent, r.Timeout)
	if a.Look != nil {
		go func() {
			defer cancel()
			reply, bytes := a.look(ctx, bucket, r)
			Reply(s.Store, p, from, reply, bytes)
		}()
		return nil, gen.ServerStatusIgnore
	}
	a.Serve(ctx, bucket, r, from.Pid, func(got store.Answer, err error) {
		cancel()
		Reply(s.Store, p, from, r.Reply(got, err), len(got.Value))
	})
	return nil, gen.ServerStatusIgnore
}

func (a *Actor) look(ctx context.Context, b *store.Bucket, r request.Request) (etf.Term, int) {
	defer a.looks.Add(-1)
	if a.looks.Add(1) > looksMost {
		return request.Error(status.ErrBusy), 0
	}
	reply, bytes, err := a.Look(ctx, b, r)
	if err != nil {
		return request.Error(err), 0
	}
	return reply, bytes
}

// named finds a bucket by its name. In Elixir PaxosKV is 'Elixir.PaxosKV': if there is no
// bucket of that name, the prefix is dropped, as it is for servers.
func named(h *store.Store, name string) *store.Bucket {
	if b := h.Bucket(name); b != nil {
		return b
	}
	return h.Bucket(strings.TrimPrefix(name, "Elixir."))
}

// flooded says whether the mailbox is three quarters full. Messages for a full mailbox
// wait in the distribution, and may be dropped without an answer. To refuse a request
// takes a fraction of the time that it takes to serve one.
func flooded(p *gen.ServerProcess) bool {
	mailbox := p.ProcessChannels().Mailbox
	return len(mailbox) > cap(mailbox)/4*3
}

// Reply answers a gen_server call to p, from any goroutine. It uses the store's outboxes,
// and so does not wait for the network, or p if no cluster service runs. bytes is about
// how long the reply is.
func Reply(h *store.Store, p gen.Process, from gen.ServerFrom, reply etf.Term, bytes int) {
	to, message := any(from.Pid), etf.Tuple{from.Ref, reply}
	if from.ReplyByAlias {
		to, message[0] = etf.Alias(from.Ref), etf.ListImproper{etf.Atom("alias"), from.Ref}
	}
	if h.Attached() {
		h.SendLong(string(from.Pid.Node), to, message, bytes)
	} else if p.Send(to, message) != nil {
		h.Stats.Dropped.Add(1)
	}
}
