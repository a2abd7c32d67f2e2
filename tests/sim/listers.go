package sim

import (
	"maps"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

const (
	// bucketPrefix begins the keys that are watched and listed.
	bucketPrefix = "x"
	// listingTimeout is how many milliseconds a lister waits for a quorum before it repeats its
	// request, and maxListingRequests how many requests it makes at most.
	listingTimeout, maxListingRequests = 60, 12
)

// pathOf returns the path of a key of the bucket.
func pathOf(key paxos.Key) string {
	return paxos.PathOf(strings.TrimPrefix(string(key), bucketPrefix)).String()
}

// lister is a client that lists the keys of a path, in one inventory or in pages of ranges. As
// package bucket does, it takes the keys from the replies of a quorum. It reads their entries only
// beside transactions, because other gets are checked on their own.
type lister struct {
	on      *incarnation
	cluster paxos.ClusterID
	began   int64
	path    string
	// pageSize is 0 for an inventory.
	pageSize int
	keys     []paxos.Key
	// counts makes it a count instead: see counters.go. count is the result of its first request.
	counts bool
	count  *paxos.Count

	// cfg, round and replies belong to the current request. logs has the IDs of the members' change
	// logs.
	cfg      *paxos.Config
	round    uint64
	requests int
	replies  map[string]paxos.Body
	logs     map[string]uint64
}

// startListers starts the listers at random times, on members and spares.
func (w *world) startListers() {
	for range w.opt.Listers {
		w.after(between(w.wch, 0, w.opt.Duration), func() {
			if l := w.hosts[w.wch.IntN(len(w.hosts))].running; l != nil {
				l.run(l.startLister)
			}
		})
	}
}

func (l *incarnation) startLister() {
	w := l.w
	path := pathOf(w.keys[w.wch.IntN(len(w.keys))])
	c := &lister{on: l, cluster: l.n.Member.Config().Cluster, began: w.now, path: path[:1+w.wch.IntN(min(len(path), 2))],
		pageSize: w.wch.IntN(3), logs: make(map[string]uint64)}
	c.counts = w.now%4 == 0
	w.tracef("%s: a client lists %q in pages of %d; count: %t", l.id, c.path, c.pageSize, c.counts)
	c.request()
}

// request asks all members for the next keys, and repeats that unless a quorum replies in time.
func (c *lister) request() {
	l := c.on
	delete(l.w.listers, c.round)
	c.cfg, c.replies = l.n.Member.Config(), make(map[string]paxos.Body)
	c.requests++
	if c.requests > maxListingRequests || c.cfg.Cluster != c.cluster {
		return
	}
	l.w.listingRounds++
	round := l.w.listingRounds
	c.round, l.w.listers[round] = round, c
	for _, member := range c.cfg.Members() {
		c.ask(member)
	}
	l.after(listingTimeout, func() {
		if l.w.listers[round] == c {
			c.request()
		}
	})
}

func (c *lister) ask(member paxos.NodeID) {
	l := c.on
	e := paxos.Envelope{From: l.n.ProposerID(), To: member, Cluster: c.cfg.Cluster, Epoch: c.cfg.Epoch}
	switch view := l.n.View(); {
	case c.counts && !view.ServesCounts(member.Name):
		return
	case c.counts:
		e.Body = c.countRequest()
	case c.pageSize == 0:
		q := paxos.InventoryRequest{Round: c.round, ForCaller: true, Prefix: bucketPrefix, From: paxos.Cursor{Log: c.logs[member.Name]}}
		e.Body = view.InventoryRequest(member.Name, q, paxos.NewPaths(c.path))
	case view.ServesPrefixes(member.Name):
		q := paxos.RangeRequest{Round: c.round, Prefix: bucketPrefix, Path: c.path, Limit: c.pageSize}
		if len(c.keys) > 0 {
			q.After = c.keys[len(c.keys)-1]
		}
		e.Body = q
	default:
		return
	}
	if member.Name == l.name {
		l.do(func(out *paxos.Output) { l.n.Step(l.clockNow(), e, out) })
	} else {
		l.w.send(l, e)
	}
}

// passToLister reports whether a message is the reply to a lister of this node, and if so delivers
// it.
func (l *incarnation) passToLister(e paxos.Envelope) bool {
	if e.To.Name != l.name || !machine.ForCaller(e.Body) {
		return false
	}
	var round uint64
	switch m := e.Body.(type) {
	case paxos.Inventory:
		round = m.Round
	case paxos.Range:
		round = m.Round
	case paxos.Counted:
		round = m.Round
	}
	l.after(0, func() {
		if c := l.w.listers[round]; c != nil && c.on == l && e.Cluster == c.cfg.Cluster && e.Epoch == c.cfg.Epoch {
			c.onReply(e)
		}
	})
	return true
}

func (c *lister) onReply(e paxos.Envelope) {
	if m, ok := e.Body.(paxos.Range); ok && !m.Indexed {
		return
	}
	if m, ok := e.Body.(paxos.Inventory); ok && m.Next.Log != m.From.Log {
		c.logs[e.From.Name] = m.Next.Log
		c.ask(e.From)
		return
	}
	c.replies[e.From.Name] = e.Body
	if len(c.replies) < c.cfg.Quorum() {
		return
	}
	delete(c.on.w.listers, c.round)
	if c.counts {
		c.takeCounts()
		return
	}
	var ranges []paxos.Range
	for _, name := range slices.Sorted(maps.Keys(c.replies)) {
		switch m := c.replies[name].(type) {
		case paxos.Inventory:
			c.takeInventory(m)
		case paxos.Range:
			ranges = append(ranges, m)
		}
	}
	keys, more := paxos.UniteRanges(bucketPrefix, ranges)
	c.takePage(keys)
	if more {
		c.request()
	} else {
		c.checkComplete()
		c.readEntries()
	}
}

// takeInventory adds the keys that have an entry. A schedule has so few that one reply covers all
// slots.
func (c *lister) takeInventory(inv paxos.Inventory) {
	for _, h := range inv.Held {
		if !h.Rev.IsZero() {
			c.keys = append(c.keys, h.Key)
		}
	}
}

// takePage adds the keys of a page, and checks that they have the path and ascend.
func (c *lister) takePage(keys []paxos.Key) {
	for _, key := range keys {
		ascends := len(c.keys) == 0 || paxos.KeyOrder(bucketPrefix)(c.keys[len(c.keys)-1], key) < 0
		if !ascends || !strings.HasPrefix(pathOf(key), c.path) {
			c.on.w.fail("a page with a wrong key", "%s lists %s for %q after %v", c.on.id, key, c.path, c.keys)
		}
		c.keys = append(c.keys, key)
	}
}

// readEntries reads the listed keys that transactions use.
func (c *lister) readEntries() {
	w := c.on.w
	keys := slices.Compact(slices.Sorted(slices.Values(c.keys)))
	w.stats.Txns.Listed += len(w.currentIntents(c.cluster, keys))
	for _, key := range keys {
		if w.isTxnKey(key) {
			c.on.startTxnGet(key)
		}
	}
}

// checkComplete checks that the listing has every key of its path that has had one tenure
// throughout.
func (c *lister) checkComplete() {
	w := c.on.w
	w.stats.Listings++
	for _, key := range w.keys[:w.opt.Keys] {
		chosen := w.witness.chains[chainOf{c.cluster, key}]
		then, now := chosen.before(c.began), chosen.before(neverAt)
		if then.Live() && !w.witness.supersedes(key, now.Rev, then.Rev) && strings.HasPrefix(pathOf(key), c.path) && !slices.Contains(c.keys, key) {
			w.fail("a listing omits a live key", "%s lists %v for %q, without %s", c.on.id, c.keys, c.path, key)
		}
	}
}
