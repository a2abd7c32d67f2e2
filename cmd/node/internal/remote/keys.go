package remote

import (
	"bytes"
	"context"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// Get sends a request that reads one entry.
func (c *Cluster) Get(ctx context.Context, call request.Call, options ...request.Option) (request.Entry, error) {
	return request.EntryOf(c.Send(ctx, call.With(request.OptNoWait).With(options...)))
}

// Put puts a key, and returns the entry that it has then. Its reason is indeterminate if an attempt
// may still take effect.
func (c *Cluster) Put(ctx context.Context, key, value any, options ...request.Option) (request.Entry, error) {
	harmless := c.harmlessPut(value, options)
	return c.withDeadline(ctx, options, func(options []request.Option) (request.Entry, error) {
		return request.EntryOf(c.sendFenced(ctx, request.PutCall(key, value).With(request.OptNoWait).With(options...), harmless))
	})
}

// PutOrFind is Put that also reports whether the key certainly had its entry before. A retry does
// not ask for that, because a node fails the request if an earlier attempt may have created the
// entry.
func (c *Cluster) PutOrFind(ctx context.Context, key, value any, options ...request.Option) (e request.Entry, existed bool, err error) {
	harmless := c.harmlessPut(value, options)
	var reply request.Reply
	e, err = c.withDeadline(ctx, options, func(options []request.Option) (_ request.Entry, err error) {
		put := request.PutCall(key, value).With(request.OptNoWait).With(options...)
		reply, err = c.sendFencedThen(ctx, put.With(request.OptCreated), put, harmless)
		return request.EntryOf(reply, err)
	})
	return e, err == nil && reply.Has(request.OptCreated) && !e.Created, err
}

// harmlessPut returns the argument harmless of sendFenced for a put. A late attempt cannot change a
// permanent key that has its value. With any other option the key has ties, or the caller needs to
// know which attempt has created it.
func (c *Cluster) harmlessPut(value any, options []request.Option) func(request.Reply) bool {
	matters := func(o request.Option) bool {
		return !o.Is(request.OptRev, request.OptTies, request.OptUnstarted, request.OptRestore)
	}
	if c.Bucket != bucket.DefaultBucket || slices.ContainsFunc(options, matters) {
		return nil
	}
	return func(reply request.Reply) bool {
		e, err := request.EntryOf(reply, nil)
		return err == nil && SameTerm(e.Value, value)
	}
}

// change adds the options that every swap, delete and renewal has.
func change(call request.Call, options ...request.Option) request.Call {
	return call.With(request.OptNoWait, request.OptWhy).With(options...)
}

// Swap replaces the entry with that rev. It returns the new entry, or the current one with the
// reason changed.
func (c *Cluster) Swap(ctx context.Context, key any, rev etf.Term, value any, options ...request.Option) (request.Entry, error) {
	e, err := c.withDeadline(ctx, options, func(options []request.Option) (request.Entry, error) {
		return request.EntryOf(c.sendFenced(ctx, change(request.SwapCall(key, rev, value), options...), nil))
	})
	return e, c.explainUnsupported(err)
}

// Delete erases the entry with that rev, or any entry if rev is nil. With the reason changed it
// returns the current entry.
//
// It does not send delete_key, because that request has no window: if its node failed, the outcome
// would be unknown. A delete with a rev is fenced, and continues on another node.
func (c *Cluster) Delete(ctx context.Context, key any, rev etf.Term) (current request.Entry, err error) {
	if rev != nil {
		reply, err := c.sendFenced(ctx, change(request.DeleteCall(key, rev), request.OptSince), nil)
		if err == nil {
			return current, nil
		}
		return request.EntryOf(reply, c.explainUnsupported(err))
	}
	current, err = c.Get(ctx, request.GetCall(key), request.OptRev, request.OptNoValue)
	if request.Unsupported(err) { // up to release 0.5
		current, err = c.Get(ctx, request.GetCall(key), request.OptRev)
	}
	if request.IsDamaged(err) { // only the node knows the rev of a lost entry that may not be chosen
		_, err = c.sendUnfenced(ctx, request.DeleteKeyCall(key))
		return request.Entry{}, err
	} else if err != nil {
		return current, err
	}
	for {
		current, err = c.Delete(ctx, key, request.RevTerm(current.Rev))
		if request.ReasonOf(err) != "changed" {
			return current, err
		} else if !HasTime(ctx) {
			return request.Entry{}, request.Failed("timeout")
		}
	}
}

// Set creates a key or replaces its value.
func (c *Cluster) Set(ctx context.Context, key, value any, options ...request.Option) error {
	_, err := c.sendUnfenced(ctx, request.SetCall(key, value).With(options...))
	return err
}

// Commit runs a transaction.
func (c *Cluster) Commit(ctx context.Context, steps []bucket.Step) error {
	_, err := c.sendUnfenced(ctx, request.CommitCall(steps))
	return err
}

// sendUnfenced sends a change that has no window. It is not repeated, because a delayed attempt
// could undo a later write. The node therefore waits for a quorum: if it canceled the change during
// the brief loss of a quorum in a resize, the outcome would be unknown.
func (c *Cluster) sendUnfenced(ctx context.Context, call request.Call) (request.Reply, error) {
	reply, err := c.tryUnfenced(ctx, call)
	return reply, c.explainUnsupported(err)
}

// tryUnfenced is sendUnfenced for a caller that has an alternative for older nodes.
func (c *Cluster) tryUnfenced(ctx context.Context, call request.Call) (request.Reply, error) {
	call = call.With(request.OptWhy)
	if c.FailFast {
		call = call.With(request.OptNoWait)
	}
	reply, err := c.tryNodes(ctx, c.Nodes(), call, false, c.checkCanFinish)
	if isUnknown(err) {
		return request.Reply{}, errIndeterminate
	}
	return reply, changeError(err)
}

// Renew moves the deadline of a tenure. A TTL counts from when a node serves it, so a delayed
// attempt would extend the deadline again, and is fenced like that of a swap.
func (c *Cluster) Renew(ctx context.Context, key any, rev etf.Term, deadline request.Option) (request.Entry, error) {
	e, err := c.withDeadline(ctx, []request.Option{deadline}, func(resolved []request.Option) (request.Entry, error) {
		call := change(request.RenewCall(key, rev, resolved[0]), request.OptSince)
		if resolved[0].IsTTL() {
			return request.EntryOf(c.sendFenced(ctx, call, nil))
		}
		return request.EntryOf(c.sendIdempotent(ctx, call))
	})
	return e, c.explainUnsupported(err)
}

// Empty reads the current generation of the bucket and erases exactly that generation, so that a
// delayed attempt cannot erase keys that are put afterwards.
func (c *Cluster) Empty(ctx context.Context) error {
	generation, err := request.RevOf(c.Send(ctx, request.GenerationCall()))
	if err == nil && !generation.IsZero() {
		_, err = c.sendIdempotent(ctx, request.EmptyCall().With(request.OptGeneration(generation)))
	}
	if request.ReasonOf(err) == "bad_request" {
		return c.emptyUnconditionally(ctx)
	}
	return err
}

// SameTerm reports whether two terms have the same canonical encoding.
func SameTerm(a, b any) bool {
	x, err1 := term.Key(a)
	y, err2 := term.Key(b)
	return err1 == nil && err2 == nil && bytes.Equal(x, y)
}
