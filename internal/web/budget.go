package web

import (
	"context"
	"slices"
	"sync"
	"time"
)

// freeBytes is the size of the largest claim that a memory budget does not count. The number of
// connections bounds the sum of these claims, and a small request, such as the renewal of a lease,
// never waits for a large one.
const freeBytes = 16 << 10

// A budget limits what requests use of one resource. It is a weighted semaphore in which a claim
// that is admissible overtakes those that are not. admits has the rule that isolates the clients.
type budget struct {
	// name identifies the budget in metrics and messages.
	name  string
	limit int
	// isCount is set if the unit is a watch, a connection or the like. Otherwise it is a byte.
	isCount bool
	// advice, if it is set, is the first remedy in the error of a refusal.
	advice string
	// onRefusal, if it is set, is called without mu.
	onRefusal func(refusal)

	mu      sync.Mutex
	used    int
	waiting []*claim
	// users has every client that has made a claim, by name.
	users  map[string]*usage
	recent recentRefusals
}

// usage is what one client has of a budget.
type usage struct {
	used     int
	refusals uint64
}

// claim is a part of a budget. One goroutine at a time may use it.
type claim struct {
	budget *budget
	client client
	size   int
	// usage is that of the client. It is nil until the claim first needs the budget.
	usage *usage
	// granted is closed when a waiting claim has been admitted.
	granted chan struct{}
}

// share returns the part of the budget that is guaranteed to a client.
func (b *budget) share(c client) int { return b.limit / c.clients }

// admits reports whether a claim may grow. The caller holds mu.
//
// Any client may fill the budget. A client that is under its share is served beyond that, so no
// claim has to be revoked. A claim may be larger than a share, and any number of clients could make
// one, so those have a common ceiling.
func (b *budget) admits(c *claim, more int) bool {
	held, share := c.usage.used, b.share(c.client)
	isUnderShare := held < share || held == 0
	return b.used+more <= b.limit || held+more <= share || isUnderShare && b.used+more <= 2*b.limit
}

// charge returns how much of the budget a claim of n takes. For memory the maximum is three
// quarters: a request that needs more than the budget can still run, and leaves room for smaller
// ones.
func (b *budget) charge(n int) int {
	switch {
	case b.isCount:
		return n
	case n <= freeBytes:
		return 0
	}
	return min(n, b.limit-b.limit/4)
}

// try claims n, or returns ErrBusy at once.
func (b *budget) try(by client, n int) (*claim, error) {
	c := &claim{budget: b, client: by}
	return c, c.grow(n)
}

// reserve waits for n. It returns ErrBusy after the timeout, and the cause of ctx if that is done
// first. The claim is then empty.
func (b *budget) reserve(ctx context.Context, timeout time.Duration, by client, n int) (*claim, error) {
	c := &claim{budget: b, client: by}
	if c.tryGrow(n) {
		return c, nil
	}
	c.size, c.granted = b.charge(n), make(chan struct{})
	b.mu.Lock()
	b.waiting = append(b.waiting, c)
	b.grant()
	b.mu.Unlock()
	select {
	case <-c.granted:
	case <-time.After(timeout):
	case <-ctx.Done():
	}
	switch {
	case !b.withdraw(c):
		return c, nil
	case ctx.Err() != nil:
		return c, context.Cause(ctx)
	}
	return c, b.refuse(by)
}

// withdraw ends the wait of a claim, and reports false if it has been granted.
func (b *budget) withdraw(c *claim) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	i := slices.Index(b.waiting, c)
	if i >= 0 {
		b.waiting, c.size = slices.Delete(b.waiting, i, i+1), 0
	}
	return i >= 0
}

// grant admits waiting claims, oldest first. The caller holds mu.
func (b *budget) grant() {
	left := b.waiting[:0]
	for _, c := range b.waiting {
		if !b.admits(c, c.size) {
			left = append(left, c)
			continue
		}
		b.add(c, c.size)
		close(c.granted)
	}
	clear(b.waiting[len(left):])
	b.waiting = left
}

// add changes the totals for a claim. The caller holds mu.
func (b *budget) add(c *claim, more int) {
	b.used += more
	c.usage.used += more
}

// usageOf returns the usage of a client. The caller holds mu.
func (b *budget) usageOf(c client) *usage {
	u := b.users[c.name]
	if u == nil {
		if b.users == nil {
			b.users = make(map[string]*usage)
		}
		u = new(usage)
		b.users[c.name] = u
	}
	return u
}

// grow raises the claim to n, or returns ErrBusy at once.
func (c *claim) grow(n int) error {
	if c.tryGrow(n) {
		return nil
	}
	return c.budget.refuse(c.client)
}

// tryGrow is grow, but does not count a failure as a refusal.
func (c *claim) tryGrow(n int) bool {
	b := c.budget
	more := b.charge(n) - c.size
	if more <= 0 {
		return true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	c.usage = b.usageOf(c.client)
	if !b.admits(c, more) {
		return false
	}
	b.add(c, more)
	c.size += more
	return true
}

// settle replaces an estimate with the n bytes that are in use. If those exceed the budget, other
// claims wait longer.
func (c *claim) settle(n int) {
	b := c.budget
	more := b.charge(n) - c.size
	if more == 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	c.usage = b.usageOf(c.client)
	b.add(c, more)
	c.size += more
	b.grant()
}

// release returns the claim to its budget. It may be called again.
func (c *claim) release() { c.settle(0) }
