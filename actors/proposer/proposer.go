// Package proposer has the life of a put: its encoding, the limits, what its key is to be
// tied to, and its outcome. Callers in Go and gen_server requests both arrive at put.go. The
// rounds of the protocol are in package rounds, and internal/store runs them.
//
// The package also has the gen_server that takes the puts of a bucket, and empties it, under the name
// BUCKET.Proposer:
//
//	{put, Key, Value, Opts}   -> {ok, ChosenValue} | {error, Reason}
//	{release, Key, Rev, Opts} -> ok | {error, Reason}
//	{empty, Opts}             -> ok | {error, Reason}
//	{generation, Opts}        -> {ok, Rev | none} | {error, Reason}
//	{ballot_clock, Opts}      -> {ok, Counter, SystemTimeUs}
//
// See package request for Opts and Reason.
package proposer

import (
	"context"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/request"
	"github.com/paxoskv/paxoskv/internal/server"
	"github.com/paxoskv/paxoskv/internal/store"
)

// New returns the behaviour of the actor, which is started with the bucket's name.
//
// A restart ends the running requests: the processes that sent them get closed, or indeterminate if a
// value had been proposed. Callers in Go go on.
func New() gen.ServerBehavior {
	return &server.Actor{Role: store.Proposer, Names: []string{"put", "release", "empty", "generation", "ballot_clock"}, Serve: new(puts).serve}
}

type puts struct{ order bucket.PutOrder }

func (p *puts) serve(ctx context.Context, b *store.Bucket, r request.Request, from etf.Pid, end func(store.Answer, error)) {
	switch r.Name {
	case "empty":
		go func() { end(store.Answer{}, empty(ctx, b, r.Released)) }()
	case "generation":
		go func() {
			rev, err := b.Generation(ctx)
			end(store.Answer{Entry: paxos.Entry{Rev: rev}}, err)
		}()
	case "release":
		go func() { end(store.Answer{}, bucket.Release(ctx, b, r.Query, r.Released)) }()
	default:
		if put := bucket.BeginPut(ctx, b, r.Query, bucket.Sender{Order: &p.order, PID: from}); put.Done() {
			end(put.Wait(ctx))
		} else {
			go func() { end(put.Wait(ctx)) }()
		}
	}
}

// empty erases one generation of a bucket, or the current one if generation is zero.
func empty(ctx context.Context, b *store.Bucket, generation paxos.Rev) error {
	if generation.IsZero() {
		return b.Empty(ctx)
	}
	return b.EndGeneration(ctx, generation)
}
