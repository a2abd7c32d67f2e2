package sim

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// TxnStats counts the outcomes of transactions, and what has happened to their intents. Records do
// not count as intents.
type TxnStats struct {
	// Commits counts the transactions that wrote, Reads those that only read several keys, and
	// Unknown the indeterminate ones.
	Commits, Reads, Unknown int
	// Overtaken counts the interactive transactions that finished in a later attempt, after a plain
	// write had changed a key that they read.
	Overtaken int
	// Queued counts the waits of an attempt for another one of its node.
	Queued int
	// Intents counts the chosen intents. Provisional were chosen with provisional votes.
	Intents, Provisional int
	// Upgraded were read locks that another intent replaced.
	Upgraded int
	// Merged were sent in a merge, and Loaded were read from a disk.
	Merged, Loaded int
	// Resized were in place at a change of the size, and Orphaned when their owner crashed.
	Resized, Orphaned int
	// Erased were erased by a tie or a release, and ResolvedElsewhere were resolved by another node
	// than their owner.
	Erased, ResolvedElsewhere int
	// Watched were resolved by an entry that a watcher received. Listed were in place at a listing.
	Watched, Listed int
}

// count counts a call that has returned.
func (c *txnCall) count() {
	w := c.on.w
	switch {
	case c.plans == 0:
	case c.IsUnknown:
		w.stats.Txns.Unknown++
	case len(c.Writes) > 0:
		w.stats.Txns.Commits++
	case len(c.Conditions) > 1:
		w.stats.Txns.Reads++
	}
	if c.err == nil && c.plans > 1 && slices.ContainsFunc(w.txns.calls[c.number:], c.readsPlainWriteOf) {
		w.stats.Txns.Overtaken++
	}
}

// readsPlainWriteOf reports whether other is a finished put or swap whose value c has read.
func (c *txnCall) readsPlainWriteOf(other *txnCall) bool {
	if other.End == 0 || other.plans > 0 || len(other.Writes) == 0 {
		return false
	}
	read := c.received[other.Writes[0].Key]
	return read != nil && read.Value == other.Writes[0].Value
}

// countIntent increments a counter if e, which may be nil, is an intent.
func (w *world) countIntent(counter *int, key paxos.Key, e *paxos.Entry) {
	if e.IsIntent() && slices.Contains(w.keys, key) {
		*counter++
	}
}

// countChosenIntent counts a newly chosen entry that is an intent, or replaces one.
func (w *world) countChosenIntent(key paxos.Key, e *paxos.Entry) {
	w.countIntent(&w.stats.Txns.Intents, key, e)
	switch prev := w.witness.entries[keyBallot{key, e.Prev}]; {
	case e.Lineage == nil:
		w.countIntent(&w.stats.Txns.Erased, key, prev)
	case e.IsIntent():
		w.countIntent(&w.stats.Txns.Upgraded, key, prev)
	case e.Rev.Proposer != e.Prev.Proposer:
		w.countIntent(&w.stats.Txns.ResolvedElsewhere, key, prev)
	}
}

func (w *world) countMergedIntents(m paxos.MergeState) {
	for _, s := range m.States {
		for _, r := range s.Records {
			w.countIntent(&w.stats.Txns.Merged, r.Key, r.Held.Entry)
		}
	}
}

func (l *incarnation) countOrphanedIntents() {
	for _, e := range l.w.currentIntents(l.cluster, l.w.keys) {
		if e.Rev.Proposer == l.proposerID {
			l.w.stats.Txns.Orphaned++
		}
	}
}

// currentIntents returns the intents among the last chosen entries of some keys.
func (w *world) currentIntents(cluster paxos.ClusterID, keys []paxos.Key) (intents []*paxos.Entry) {
	for _, key := range keys {
		if last := w.witness.last(chainOf{cluster, key}); last != nil && last.entry.IsIntent() {
			intents = append(intents, last.entry)
		}
	}
	return intents
}
