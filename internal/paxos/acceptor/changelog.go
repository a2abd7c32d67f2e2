package acceptor

import (
	"encoding/binary"
	"iter"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

const (
	// maxChangeLogBytes is the approximate capacity of the change log: about 80,000 changes with
	// short keys. A reader that is further behind must list all keys again.
	maxChangeLogBytes = 4 << 20
	// maxSegmentBytes is the size at which a new log segment starts.
	maxSegmentBytes = 64 << 10
	// maxLogProposers is the number of distinct proposer IDs above which the log is reset. Each
	// incarnation of a node has its own ID.
	maxLogProposers = 4096
)

// changeLog records the latest changes to an acceptor's entries, in order. Recording starts with
// the first inventory request. If the log overflows without another request, it is discarded and
// recording stops.
type changeLog struct {
	log     uint64
	enabled bool
	// next is the sequence number of the next change. read is its value at the last request, and
	// lastChosen its value when an entry was last chosen.
	next, read, lastChosen uint64
	proposers              proposers
	// segments has the changes, oldest first, and bytes is their total size.
	segments []logSegment
	bytes    int
	// polls has the long polls that wait for changes.
	polls polls
}

// logSegment stores consecutive changes as bytes, which the garbage collector need not scan. first
// is the sequence number of the first change.
type logSegment struct {
	first uint64
	rows  []byte
}

// add appends a change: key now stores e, which is nil if its record was deleted.
func (r *changeLog) add(key paxos.Key, e *paxos.Entry) {
	switch {
	case r == nil || !r.enabled:
		return
	case r.read < r.first(), len(r.proposers.all) > maxLogProposers:
		*r = changeLog{log: paxos.Mix(r.log)}
		return
	}
	if n := len(r.segments); n == 0 || len(r.segments[n-1].rows) >= maxSegmentBytes {
		r.startSegment()
	}
	rows := &r.segments[len(r.segments)-1].rows
	before := len(*rows)
	for _, q := range r.polls.narrow[key] {
		q.since = min(q.since, r.next)
	}
	r.next++
	c, isTombstone := heldRev(key, e), byte(0)
	if c.Tombstone {
		isTombstone = 1
	}
	*rows = append(appendText(*rows, string(key)), isTombstone)
	*rows = binary.AppendUvarint(*rows, c.Rev.Counter)
	*rows = binary.AppendUvarint(*rows, r.proposers.number(c.Rev.Proposer))
	r.bytes += len(*rows) - before
}

// startSegment starts a new segment, and drops the oldest ones while the log exceeds its capacity.
func (r *changeLog) startSegment() {
	var rows []byte
	for r.bytes > maxChangeLogBytes {
		oldest := r.segments[0].rows
		r.segments, r.bytes = slices.Delete(r.segments, 0, 1), r.bytes-len(oldest)
		if cap(oldest) <= 2*maxSegmentBytes {
			rows = oldest[:0]
		}
	}
	r.segments = append(r.segments, logSegment{r.next, rows})
}

// first returns the sequence number of the oldest change in the log.
func (r *changeLog) first() uint64 {
	if len(r.segments) == 0 {
		return r.next
	}
	return r.segments[0].first
}

// from yields the changes from sequence number seq on.
func (r *changeLog) from(seq uint64) iter.Seq[paxos.HeldRev] {
	return func(yield func(paxos.HeldRev) bool) {
		if seq == r.next {
			return
		}
		for i, s := range r.segments {
			if i+1 < len(r.segments) && r.segments[i+1].first <= seq {
				continue
			}
			for n, b := s.first, s.rows; len(b) > 0; n++ {
				var key []byte
				var c paxos.HeldRev
				var by uint64
				key, b = cutText(b)
				c.Tombstone, b = b[0] == 1, b[1:]
				c.Rev.Counter, b = cutNumber(b)
				by, b = cutNumber(b)
				if n < seq {
					continue
				}
				c.Key, c.Rev.Proposer = paxos.Key(key), r.proposers.all[by]
				if !yield(c) {
					return
				}
			}
		}
	}
}

// recordRead records an inventory request, and enables the log if necessary.
func (r *changeLog) recordRead() {
	if !r.enabled {
		r.enabled, r.proposers = true, newProposers()
	}
	r.read = r.next
}

// restarted returns the empty log, with a new ID, that replaces r after a wipe.
func (r *changeLog) restarted() *changeLog {
	if r == nil {
		return nil
	}
	next := &changeLog{log: paxos.Mix(r.log)}
	if r.enabled {
		next.recordRead()
	}
	return next
}

// reaches reports whether the log has all changes after a cursor.
func (r *changeLog) reaches(c paxos.Cursor) bool {
	return c.Log == r.log && r.first() <= c.Seq && c.Seq <= r.next
}

// InitChangeLog creates the acceptor's change log. The seed must be random, so that cursors from an
// earlier incarnation do not match.
func (a *Acceptor) InitChangeLog(seed uint64) { a.changes = &changeLog{log: paxos.Mix(seed)} }

// Spares receive no Chosen messages. A spare that watches keys long-polls the members instead: a
// member keeps its inventory request until there is a matching change. So a watch has low latency,
// and costs almost nothing while no key changes.
//
// The spare repeats its request after a second. The reply then also includes changes that the
// member does not know to be chosen, because the Chosen message may have been lost. Reporting them
// sooner would trigger reads that disturb the put.

// maxPollsPerNode is the maximum number of long polls kept for one node, which has one per bucket.
// maxPollBytes is the maximum size of one.
const maxPollsPerNode, maxPollBytes = 64, 4 << 10

// poll is a long poll: an inventory request that waits for a change.
type poll struct {
	from paxos.NodeID
	paxos.InventoryRequest
	// paths is nil unless the request was a paxos.PrefixRequest.
	paths paxos.Paths
	// since is the sequence number of the first change that may match the poll, or noChange.
	since uint64
}

// noChange is the value of poll.since while none of the poll's keys has changed.
const noChange = 1<<64 - 1

// polls indexes a member's long polls by requesting node (of), and by key (narrow) or, for polls of
// a whole bucket, by prefix (wide).
type polls struct {
	of     map[string][]*poll
	narrow map[paxos.Key][]*poll
	wide   map[paxos.Key][]*poll
}

func (p *polls) add(q *poll) {
	if p.of == nil {
		*p = polls{make(map[string][]*poll), make(map[paxos.Key][]*poll), make(map[paxos.Key][]*poll)}
	}
	p.of[q.from.Name] = append(p.of[q.from.Name], q)
	by, keys := p.index(q)
	for _, key := range keys {
		by[key] = append(by[key], q)
	}
}

func (p *polls) remove(q *poll) {
	removeFrom(p.of, q.from.Name, q)
	by, keys := p.index(q)
	for _, key := range keys {
		removeFrom(by, key, q)
	}
}

func (p *polls) index(q *poll) (by map[paxos.Key][]*poll, keys []paxos.Key) {
	if len(q.Only) > 0 {
		return p.narrow, q.Only
	}
	return p.wide, []paxos.Key{q.Prefix}
}

func removeFrom[K comparable](by map[K][]*poll, key K, q *poll) {
	by[key] = slices.DeleteFunc(by[key], func(o *poll) bool { return o == q })
	if len(by[key]) == 0 {
		delete(by, key)
	}
}

// take removes and returns a node's poll of the bucket with the given prefix, or returns nil.
func (p *polls) take(node string, prefix paxos.Key) *poll {
	for _, q := range p.of[node] {
		if q.Prefix == prefix {
			p.remove(q)
			return q
		}
	}
	return nil
}

// removeNode removes all polls of a node.
func (p *polls) removeNode(node string) {
	for _, q := range slices.Clone(p.of[node]) {
		p.remove(q)
	}
}

// about returns the polls that match a key.
func (p *polls) about(key paxos.Key) []*poll {
	qs := slices.Clone(p.narrow[key])
	for prefix, all := range p.wide { // there are few prefixes, and none is a prefix of another
		if hasPrefix(key, prefix) {
			qs = append(qs, all...)
		}
	}
	return qs
}

// pollChanges returns the reply to a poll, with the matching changes. If there are none, it
// advances the poll so that the same changes are not scanned again.
func (a *Acceptor) pollChanges(q *poll) paxos.Inventory {
	ask := q.InventoryRequest
	ask.From.Seq = q.since
	if q.since == noChange {
		ask.From.Seq = a.changes.next
	}
	ans := a.inventory(ask, q.paths)
	ans.From = q.From
	switch {
	case len(ans.Held) > 0:
	case len(q.Only) > 0:
		q.since = noChange // until one of its keys changes
	default:
		q.since = ans.Next.Seq
	}
	return ans
}

// Ask handles an inventory request. If there is nothing new, and the requester is connected and
// allows waiting, the request is kept as a long poll until Notify finds a change.
func (a *Acceptor) Ask(cfg *paxos.Config, from paxos.NodeID, connected bool, ask paxos.InventoryRequest, out *paxos.Output) {
	a.AskPrefixes(cfg, from, connected, paxos.PrefixRequest{Request: ask}, out)
}

// AskPrefixes is Ask for the keys that the request's paths select, or for all keys if it has none.
func (a *Acceptor) AskPrefixes(cfg *paxos.Config, from paxos.NodeID, connected bool, m paxos.PrefixRequest, out *paxos.Output) {
	ask, paths := m.Request, paxos.NewPaths(m.Paths...)
	if ask.ForCaller { // a listing must not replace the long poll of its node
		a.send(cfg, from, a.inventory(ask, paths), out)
		return
	}
	polls := &a.changes.polls
	before, q := polls.take(from.Name, ask.Prefix), &poll{from, ask, paths, ask.From.Seq}
	again := before != nil && before.From == ask.From && slices.Equal(before.Only, ask.Only) && slices.Equal(before.paths, paths)
	if again {
		q.since = before.since
	}
	waits := ask.MayWait && connected && paxos.Weight(m) <= maxPollBytes && len(polls.of[from.Name]) < maxPollsPerNode
	if waits {
		q.MayWait = false // so that the reply does not have WaitDeclined
	}
	ans := a.pollChanges(q)
	if changed := ans.Next != ask.From && (again || len(ans.Held) > 0 && ask.From.Seq < a.changes.lastChosen); waits && ans.End && !changed {
		polls.add(q)
		return
	}
	a.send(cfg, from, ans, out)
}

// RecordChosen records that an entry was chosen for key, and reports whether a long poll matches
// the key.
func (a *Acceptor) RecordChosen(key paxos.Key) (asked bool) {
	a.changes.lastChosen = a.changes.next
	return len(a.changes.polls.of) > 0 && len(a.changes.polls.about(key)) > 0
}

// Notify replies to the long polls that match key and have changes to report.
func (a *Acceptor) Notify(cfg *paxos.Config, key paxos.Key, out *paxos.Output) {
	for _, q := range a.changes.polls.about(key) {
		if ans := a.pollChanges(q); len(ans.Held) > 0 || !ans.End {
			a.changes.polls.remove(q)
			a.send(cfg, q.from, ans, out)
		}
	}
}

// DropPolls discards all long polls at the start of an epoch. Their senders repeat them in the new
// epoch.
func (a *Acceptor) DropPolls() { a.changes.polls = polls{} }
