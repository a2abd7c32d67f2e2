// Package acceptor shows the records of a bucket from outside: which keys have a value, and
// what each member holds for a key. The records themselves, with their promises and votes,
// are in internal/paxos/acceptor.
//
// The package also has the gen_server that does so, under the name BUCKET.Acceptor:
//
//	{keys, Opts}        -> {ok, [Key]} | {error, Reason}             the keys with a value
//	                       {ok, [Key], Cursor | done}                one page of them
//	{info, Key}         -> {ok, [{Node, Held}]} | {error, Reason}    what each member holds for a key
//	{info, Key, Opts}
//
// Backup and restore use these requests:
//
//	{buckets, Opts}               -> {ok, [{Name, emptiable | permanent | undecided}]}   the buckets of the cluster
//	{declare_emptiable, Opts}     -> {ok, true | false}     makes the bucket emptiable unless the cluster has decided
//	{raise_tokens, Token, Opts}   -> ok                     every later entry, in any bucket, has a higher token
//	{promise_tokens, Token, Opts} -> {ok, Configuration}    one member's part of raise_tokens
//
// See package request for Opts, Reason and Held. To read a value, use get; info shows why
// get returns what it does.
package acceptor

import (
	"context"
	"fmt"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/request"
	"github.com/paxoskv/paxoskv/internal/server"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/store"
)

// New returns the behaviour of the actor, which is started with the bucket's name. A
// restart loses nothing: promises and votes are in the store, which lasts as long as the
// node.
func New() gen.ServerBehavior {
	return &server.Actor{Role: store.Acceptor, Look: look,
		Names: []string{"keys", "info", "buckets", "declare_emptiable", "raise_tokens", "promise_tokens"}}
}

// keysMost bounds the reply to keys, in bytes. More keys come in pages.
const keysMost = 16 << 20

func look(ctx context.Context, b *store.Bucket, r request.Request) (etf.Term, int, error) {
	switch s := b.Store(); r.Name {
	case "info":
		held, err := bucket.Inspect(ctx, b, r.Query.Key)
		return request.Info(held), 0, err
	case "buckets":
		all, err := bucket.Kinds(ctx, s)
		return request.OK(all), 0, err
	case "declare_emptiable":
		emptiable, err := bucket.DeclareEmptiable(ctx, b)
		return request.OK(emptiable), 0, err
	case "raise_tokens":
		return etf.Atom("ok"), 0, bucket.RaiseTokens(ctx, s, r.Token)
	case "promise_tokens":
		cfg, err := s.PromiseTokens(ctx, r.Token)
		return request.OK(bucket.ConfigurationID(cfg)), 0, err
	}
	if r.Paged {
		entries, next, err := bucket.Page(ctx, b, r.Wanted, r.After, r.Limit)
		return r.Page(entries, next), r.Weight(entries), err
	}
	var entries []watch.Event
	bytes := 0
	for c, err := range bucket.Entries(ctx, b, r.Wanted) {
		if err != nil {
			return nil, 0, err
		}
		if bytes += r.Weight([]watch.Event{c}); bytes > keysMost {
			return nil, 0, fmt.Errorf("%w: the reply would take more than %d bytes; ask for pages", status.ErrTooLarge, keysMost)
		}
		entries = append(entries, c)
	}
	return r.Keys(entries), bytes, nil
}
