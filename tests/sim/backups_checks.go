package sim

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// checkTransactions checks that a complete backup has all writes of each transaction or none, and
// all writes of one that had ended before it began. A later state of a key includes a write.
func (b *backup) checkTransactions() {
	w := b.all.w
	for _, c := range w.txns.calls {
		var included, excluded []paxos.Key
		for _, write := range c.Writes {
			key := w.keys[write.Key]
			switch rev := b.revOfWrite(c, key, write.Value); {
			case rev.IsZero():
			case !b.mayPrecede(key, rev):
				included = append(included, key)
			case !b.mayFollow(key, rev):
				excluded = append(excluded, key)
			}
		}
		switch {
		case len(included) > 0 && len(excluded) > 0:
			w.fail("a backup has a part of a transaction", "backup %d has %v but not %v of %s", b.number, included, excluded, c)
		case len(excluded) > 0 && !c.IsUnknown && c.End < firstPosition(b.began):
			w.fail("a backup lacks an earlier write", "backup %d lacks %v of %s", b.number, excluded, c)
		case c.End < firstPosition(b.began) || c.Begin > firstPosition(b.ended):
		case len(included) > 1:
			b.all.stats.Included++
		case len(excluded) > 1:
			b.all.stats.Excluded++
		}
	}
}

// revOfWrite returns the rev of the first chosen entry with a value that a call has written, or
// zero. For a delete it returns that of the tombstone, if the call has read the deleted entry.
func (b *backup) revOfWrite(c *txnCall, key paxos.Key, value paxos.Value) paxos.Rev {
	read := c.received[slices.Index(c.keys, key)]
	for _, l := range b.linksOf(key) {
		isDeleted := value == "" && !c.IsUnknown && c.plans > 0 && read != nil && l.entry.Tombstone && read.Rev.Less(l.entry.Rev)
		if isDeleted || value != "" && l.entry.Live() && l.entry.Value == value {
			return l.entry.Rev
		}
	}
	return paxos.Rev{}
}

// mayPrecede reports whether the saved state of a key may be one before the entry with a rev.
func (b *backup) mayPrecede(key paxos.Key, rev paxos.Rev) bool {
	if e := b.saved[key]; e != nil {
		return e.Rev.Less(rev)
	}
	return slices.ContainsFunc(b.absences(key), func(since paxos.Rev) bool { return since.Less(rev) })
}

// mayFollow reports whether the saved state of a key may be the entry with a rev, or a later one.
func (b *backup) mayFollow(key paxos.Key, rev paxos.Rev) bool {
	if e := b.saved[key]; e != nil {
		return !e.Rev.Less(rev)
	}
	return slices.ContainsFunc(b.absences(key), func(since paxos.Rev) bool { return !since.Less(rev) })
}

// absences returns the revs of the tombstones that a key had during the backup, and zero if it had
// no value yet.
func (b *backup) absences(key paxos.Key) []paxos.Rev {
	revs := []paxos.Rev{{}}
	for _, l := range b.linksOf(key) {
		switch {
		case l.at > b.ended || l.entry.IsIntent():
		case l.entry.Tombstone:
			revs = append(revs, l.entry.Rev)
		case l.at < b.began:
			revs = nil
		}
	}
	return revs
}

func (b *backup) linksOf(key paxos.Key) []link {
	if chosen := b.all.w.witness.chains[chainOf{b.cfg.Cluster, key}]; chosen != nil {
		return chosen.links
	}
	return nil
}
