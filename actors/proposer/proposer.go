// Package proposer implements the gen_server BUCKET.Proposer, the entry point for requests that
// write to a bucket. It is not the Paxos proposer: that role is part of the node's state machine,
// and a put from Go passes through no mailbox.
//
// docs/reference/requests.md describes its requests.
package proposer

import (
	"context"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// server is the gen_server behaviour. Its only argument is the bucket's name.
type server struct{ ergoext.Server }

type state struct {
	workers workers
	bucket  *bucket.Bucket
	order   bucket.PutOrder
	claims  claims
}

// New returns the behaviour of the actor, which is started with the bucket's name.
//
// A restart cancels the puts and reads that processes have in flight. They fail with closed, or
// with indeterminate if a value had been proposed. Holders are notified with closed, and keep their
// keys. Calls of the Go API continue.
func New() gen.ServerBehavior { return &server{} }

// Init opens the bucket's proposer role.
func (*server) Init(p *gen.ServerProcess, args ...etf.Term) error {
	b, err := bucket.OpenRole(p, bucket.Proposer, args)
	if err != nil {
		return err
	}
	p.State = &state{bucket: b, claims: claims{
		actor:     p,
		store:     b.Store(),
		inbox:     ergoext.NewInbox[*pendingClaim](p),
		monitored: make(map[etf.Ref]*pendingClaim),
	}}
	return nil
}

// Terminate closes the role, which cancels the bucket's ProposerContext.
func (*server) Terminate(p *gen.ServerProcess, _ string) {
	if st, ok := p.State.(*state); ok {
		st.claims.inbox.Close()
		st.bucket.Close(bucket.Proposer)
	}
}

// HandleInfo monitors the processes that wait for locks.
func (*server) HandleInfo(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	st := p.State.(*state)
	st.claims.updateMonitors()
	if down, ok := message.(gen.MessageDown); ok {
		st.claims.onDown(down.Ref)
	}
	return gen.ServerStatusOK
}

// SystemState implements ergoext.Inspectable.
func (st *state) SystemState() etf.Map {
	return etf.Map{etf.Atom("bucket"): etf.Atom(st.bucket.Name())}
}

// HandleCall starts a request. It never blocks: a request that has to wait runs in a worker, which
// sends the reply.
func (*server) HandleCall(p *gen.ServerProcess, from gen.ServerFrom, message etf.Term) (etf.Term, gen.ServerStatus) {
	st := p.State.(*state)
	return request.ServeAdmitted(st.bucket.Store(), p, from, message, st.serve)
}

// serve admits a request, and passes its job to a worker. So the limits on requests also bound the
// goroutines.
func (st *state) serve(caller request.Caller, message etf.Term) (etf.Term, gen.ServerStatus) {
	r, b, err := request.Accept[request.ToProposer](caller, st.bucket, message)
	if err != nil {
		return request.Error(err), gen.ServerStatusOK
	}
	work, err := st.admit(call{caller, b}, r)
	if err != nil {
		return request.Error(err), gen.ServerStatusOK
	}
	if work != nil {
		st.workers.run(work)
	}
	return nil, gen.ServerStatusIgnore
}

// admit returns the job of a request, without blocking. It returns no job and no error if it has
// sent the reply itself.
func (st *state) admit(c call, r request.ToProposer) (job, error) {
	b := c.bucket
	switch r := r.(type) {
	case request.Put:
		ctx, cancel := r.Context(b.ProposerContext())
		put := bucket.BeginPut(ctx, b, r.Query, bucket.Sender{Order: &st.order, PID: c.caller.PID()})
		return c.write(ctx, cancel, put, r.Reply), nil
	case request.Swap:
		ctx, cancel := r.Context(b.ProposerContext())
		return c.write(ctx, cancel, bucket.BeginSwap(b, r.Query, r.Rev), r.Reply), nil
	case request.Delete:
		ctx, cancel := r.Context(b.ProposerContext())
		return c.write(ctx, cancel, bucket.BeginDelete(b, r.Query, r.Rev), r.Reply), nil
	case request.Renew:
		ctx, cancel := r.Context(b.ProposerContext())
		return c.write(ctx, cancel, bucket.BeginExtend(b, r.Query, r.Rev, r.Deadline), r.Reply), nil
	case request.Set:
		ctx, cancel := r.Context(b.ProposerContext())
		set := bucket.BeginSet(b, r.Query, bucket.Condition{})
		return c.write(ctx, cancel, set, r.Reply), nil
	case request.DeleteKey:
		return c.reserve(r.Target, r.Query.Key, func(ctx context.Context) etf.Term {
			return r.Reply(bucket.DeleteIf(ctx, b, r.Query, bucket.Condition{}))
		})
	case request.DeletePrefix:
		return c.reserve(r.Target, r.Query.Key, func(ctx context.Context) etf.Term {
			if r.Paged {
				return r.Page(bucket.DeletePrefixPage(ctx, b, r.Query.Key, r.After))
			}
			return r.Reply(bucket.DeletePrefix(ctx, b, r.Query.Key))
		})
	case request.Commit:
		return c.commit(r), nil
	case request.PauseCommits:
		return c.reserve(r.Target, noKey, func(ctx context.Context) etf.Term {
			return r.Reply(bucket.PauseCommits(ctx, b, r.ID))
		})
	case request.ResumeCommits:
		return c.reserve(r.Target, noKey, func(ctx context.Context) etf.Term {
			return r.Reply(bucket.ResumeCommits(ctx, b, r.ID))
		})
	case request.Release:
		return c.reserve(r.Target, r.Query.Key, func(ctx context.Context) etf.Term {
			return request.Result(bucket.Release(ctx, b, r.Query, r.Rev))
		})
	case request.Empty:
		return c.reserve(r.Target, noKey, func(ctx context.Context) etf.Term {
			return request.Result(empty(ctx, b, r.Generation))
		})
	case request.Generation:
		return c.reserve(r.Target, noKey, func(ctx context.Context) etf.Term {
			return r.Reply(b.Generation(ctx))
		})
	case request.BallotClock:
		c.caller.Reply(r.Reply(b.Store()))
		return nil, nil
	case request.QuorumTime:
		return c.reserve(r.Target, noKey, func(ctx context.Context) etf.Term {
			return r.Reply(b.Store().Driver.Clocks.Bounds(ctx))
		})
	case request.Revs:
		return c.reserveKeys(r.Target, r.Keys, func(ctx context.Context) etf.Term {
			return r.Reply(bucket.Revs(ctx, b, r.Keys))
		})
	case request.Config:
		return admitConfig(c, r)
	case request.Lock:
		return st.lock(c, r)
	case request.Unlock:
		return st.unlock(c, r)
	case request.Register:
		return st.register(c, r)
	case request.Unregister:
		return c.reserve(r.Target, r.Query.Key, func(ctx context.Context) etf.Term {
			return request.Result(unregister(ctx, b, r))
		})
	}
	return nil, request.Unserved(r)
}

// empty erases one generation of a bucket, or the current one if generation is zero.
func empty(ctx context.Context, b *bucket.Bucket, generation paxos.Rev) error {
	if generation.IsZero() {
		return b.Empty(ctx)
	}
	return b.EndGeneration(ctx, generation)
}
