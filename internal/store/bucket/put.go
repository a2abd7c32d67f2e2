package bucket

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/node/tracing"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// Propose proposes q.Value for q.Key, and returns the chosen value, which may be another one. It
// blocks until then, or until ctx is done.
func Propose(ctx context.Context, b *Bucket, q Query) (a Answer, err error) {
	_, span := b.startSpan(ctx, tracing.Put, q.Key)
	defer func() { span.End(a.Created, err) }()
	var put PendingPut
	put.begin(ctx, b, &q, Sender{})
	return put.Wait(ctx)
}

// PendingPut is a put between BeginPut and Wait.
type PendingPut struct {
	bucket  *Bucket
	request paxos.Request
	policy  driver.WithoutQuorum
	// known and err are the result of a put that was not admitted.
	known *paxos.Entry
	err   error

	admission driver.Admission
	// op has not begun while the put has to wait for the checks of its ties, or for the sender's
	// earlier puts.
	op        operation
	checkTies bool
	position  *position
}

// BeginPut is the first half of Propose, for an actor. It admits the put without blocking, so that
// a rejected put costs no goroutine, and fixes its position among the sender's puts. The caller
// must call Wait once.
func BeginPut(ctx context.Context, b *Bucket, q Query, from Sender) *PendingPut {
	put := new(PendingPut)
	put.begin(ctx, b, &q, from)
	return put
}

func (p *PendingPut) begin(ctx context.Context, b *Bucket, q *Query, from Sender) {
	p.bucket, p.policy = b, q.Policy
	p.known, p.admission, p.err = admit(ctx, b, q, &p.request)
	if p.known.IsStub() {
		p.op, p.err = b.queueDiskRead(p.request, p.known, p.policy)
		p.known = nil
		return
	}
	if p.Done() {
		return
	}
	if len(q.Ties) > 0 {
		p.request.Ties, p.checkTies = q.Ties, !q.TiesChecked && !onlyLocalProcess(b.Store(), q.Ties)
	}
	p.position = from.enqueue(p.request.Key, p.checkTies)
	if p.position == nil && !p.checkTies {
		p.op = b.begin(ctx, &p.request, p.policy)
	}
}

// Done reports whether the put was rejected or answered from memory, so that Wait does not block.
func (p *PendingPut) Done() bool { return p.err != nil || p.known != nil }

// Wait returns the result of the put. ctx is the context that BeginPut was given.
func (p *PendingPut) Wait(ctx context.Context) (_ Answer, err error) {
	if p.known == nil {
		defer func() { p.bucket.store.Driver.Stats.PutResults.Count(err == nil) }()
	}
	if p.Done() {
		return PutOutcome(&p.request, paxos.Result{Kind: paxos.Found, Entry: p.known}, p.err)
	}
	defer p.admission.End()
	if !p.op.begun() {
		if err := p.submit(ctx); err != nil {
			return Answer{}, err
		}
	}
	result, err := p.op.wait(ctx)
	if result.Entry.IsIntent() {
		result, err = p.bucket.pass(ctx, p.request, p.policy, result)
	}
	return PutOutcome(&p.request, result, err)
}

// submit checks the ties, waits for the sender's earlier puts, and begins its operation.
func (p *PendingPut) submit(ctx context.Context) (err error) {
	defer p.position.finish()
	if p.checkTies {
		p.request.Ties, err = resolveTies(ctx, p.bucket, p.request.Ties, p.policy)
		if err != nil {
			return err
		}
	}
	p.position.wait(ctx)
	p.op = p.bucket.begin(ctx, &p.request, p.policy)
	return nil
}

// admit encodes a put into r, checks it against the limits, and applies admission control. If the
// put has no ties and the key has a final entry in the cache, admit returns that entry as known. An
// overloaded node also checks its acceptor for one, which may be a stub, before it rejects the put.
func admit(ctx context.Context, b *Bucket, q *Query, r *paxos.Request) (known *paxos.Entry, a driver.Admission, err error) {
	stats := &b.Store().Driver.Stats
	stats.Puts.Add(1)
	*r = paxos.Request{Kind: paxos.Put, Reclaim: q.Reclaim, Follows: q.Follows, Window: q.Window, Earlier: q.Earlier}
	if q.Restores {
		r.Class = paxos.ClassRestore
	}
	size, err := encodeWrite(b, q, r)
	if err != nil {
		return nil, a, err
	}
	e := b.cachedFinal(r.Key)
	if e == nil || len(q.Ties) > 0 {
		if a, ok := b.Store().Driver.TryAdmitStep(ctx, &stats.PutTime, size); ok {
			return nil, a, nil
		}
		var k knowledge
		if len(q.Ties) == 0 {
			k = b.known(r.Key, false)
		}
		if !k.isFinal {
			return nil, a, b.Store().Driver.Busy()
		}
		e = k.entry
	}
	if !e.IsStub() {
		stats.PutsKnown.Add(1)
	}
	return e, a, nil
}

// encodeWrite sets the key and the value of a put, swap or delete, and checks them and the ties
// against the limits. It returns the size for which the request is charged.
func encodeWrite(b *Bucket, q *Query, r *paxos.Request) (size int, err error) {
	r.Key, err = b.Key(q.Key)
	if err != nil {
		return 0, err
	}
	if r.Kind != paxos.Delete {
		r.Value, err = encode(q.Value)
		if err != nil {
			return 0, fmt.Errorf("value: %w", err)
		}
	}
	if q.Err != nil {
		return 0, fmt.Errorf("tie: %w", q.Err)
	}
	size, err = checkLimits(b, q, r.Value)
	return len(r.Key) + size, err
}

// AcceptsValue reports whether v can be encoded, and is within the limit on values.
func (b *Bucket) AcceptsValue(v any) bool {
	value, err := encode(v)
	return err == nil && len(value) <= b.store.Driver.Limits().Value
}

func encode(v any) (paxos.Value, error) {
	buf := buffers.Get().(*[]byte)
	defer buffers.Put(buf)
	value, err := term.Append((*buf)[:0], v)
	if cap(value) <= maxPooledBytes {
		*buf = value
	}
	return paxos.Value(value), err
}

// buffers are for encoding values.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

// maxPooledBytes is the capacity of the largest buffer that is returned to buffers.
const maxPooledBytes = 64 << 10

// checkLimits returns the size of a put in bytes, without its key, or ErrTooLarge if it exceeds a
// limit.
func checkLimits(b *Bucket, q *Query, value paxos.Value) (int, error) {
	l, ties := b.Store().Driver.Limits(), q.Ties
	switch n := len(ties); {
	case len(value) > l.Value && len(value)-overheadBytes(q.Key, value) > l.Value:
		return 0, driver.TooLarge("value", len(value), l.Value)
	case n > l.Ties:
		return 0, fmt.Errorf("%w: the put has %d ties, and at most %d are allowed", status.ErrTooLarge, n, l.Ties)
	}
	keys := 0
	for _, tie := range ties {
		if tie.Kind != paxos.TieKey {
			continue
		}
		if n := len(tie.Subject); n > l.Key {
			return 0, driver.TooLarge("key", n, l.Key)
		}
		keys += len(b.Prefix()) + len(tie.Subject)
		if keys > l.Key {
			return 0, fmt.Errorf("%w: the keys in the ties exceed %d bytes in total", status.ErrTooLarge, l.Key)
		}
	}
	return len(value) + keys + len(ties)*driver.TieBytes, nil
}

// overheadBytes is entitykey.OverheadBytes if key is the record of an entity, and otherwise 0.
func overheadBytes(key any, value paxos.Value) int {
	if encoded, err := term.Key(key); err != nil || !entitykey.IsRecordKey(encoded) {
		return 0
	}
	return entitykey.OverheadBytes(term.Raw(value))
}

// Release erases the entry of q.Key as Bucket.Release does. It reads the entry first, and returns
// ErrRefused if the entry is permanent.
func Release(ctx context.Context, b *Bucket, q Query, rev paxos.Rev) error {
	q.WithoutValue = true
	a, err := Read(ctx, b, q)
	switch {
	case errors.Is(err, status.ErrNotFound) || err == nil && !a.Covers(rev):
		return nil // already erased
	case err != nil:
		return err
	case isPermanent(&a.Entry):
		return fmt.Errorf("%w: cannot release %s: the key is permanent", status.ErrRefused, term.FormatStrict(q.Key))
	case a.Rev == rev:
		rev = a.Since() // a renewal may intervene
	}
	return b.Release(ctx, q.Key, rev, q.Policy)
}
