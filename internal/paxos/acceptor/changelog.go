package acceptor

import (
	"encoding/binary"
	"iter"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

const (
	// maxChangeLogBytes is about how many bytes of changes a member remembers: some 80,000 with short
	// keys. A reader that is further behind has to list all keys again.
	maxChangeLogBytes = 4 << 20
	// maxSegmentBytes is how long a sheet is when the next one begins.
	maxSegmentBytes = 64 << 10
	// maxLogProposers is how many proposers the changes may have. Each start of a node is one.
	maxLogProposers = 4096
)

// changeLog holds the last changes of what an acceptor holds, in order. It begins with the first
// request. If so much changes without another request that some of it would be forgotten,
// all is.
type changeLog struct {
	log     uint64
	enabled bool
	// next is the number of the next change, read is what it was at the last request, and told is what
	// it was when something was chosen last.
	next, read, lastChosen uint64
	proposers              proposers
	// segments have the changes, the oldest first, and bytes is how long they are together.
	segments []logSegment
	bytes    int
	// polls are the questions that wait for changes.
	polls polls
}

// logSegment has changes as bytes, which costs the garbage collector nothing. first is the number of
// the first.
type logSegment struct {
	first uint64
	rows  []byte
}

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

// startSegment begins a sheet, and forgets the oldest if there is too much.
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

// first is the number of the oldest change that is remembered.
func (r *changeLog) first() uint64 {
	if len(r.segments) == 0 {
		return r.next
	}
	return r.segments[0].first
}

// from yields the changes from a number on.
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

// recordRead records a request.
func (r *changeLog) recordRead() {
	if !r.enabled {
		r.enabled, r.proposers = true, newProposers()
	}
	r.read = r.next
}

// restarted is the new sequence of changes after everything was deleted.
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

// reaches says whether all changes after a cursor are remembered.
func (r *changeLog) reaches(c paxos.Cursor) bool {
	return c.Log == r.log && r.first() <= c.Seq && c.Seq <= r.next
}

// InitChangeLog makes the acceptor remember its last changes. The seed must be random.
func (a *Acceptor) InitChangeLog(seed uint64) { a.changes = &changeLog{log: paxos.Mix(seed)} }

// Nobody tells a node without a seat what was chosen. If it watches keys it asks the members for
// changes, and a member keeps such a question until there is news for it. So a watch is quick, and
// costs next to nothing while nothing changes.
//
// Whoever asks repeats the question after a second. The answer then also has changes that the member
// does not know to be chosen, because the message about that may be lost. To read them sooner would
// disturb a put.

// MayWait is set in the Round of an InventoryRequest that may be kept. A member takes it out of the
// answer. If it cannot keep the question, it answers at once and leaves it in, as members of releases
// do that do not know it.
const MayWait = 1 << 62

// maxPollsPerNode is how many questions of a node are kept, one for each bucket, and pollWeight is how
// much one may weigh.
const maxPollsPerNode, maxPollBytes = 64, 4 << 10

// poll is a question that is kept.
type poll struct {
	from paxos.NodeID
	paxos.InventoryRequest
	// since is the number of the first change that may concern it, or quiet.
	since uint64
}

const noChange = 1<<64 - 1

// polls are the questions that a member keeps: by node, and by the keys that they are about or, if
// that is all keys of a bucket, by the prefix.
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

// take removes the question of a node about a bucket, and returns it, or nil.
func (p *polls) take(node string, prefix paxos.Key) *poll {
	for _, q := range p.of[node] {
		if q.Prefix == prefix {
			p.remove(q)
			return q
		}
	}
	return nil
}

// removeNode removes the questions of a node.
func (p *polls) removeNode(node string) {
	for _, q := range slices.Clone(p.of[node]) {
		p.remove(q)
	}
}

// about lists the questions that a key concerns.
func (p *polls) about(key paxos.Key) []*poll {
	qs := slices.Clone(p.narrow[key])
	for prefix, all := range p.wide { // a few, and none begins another
		if hasPrefix(key, prefix) {
			qs = append(qs, all...)
		}
	}
	return qs
}

// pollChanges looks for changes that concern a question.
func (a *Acceptor) pollChanges(q *poll) paxos.Inventory {
	ask := q.InventoryRequest
	if ask.From.Seq = q.since; q.since == noChange {
		ask.From.Seq = a.changes.next
	}
	ans := a.Inventory(ask)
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

// Ask answers the question of a node what this member holds. If there is no news for that node, and it is connected
// and agrees to wait (see MayWait), the question is kept until there is some: see Notify.
func (a *Acceptor) Ask(cfg *paxos.Config, from paxos.NodeID, connected bool, ask paxos.InventoryRequest, out *paxos.Output) {
	polls := &a.changes.polls
	before, q := polls.take(from.Name, ask.Prefix), &poll{from, ask, ask.From.Seq}
	again := before != nil && before.From == ask.From && slices.Equal(before.Only, ask.Only)
	if again {
		q.since = before.since
	}
	waits := ask.Round&MayWait != 0 && connected && paxos.Weight(ask) <= maxPollBytes && len(polls.of[from.Name]) < maxPollsPerNode
	if waits {
		q.Round &^= MayWait
	}
	ans := a.pollChanges(q)
	if changed := ans.Next != ask.From && (again || len(ans.Held) > 0 && ask.From.Seq < a.changes.lastChosen); waits && ans.End && !changed {
		polls.add(q)
		return
	}
	a.send(cfg, from, ans, out)
}

// RecordChosen records that something was chosen for a key, and returns whether kept questions wait for that.
func (a *Acceptor) RecordChosen(key paxos.Key) (asked bool) {
	a.changes.lastChosen = a.changes.next
	return len(a.changes.polls.of) > 0 && len(a.changes.polls.about(key)) > 0
}

// Notify answers the kept questions that concern a key, if there is news for them.
func (a *Acceptor) Notify(cfg *paxos.Config, key paxos.Key, out *paxos.Output) {
	for _, q := range a.changes.polls.about(key) {
		if ans := a.pollChanges(q); len(ans.Held) > 0 || !ans.End {
			a.changes.polls.remove(q)
			a.send(cfg, q.from, ans, out)
		}
	}
}

// DropPolls forgets all questions that are kept: whoever asked will ask again, in the epoch that begins.
func (a *Acceptor) DropPolls() { a.changes.polls = polls{} }
