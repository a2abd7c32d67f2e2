package bucket

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
)

// CountText returns the number of entries that a Scan of TextKeys would yield. It reads no value,
// and transfers only the keys on which the members disagree.
func CountText(ctx context.Context, b *Bucket, prefix string) (int, error) {
	some, read := TextKeys(prefix), 0
	c := counter{bucket: b, some: some, request: paxos.CountRequest{Path: some.path, OnlyText: true}, visit: func(watch.Event) { read++ }}
	err := c.run(ctx)
	return c.agreed + read, err
}

// VisitTied is a Scan without values that may omit an entry unless it is tied to a key whose
// encoded term begins with start. It calls visit for one entry at a time, in any order.
func VisitTied(ctx context.Context, b *Bucket, start []byte, visit func(watch.Event)) error {
	c := counter{bucket: b, request: paxos.CountRequest{TiedTo: b.Prefix() + paxos.Key(start)}, visit: visit}
	return c.run(ctx)
}

// countStreams is the number of requests that a long count has in flight, so that it does not wait
// for each round trip.
const countStreams = 4

// counter runs a paxos.Count over all slots.
type counter struct {
	bucket *Bucket
	// request and some select the same keys.
	request paxos.CountRequest
	some    *Selection
	// asksAll is set once a minimal quorum was late, or has disagreed on many keys.
	asksAll atomic.Bool

	mu sync.Mutex
	// agreed is the number of entries that the members have counted. visit receives those that this
	// node has read.
	agreed int
	visit  func(watch.Event)
}

func (c *counter) run(ctx context.Context) error {
	if err := c.prepare(ctx); err != nil {
		return err
	}
	first, err := c.step(ctx, 0, paxos.Slots)
	if err != nil {
		return err
	}
	streams, ctx := errgroup.WithContext(ctx)
	startOf := func(stream int) int { return first + (paxos.Slots-first)*stream/countStreams }
	for i := range countStreams {
		streams.Go(func() (err error) {
			for from, end := startOf(i), startOf(i+1); from < end && err == nil; {
				from, err = c.step(ctx, from, end)
			}
			return err
		})
	}
	return streams.Wait()
}

// prepare waits for indeterminate changes as a listing does, and completes the request.
func (c *counter) prepare(ctx context.Context) error {
	b := c.bucket
	c.request.Prefix = b.Prefix()
	if err := List(b, paxos.Place{}).awaitSettled(ctx); err != nil || b.kind.Load() == permanent {
		return err
	}
	c.request.GenerationKey = b.ownKey(generation)
	current, err := b.store.own.run(ctx, paxos.Request{Kind: paxos.Get, Key: c.request.GenerationKey}, driver.Retry)
	if current.Kind == paxos.Found {
		c.request.Generation = current.Entry.Rev
	}
	return err
}

// step counts some of the slots between from and end, or none after a failed attempt. It returns
// the first slot that remains.
func (c *counter) step(ctx context.Context, from, end int) (next int, _ error) {
	d := c.bucket.store.Driver
	if err := d.Err(); err != nil {
		return from, err
	}
	cfg, members := c.members()
	if members == nil {
		return c.list(ctx, from, end)
	}
	switch count := c.compare(ctx, cfg, members, from, end); {
	case count == nil && sleep.For(ctx, quorumRetryDelay):
		return from, nil
	case count == nil:
		return from, d.CancellationError(context.Cause(ctx), false)
	case count.End <= from:
		return c.list(ctx, from, end)
	default:
		c.add(count.Live(), nil)
		return count.End, c.read(ctx, count.Keys())
	}
}

// members returns the reachable members that serve counts, or nil if they are no quorum.
func (c *counter) members() (*paxos.Config, []paxos.NodeID) {
	cfg, up := c.bucket.store.Reached()
	c.bucket.store.Driver.View(func(v machine.View) {
		up = slices.DeleteFunc(up, func(m paxos.NodeID) bool { return !v.ServesCounts(m.Name) })
	})
	if cfg == nil || len(up) < cfg.Quorum() {
		return nil, nil
	}
	return cfg, up
}

// compare requests the summaries, and then the keys of the disputed parts. It returns nil if no
// quorum replies.
func (c *counter) compare(ctx context.Context, cfg *paxos.Config, members []paxos.NodeID, from, end int) (count *paxos.Count) {
	request := c.request
	request.From, request.End = from, end
	c.ask(ctx, cfg, members, request, func(replies []paxos.Body) bool {
		count = paxos.NewCount(cfg.Quorum(), asCounts(replies))
		return count.DisputedKeys <= maxStepWithoutValues // otherwise a member has probably missed writes
	})
	if count == nil || len(count.Disputed) == 0 {
		return count
	}
	request.End, request.Listed = count.End, count.Disputed
	replies := c.ask(ctx, cfg, members, request, nil)
	if replies == nil {
		return nil
	}
	count.AddKeys(asCounts(replies))
	return count
}

// ask returns the replies of at least a quorum to a request, or nil: see quorumQuery.suffice.
func (c *counter) ask(ctx context.Context, cfg *paxos.Config, members []paxos.NodeID, request paxos.CountRequest,
	suffice func([]paxos.Body) bool) []paxos.Body {
	return askQuorum(ctx, c.bucket.store, cfg, members, quorumQuery{
		send: func(query *driver.MemberQuery, member paxos.NodeID) { query.RequestCount(member, request) },
		isUsable: func(_ *driver.MemberQuery, env paxos.Envelope) bool {
			_, isCount := env.Body.(paxos.Counted)
			return isCount
		},
		suffice: suffice, isCostly: true, asksAll: &c.asksAll,
	})
}

func asCounts(replies []paxos.Body) (counts []paxos.Counted) {
	for _, body := range replies {
		counts = append(counts, body.(paxos.Counted))
	}
	return counts
}

// read visits the live entries of some keys.
func (c *counter) read(ctx context.Context, keys []paxos.Key) error {
	for some := range slices.Chunk(keys, maxStepWithoutValues) {
		r := reading{keys: some, withoutValues: true}
		entries, err := r.entries(ctx, c.bucket)
		if err != nil {
			return err
		}
		c.add(0, entries)
	}
	return nil
}

// list is step by a listing, which also waits for a quorum, and works through relays, with older
// members and with keys of any length. It ends with the current slot once the members can count.
func (c *counter) list(ctx context.Context, from, end int) (next int, _ error) {
	l := List(c.bucket, paxos.Place{Slot: from})
	l.Select(c.some.WithoutValues())
	for l.At().Slot < end {
		entries, err := l.Next(ctx)
		if err != nil {
			return from, err
		}
		c.add(0, slices.DeleteFunc(entries, func(e watch.Event) bool { return paxos.SlotOf(e.Key) >= end }))
		if _, members := c.members(); members != nil {
			end = min(end, l.At().Slot+1)
		}
	}
	return end, nil
}

func (c *counter) add(agreed int, read []watch.Event) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.agreed += agreed
	for _, e := range read {
		c.visit(e)
	}
}
