package web

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/serve/web/budget"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// The estimates of memory per byte of input.
const (
	// conversionFactor is for parsing or formatting a term: its encodings, its characters, and the
	// growing result.
	conversionFactor = 16
	// textFactor is for the text of an encoded term. A byte of a binary takes up to four
	// characters.
	textFactor = 4
	// writeFactor is for the copies of a new value: its encoding, its entry, and its record in the
	// log.
	writeFactor = 3
	// replyFactor is for a member's reply with an entry: the frame, and the decoded entry.
	replyFactor = 2
)

// reportBytes is the estimate for a report of the node's state, including the compressor of the
// metrics.
const reportBytes = 2 << 20

// memory has the memory budgets of a node. A request claims from them in the order of the fields,
// and has at most one claim on each. So it never waits for itself, or for other requests in a
// cycle.
type memory struct {
	// bodies is for the bodies of requests, from their first byte.
	bodies *budget.Budget
	// entries is for the entries that requests write and read, until their responses are sent.
	entries *budget.Budget
	// events is for the entries that watches are sending.
	events *budget.Budget
	// texts is for formatted terms, until they are sent.
	texts *budget.Budget
	// conversions is for terms while they are parsed or formatted. No claim on it waits for a
	// client.
	conversions *budget.Budget
	// reports is separate, so that an overloaded node can be monitored.
	reports *budget.Budget

	mu sync.Mutex
	// shared has the entries that are being sent.
	shared map[entryID]*sharedEntry
}

// newMemory derives the budgets from the limit for requests in flight, and adds them to a set.
func newMemory(underWay int, all *budget.Set) *memory {
	return &memory{
		bodies:      all.Add(budget.OfBytes("bodies", underWay/4)),
		entries:     all.Add(budget.OfBytes("entries", underWay/8*3)),
		events:      all.Add(budget.OfBytes("events", underWay/8)),
		texts:       all.Add(budget.OfBytes("responses", underWay/4)),
		conversions: all.Add(budget.OfBytes("conversions", underWay/4)),
		reports:     all.Add(budget.OfBytes("reports", 8*reportBytes)),
		shared:      make(map[entryID]*sharedEntry),
	}
}

// account has the claims of one request, or of one event of a watch.
type account struct {
	*memory
	ctx    context.Context
	client budget.Client
	// patience bounds each wait for a budget.
	patience time.Duration
	// claims has at most one claim per budget.
	claims []*budget.Claim
	// releases end the uses of shared entries.
	releases []func()
}

// open returns an account, which the caller must close.
func (m *memory) open(ctx context.Context, c budget.Client) *account {
	return &account{memory: m, ctx: ctx, client: c, patience: defaultTimeout}
}

// close releases all claims.
func (a *account) close() {
	for _, c := range a.claims {
		c.Release()
	}
	for _, release := range a.releases {
		release()
	}
	a.claims, a.releases = nil, nil
}

// wait claims n bytes of b, which the caller must release.
func (a *account) wait(b *budget.Budget, n int) (*budget.Claim, error) {
	return b.Reserve(a.ctx, a.patience, a.client, n)
}

// reserve claims n bytes of b until the account is closed. It first releases an earlier claim on b,
// so n must be all that the request needs of b.
func (a *account) reserve(b *budget.Budget, n int) (*budget.Claim, error) {
	if i := slices.IndexFunc(a.claims, func(c *budget.Claim) bool { return c.Budget() == b }); i >= 0 {
		a.claims[i].Release()
		a.claims = slices.Delete(a.claims, i, i+1)
	}
	c, err := a.wait(b, n)
	a.claims = append(a.claims, c)
	return c, err
}

// count claims one unit of b until the account is closed, or returns ErrBusy at once.
func (a *account) count(b *budget.Budget) error {
	c, err := b.Try(a.client, 1)
	a.claims = append(a.claims, c)
	return err
}

// convert runs a function that parses or formats terms of n bytes.
func (a *account) convert(n int, run func()) error {
	c, err := a.wait(a.conversions, conversionFactor*n)
	defer c.Release()
	if err == nil {
		run()
	}
	return err
}

// parse returns the encoding of a term in a request, without its Go value, which may be much
// larger.
func (a *account) parse(text string) (encoded term.Raw, err error) {
	busy := a.convert(len(text), func() { encoded, err = term.ParseStrictRaw(text) })
	return encoded, cmp.Or(busy, err)
}

// format is convert for a function whose text is kept until the account is closed. run returns the
// size of that text.
func (a *account) format(n int, run func() int) error {
	c, err := a.reserve(a.texts, textFactor*n)
	if err != nil {
		return err
	}
	return a.convert(n, func() { c.Settle(run()) })
}

// reserveKey claims the memory for an operation on a key that writes the given number of bytes.
func (a *account) reserveKey(b *bucket.Bucket, key any, writes int) (*budget.Claim, error) {
	return a.reserve(a.entries, writeFactor*writes+replyBytes(b, key))
}

// reserveListing claims the memory for a page of a listing, which may end with the largest value.
func (a *account) reserveListing(b *bucket.Bucket) (*budget.Claim, error) {
	return a.reserve(a.entries, b.Store().Driver.Limits().Value)
}

// replyBytes estimates the memory for the replies to an operation on a key. Each member may reply
// with the key's entry, whose size is taken from the read cache.
func replyBytes(b *bucket.Bucket, key any) int {
	members := 1
	if cfg, _, _ := b.Store().Driver.Membership(); cfg != nil {
		members = len(cfg.Members())
	}
	return replyFactor * members * b.EntryWeight(key)
}

// costing returns h with a claim of n bytes of b for each request.
func (s *service) costing(b *budget.Budget, n int, h http.Handler) endpoint {
	return func(w http.ResponseWriter, r *http.Request) error {
		a := s.memory.open(r.Context(), s.clientOf(r))
		defer a.close()
		_, err := a.reserve(b, n)
		if err == nil {
			h.ServeHTTP(w, r)
		}
		return err
	}
}
