package sim

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// chain has the chosen entries of a key, ordered by ballot.
type chain struct {
	links []link
	// revs is when each rev was first chosen.
	revs map[paxos.Rev]int64
}

type link struct {
	ballot paxos.Ballot
	entry  *paxos.Entry
	at     int64
	epoch  paxos.Epoch
}

// choose records a chosen ballot and checks it against its neighbours in the chain. A later ballot
// must have the same entry, or one that descends from it. A replaced rev must not return.
func (x *witness) choose(k chainOf, b paxos.Ballot, epoch paxos.Epoch) {
	e := x.entries[keyBallot{k.key, b}]
	if e == nil {
		x.w.fail("a vote for nothing", "%s of %s", b, k.key)
		return
	}
	c := x.chains[k]
	if c == nil {
		c = &chain{revs: make(map[paxos.Rev]int64)}
		x.chains[k] = c
	}
	i, ok := slices.BinarySearchFunc(c.links, b, func(l link, b paxos.Ballot) int { return l.ballot.Compare(b) })
	if ok {
		return // chosen in two epochs; a ballot belongs to one, so that was reported already
	}
	x.w.tracef("chosen for %s: %s at %s", k.key, e, b)
	c.links = slices.Insert(c.links, i, link{b, e, x.w.now, epoch})
	if _, ok := c.revs[e.Rev]; !ok {
		c.revs[e.Rev] = x.w.now
		x.w.checkHoldersNotified(k.key, e)
		x.w.countChosenIntent(k.key, e)
		switch {
		case e.Tombstone:
			x.w.stats.Erasures++
		case k.key == nameKey:
			x.checkReclaims(c)
		case k.key == conditionalKey:
			x.checkEffect(e)
			x.checkConditionalPuts(c)
		case x.w.isTxnKey(k.key): // an abort repeats a value: see checkCommitted
		default:
			x.checkEffect(e)
			x.w.checkToken(e)
		}
	}
	if i > 0 {
		x.checkSuccessor(k, c.links[i-1], c.links[i])
	}
	if i+1 < len(c.links) {
		x.checkSuccessor(k, c.links[i], c.links[i+1])
	}
}

// checkEffect checks that a put takes effect at most once, whether or not a client has seen it.
// Each put has a unique value. After more members have lost their state than the cluster tolerates,
// a lost put may take effect again.
func (x *witness) checkEffect(e *paxos.Entry) {
	if rev, known := x.effects[e.Value]; known && rev != e.Rev && x.w.opt.BoundedLoss {
		x.w.fail("one put took effect twice", "%s was chosen as %s, and then as %s", e.Value, rev, e.Rev)
	}
	switch put := x.w.puts[e.Value]; {
	case put == nil || !x.w.opt.BoundedLoss:
	case put.outcome == never:
		x.w.fail("a put took effect that had sent nothing", "%s", put)
	case put.outcome == found && put.got != put.value, put.outcome == absent:
		x.w.fail("a put took effect after it returned another value", "%s was chosen as %s", put, e.Rev)
	}
	x.effects[e.Value] = e.Rev
}

// checkSuccessor checks agreement between two consecutive links of a chain.
func (x *witness) checkSuccessor(k chainOf, a, b link) {
	if a.entry.Rev == b.entry.Rev || x.descendsFrom(k, b.entry, a.entry.Rev) {
		return
	}
	if a.entry.Tombstone && x.collected[k][a.entry.Rev] && a.entry.Rev.Less(b.entry.Rev) {
		return
	}
	x.w.fail("agreement", "%s was chosen for %s at %s, and then %s at %s", a.entry, k.key, a.ballot, b.entry, b.ballot)
}

// descendsFrom reports whether e replaced the entry with a rev, directly or through other entries.
func (x *witness) descendsFrom(k chainOf, e *paxos.Entry, rev paxos.Rev) bool {
	for e != nil && rev.Less(e.Rev) {
		if e.Prev == rev {
			return true
		}
		prev := e.Prev
		e = x.entries[keyBallot{k.key, prev}]
		if e == nil || !prev.Less(e.Rev) && e.Rev != prev {
			return false
		}
		if e.Tombstone && x.collected[k][e.Rev] {
			return true
		}
	}
	return false
}

// before returns the last entry that was chosen before a time, or nil.
func (c *chain) before(at int64) (e *paxos.Entry) {
	for i := 0; c != nil && i < len(c.links); i++ {
		if c.links[i].at < at {
			e = c.links[i].entry
		}
	}
	return e
}

// between counts the values that were chosen between two revs. An intent is no value.
func (c *chain) between(a, b paxos.Rev) (n int) {
	last := a
	for i := 0; c != nil && i < len(c.links); i++ {
		if e := c.links[i].entry; e.Live() && !e.IsIntent() && last.Less(e.Rev) && e.Rev.Less(b) {
			n, last = n+1, e.Rev
		}
	}
	return n
}

func (x *witness) isChosen(k chainOf, b paxos.Ballot) bool {
	c := x.chains[k]
	if c == nil {
		return false
	}
	_, ok := slices.BinarySearchFunc(c.links, b, func(l link, b paxos.Ballot) int { return l.ballot.Compare(b) })
	return ok
}

// revChosen reports whether an entry was chosen. An entry that a chosen entry names as its
// predecessor also counts.
func (x *witness) revChosen(k chainOf, rev paxos.Rev) bool {
	c := x.chains[k]
	if c == nil {
		return false
	}
	if _, ok := c.revs[rev]; ok {
		return true
	}
	return slices.ContainsFunc(c.links, func(l link) bool { return l.entry.Prev == rev })
}

// last returns the latest link of a key's chain, or nil.
func (x *witness) last(k chainOf) *link {
	if c := x.chains[k]; c != nil && len(c.links) > 0 {
		return &c.links[len(c.links)-1]
	}
	return nil
}

// replacedSince returns when an entry that ends the tenure of rev was first chosen in any cluster,
// or neverAt.
func (x *witness) replacedSince(key paxos.Key, rev paxos.Rev) int64 {
	at := int64(neverAt)
	for k, c := range x.chains {
		if k.key != key {
			continue
		}
		for r, t := range c.revs {
			if x.supersedes(key, r, rev) {
				at = min(at, t)
			}
		}
	}
	return at
}
