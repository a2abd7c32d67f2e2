// Package acceptor implements the gen_server BUCKET.Acceptor, the entry point for requests that
// list or inspect the keys of a bucket. It is not the Paxos acceptor: that role is part of the
// node's state machine, because a promise must outlive a crash of an actor, and a member also votes
// for buckets that it has not started.
//
// docs/reference/requests.md describes its requests.
package acceptor

import (
	"context"
	"fmt"
	"iter"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

const (
	// maxConcurrent is the number of requests served at a time. It is low because a request may
	// buffer all keys.
	maxConcurrent = 16
	// maxKeysBytes bounds the reply to a keys request without paging.
	maxKeysBytes = 16 << 20
)

// server is the gen_server behaviour. Its only argument is the bucket's name.
type server struct{ ergoext.Server }

type state struct {
	bucket *bucket.Bucket
	// slots is a semaphore with one element for each request in flight.
	slots chan struct{}
}

// New returns the behaviour of the actor, which is started with the bucket's name. A restart loses
// nothing: promises and votes are in the store, which exists as long as the node.
func New() gen.ServerBehavior { return &server{} }

// Init opens the bucket's acceptor role.
func (*server) Init(p *gen.ServerProcess, args ...etf.Term) error {
	b, err := bucket.OpenRole(p, bucket.Acceptor, args)
	if err != nil {
		return err
	}
	p.State = &state{bucket: b, slots: make(chan struct{}, maxConcurrent)}
	return nil
}

// Terminate closes the role.
func (*server) Terminate(p *gen.ServerProcess, _ string) {
	if st, ok := p.State.(*state); ok {
		st.bucket.Close(bucket.Acceptor)
	}
}

// SystemState implements ergoext.Inspectable.
func (st *state) SystemState() etf.Map {
	return etf.Map{etf.Atom("bucket"): etf.Atom(st.bucket.Name()), etf.Atom("requests"): len(st.slots)}
}

// HandleCall admits a request and serves it in a goroutine, which sends the reply.
func (*server) HandleCall(p *gen.ServerProcess, from gen.ServerFrom, message etf.Term) (etf.Term, gen.ServerStatus) {
	st := p.State.(*state)
	return request.ServeAdmitted(st.bucket.Store(), p, from, message, st.serve)
}

func (st *state) serve(caller request.Caller, message etf.Term) (etf.Term, gen.ServerStatus) {
	r, b, err := request.Accept[request.ToAcceptor](caller, st.bucket, message)
	if err != nil {
		return request.Error(err), gen.ServerStatusOK
	}
	slots := st.slots
	select {
	case slots <- struct{}{}:
	default:
		return request.Error(status.ErrBusy), gen.ServerStatusOK
	}
	ctx, cancel := r.Context(context.Background())
	go func() {
		defer cancel()
		switch typed := r.(type) {
		case request.Keys:
			entries, next, err := listKeys(ctx, b, typed)
			<-slots
			replyWithKeys(caller, typed, entries, next, err)
		case request.BackupPage:
			page, err := bucket.NextBackupPage(ctx, b, typed.Some, typed.After)
			<-slots
			replyWithBackupPage(caller, typed, page, err)
		default:
			reply, err := serve(ctx, b, r)
			if err != nil {
				reply = request.Error(err)
			}
			<-slots
			caller.Reply(reply)
		}
	}()
	return nil, gen.ServerStatusIgnore
}

// serve runs a request other than a listing or a backup, and returns the reply.
func serve(ctx context.Context, b *bucket.Bucket, r request.ToAcceptor) (etf.Term, error) {
	switch r := r.(type) {
	case request.Info:
		members, err := bucket.DescribeMembers(ctx, b, r.Key)
		return r.Reply(members), err
	case request.Buckets:
		kinds, err := bucket.Kinds(ctx, b.Store())
		return request.OK(kinds), err
	case request.DeclareEmptiable:
		emptiable, err := bucket.DeclareEmptiable(ctx, b)
		return request.OK(emptiable), err
	case request.RaiseTokens:
		return etf.Atom("ok"), bucket.RaiseTokens(ctx, b.Store(), r.Token)
	case request.PromiseTokens:
		cfg, err := b.Store().Driver.PromiseTokens(ctx, r.Token)
		return request.OK(bucket.ConfigurationID(cfg)), err
	default:
		return nil, request.Unserved(r)
	}
}

// listKeys returns the entries that r selects. next is the cursor of the next page, or nil.
func listKeys(ctx context.Context, b *bucket.Bucket, r request.Keys) (entries []watch.Event, next []byte, err error) {
	var after paxos.Key
	if r.StartAfter != nil {
		after, err = b.Key(*r.StartAfter)
		if err != nil {
			return nil, nil, err
		}
	}
	var all iter.Seq2[watch.Event, error]
	switch {
	case r.Paged && r.Sorted:
		return bucket.RangePage(ctx, b, r.Selection(), after, r.After, r.Limit)
	case r.Paged:
		return bucket.Page(ctx, b, r.Selection(), r.After, r.Limit)
	case r.Sorted:
		all = bucket.Range(ctx, b, r.Selection(), after, r.Limit)
	default:
		all = bucket.Entries(ctx, b, r.Selection())
	}
	size := 0
	for e, err := range all {
		if err != nil {
			return nil, nil, err
		}
		size += r.Weight([]watch.Event{e})
		if size > maxKeysBytes {
			return nil, nil, fmt.Errorf("%w: the reply would exceed %d bytes; use the option page", status.ErrTooLarge, maxKeysBytes)
		}
		entries = append(entries, e)
	}
	return entries, nil, nil
}

// replyWithKeys sends the result of listKeys.
func replyWithKeys(caller request.Caller, r request.Keys, entries []watch.Event, next []byte, err error) {
	if err != nil {
		caller.Reply(r.Failure(err, next))
		return
	}
	caller.ReplyWith(r.Weight(entries), func() etf.Term {
		if r.Paged {
			return r.Page(entries, next)
		}
		return r.Reply(entries)
	})
}

// replyWithBackupPage sends the result of bucket.NextBackupPage.
func replyWithBackupPage(caller request.Caller, r request.BackupPage, page bucket.BackupPage, err error) {
	if err != nil {
		caller.Reply(r.Failure(err))
		return
	}
	caller.ReplyWith(page.Weight, func() etf.Term { return r.Reply(page) })
}
