package bucket

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/term"
)

// Propose has q.Value chosen for q.Key unless another value is, and returns the chosen one.
// It waits for that, or for the end of ctx.
func Propose(ctx context.Context, b *store.Bucket, q store.Query) (a store.Answer, err error) {
	span := b.Trace(ctx, q.Key)
	defer func() { span.End(a.Created, err) }()
	r, known, admission, err := admit(b, &q)
	if err != nil || known != nil {
		return store.PutOutcome(&r, paxos.Result{Kind: paxos.Found, Entry: known}, err)
	}
	defer admission.End()
	if len(q.Ties) > 0 {
		if r.Ties, err = awaitTies(ctx, b, q.Ties, q.Policy); err != nil {
			return store.Answer{}, err
		}
	}
	result, err := b.Run(ctx, r, q.Policy)
	return store.PutOutcome(&r, result, err)
}

// ProposeThen is Propose for callers that must not wait, such as actors. It calls end once
// with the result, from any goroutine; end must not block.
func ProposeThen(ctx context.Context, b *store.Bucket, q store.Query, end func(store.Answer, error)) {
	r, known, admission, err := admit(b, &q)
	if err != nil || known != nil {
		end(store.PutOutcome(&r, paxos.Result{Kind: paxos.Found, Entry: known}, err))
		return
	}
	done := func(result paxos.Result, err error) {
		admission.End()
		end(store.PutOutcome(&r, result, err))
	}
	if len(q.Ties) == 0 {
		b.Start(ctx, r, q.Policy, done)
		return
	}
	policy := q.Policy
	lookUpTies(ctx, b, q.Ties, policy, func(ts []paxos.Tie, err error) {
		if err != nil {
			done(paxos.Result{}, err)
			return
		}
		tied := r
		tied.Ties = ts
		b.Start(ctx, tied, policy, done)
	})
}

// admit encodes a put, and checks it against the limits of this node. If the node remembers that the
// key has a value for ever, or is busy and knows so, it returns that. Else the put finds out.
func admit(b *store.Bucket, q *store.Query) (r paxos.Request, known *paxos.Entry, a store.Admission, err error) {
	stats := &b.Store().Stats
	stats.Puts.Add(1)
	key, err := b.Key(q.Key)
	if err != nil {
		return r, nil, a, err
	}
	value, err := encode(q.Value)
	if err != nil {
		return r, nil, a, fmt.Errorf("value: %w", err)
	}
	if q.Err != nil {
		return r, nil, a, fmt.Errorf("what the key is to be tied to: %w", q.Err)
	}
	size, err := fits(b, value, q.Ties)
	if err != nil {
		return r, nil, a, err
	}
	r = paxos.Request{Kind: paxos.Put, Key: key, Value: value, Window: q.Window, Earlier: q.Earlier}
	e, final := b.Remembered(key)
	if !final || len(q.Ties) > 0 {
		if a, err = b.Store().Admit(&stats.PutTime, len(key)+size); err == nil || len(q.Ties) > 0 {
			return r, nil, a, err
		}
		if e, final = b.Known(key); !final {
			return r, nil, a, err
		}
	}
	stats.PutsKnown.Add(1)
	return r, e, a, nil
}

func encode(v any) (paxos.Value, error) {
	buf := buffers.Get().(*[]byte)
	defer buffers.Put(buf)
	value, err := term.Append((*buf)[:0], v)
	if cap(value) <= bufferMost {
		*buf = value
	}
	return paxos.Value(value), err
}

// buffers are for encoding values.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

// bufferMost is the length of the longest buffer that a value leaves behind.
const bufferMost = 64 << 10

// fits returns how much a put takes besides its key, or store.ErrTooLarge if it exceeds the
// limits.
func fits(b *store.Bucket, value paxos.Value, ties []paxos.Tie) (int, error) {
	l := b.Store().Limits()
	switch n := len(ties); {
	case len(value) > l.Value:
		return 0, store.TooLarge("value", len(value), l.Value)
	case n > l.Ties:
		return 0, fmt.Errorf("%w: tied to %d things, and at most %d are allowed", status.ErrTooLarge, n, l.Ties)
	}
	keys := 0
	for _, g := range ties {
		if g.Kind != paxos.TieKey {
			continue
		}
		if n := len(g.Subject); n > l.Key {
			return 0, store.TooLarge("key", n, l.Key)
		}
		if keys += len(b.Prefix()) + len(g.Subject); keys > l.Key {
			return 0, fmt.Errorf("%w: tied to keys of more than the %d bytes that are allowed together", status.ErrTooLarge, l.Key)
		}
	}
	return len(value) + keys + len(ties)*store.TieBytes, nil
}

// Release gives up the entry of q.Key that has a rev although its ties hold. The rev does not tell
// whether it has any, so the entry is read first: one without ties stays.
func Release(ctx context.Context, b *store.Bucket, q store.Query, rev paxos.Rev) error {
	a, err := Read(ctx, b, q)
	switch {
	case errors.Is(err, status.ErrNotFound) || err == nil && a.Rev != rev:
		return nil // it has gone
	case err != nil:
		return err
	case !slices.ContainsFunc(a.Ties, func(g paxos.Tie) bool { return !store.IsGeneration(g) }):
		return fmt.Errorf("%w: %s is tied to nothing, so it stays", status.ErrRefused, term.Format(q.Key))
	}
	return b.Release(ctx, q.Key, rev, q.Policy)
}
