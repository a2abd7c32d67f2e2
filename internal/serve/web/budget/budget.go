// Package budget limits what HTTP requests use of a node's resources, and guarantees each client a
// share of them.
package budget

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// FreeBytes is the size of the largest claim that a memory budget does not count. The number of
// connections bounds the sum of these claims, and a small request, such as the renewal of a lease,
// never waits for a large one.
const FreeBytes = 16 << 10

// A Client is all requests with one token name.
type Client struct {
	Name string
	// Clients is the number of clients that the node can have, among which each budget is divided.
	Clients int
}

// A Budget limits what requests use of one resource. It is a weighted semaphore in which a claim
// that is admissible overtakes those that are not. admits has the rule that isolates the clients.
type Budget struct {
	name  string
	limit int
	// isCount is set if the unit is a watch, a connection or the like. Otherwise it is a byte.
	isCount bool
	advice  string
	// onRefusal, if it is set, is called without mu.
	onRefusal func(client string, state status.Budget)

	mu      sync.Mutex
	used    int
	waiting []*Claim
	// users has every client that has made a claim, by name.
	users  map[string]*Usage
	recent recentRefusals
}

// OfBytes returns a budget for memory.
func OfBytes(name string, limit int) *Budget { return &Budget{name: name, limit: limit} }

// OfCount returns a budget for watches, connections or the like. advice, unless it is empty, is the
// first remedy in the error of a refusal.
func OfCount(name string, limit int, advice string) *Budget {
	return &Budget{name: name, limit: limit, isCount: true, advice: advice}
}

// Name identifies the budget in metrics and messages.
func (b *Budget) Name() string { return b.name }

// Limit returns the size of the budget. Clients that are under their shares can exceed it.
func (b *Budget) Limit() int { return b.limit }

// Usage is what one client has of a budget.
type Usage struct {
	Used     int
	Refusals uint64
}

// A Claim is a part of a budget. One goroutine at a time may use it.
type Claim struct {
	budget *Budget
	client Client
	size   int
	// usage is that of the client. It is nil until the claim first needs the budget.
	usage *Usage
	// granted is closed when a waiting claim has been admitted.
	granted chan struct{}
}

// share returns the part of the budget that is guaranteed to a client.
func (b *Budget) share(c Client) int { return b.limit / c.Clients }

// admits reports whether a claim may grow. The caller holds mu.
//
// Any client may fill the budget. A client that is under its share is served beyond that, so no
// claim has to be revoked. A claim may be larger than a share, and any number of clients could make
// one, so those have a common ceiling.
func (b *Budget) admits(c *Claim, more int) bool {
	held, share := c.usage.Used, b.share(c.client)
	isUnderShare := held < share || held == 0
	return b.used+more <= b.limit || held+more <= share || isUnderShare && b.used+more <= 2*b.limit
}

// charge returns how much of the budget a claim of n takes. For memory the maximum is three
// quarters: a request that needs more than the budget can still run, and leaves room for smaller
// ones.
func (b *Budget) charge(n int) int {
	switch {
	case b.isCount:
		return n
	case n <= FreeBytes:
		return 0
	}
	return min(n, b.limit-b.limit/4)
}

// NewClaim returns an empty claim.
func (b *Budget) NewClaim(by Client) *Claim { return &Claim{budget: b, client: by} }

// Try claims n, or returns ErrBusy at once.
func (b *Budget) Try(by Client, n int) (*Claim, error) {
	c := b.NewClaim(by)
	return c, c.Grow(n)
}

// Reserve waits for n. It returns ErrBusy after the timeout, and the cause of ctx if that is done
// first. The claim is then empty.
func (b *Budget) Reserve(ctx context.Context, timeout time.Duration, by Client, n int) (*Claim, error) {
	c := b.NewClaim(by)
	if c.TryGrow(n) {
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
	return c, b.Refuse(by)
}

// withdraw ends the wait of a claim, and reports false if it has been granted.
func (b *Budget) withdraw(c *Claim) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	i := slices.Index(b.waiting, c)
	if i >= 0 {
		b.waiting, c.size = slices.Delete(b.waiting, i, i+1), 0
	}
	return i >= 0
}

// grant admits waiting claims, oldest first. The caller holds mu.
func (b *Budget) grant() {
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
func (b *Budget) add(c *Claim, more int) {
	b.used += more
	c.usage.Used += more
}

// usageOf returns the usage of a client. The caller holds mu.
func (b *Budget) usageOf(c Client) *Usage {
	u := b.users[c.Name]
	if u == nil {
		if b.users == nil {
			b.users = make(map[string]*Usage)
		}
		u = new(Usage)
		b.users[c.Name] = u
	}
	return u
}

// Budget returns the budget of which c is a part.
func (c *Claim) Budget() *Budget { return c.budget }

// Grow raises the claim to n, or returns ErrBusy at once.
func (c *Claim) Grow(n int) error {
	if c.TryGrow(n) {
		return nil
	}
	return c.budget.Refuse(c.client)
}

// TryGrow is Grow, but does not count a failure as a refusal.
func (c *Claim) TryGrow(n int) bool {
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

// Settle replaces an estimate with the n bytes that are in use. If those exceed the budget, other
// claims wait longer.
func (c *Claim) Settle(n int) {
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

// Release returns the claim to its budget. It may be called again.
func (c *Claim) Release() { c.Settle(0) }
