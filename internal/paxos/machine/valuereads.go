package machine

import (
	"math"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/acceptor"
)

// This file schedules the reads of values. Inputs that lack the same values share a read. Small and
// large reads have separate queues, and a read that takes Timing.Stall stops counting against the
// limit of its queue. So a slow read delays only its own inputs. A read of a damaged value stays in
// flight while it is fetched, so the reads that serve the fetches of other nodes have a third
// queue.

const (
	// maxSmallReadBytes is the size of the largest read that counts as small.
	maxSmallReadBytes = 128 << 10
	// maxSmallReads and maxLargeReads limit the reads in flight that are not late.
	maxSmallReads = 32
	maxLargeReads = 3
	// maxPeerReads is that limit for the reads of any size that serve fetches.
	maxPeerReads = 8
	// lateReadFactor is the multiple of those limits that includes the late reads. Each blocks a
	// thread.
	lateReadFactor = 4
)

// valueRead is a queued or running read, with the inputs that wait for it.
type valueRead struct {
	id      uint64
	missing []acceptor.Missing
	bytes   int
	inputs  []*parked
	// isForPeer is set if the inputs are paxos.ValueRequest messages.
	isForPeer bool
	// loan has the values that have arrived, and awaited counts the fetches that have not ended.
	loan    acceptor.Loan
	awaited int
	// lateAt is the monotonic time at which a running read becomes late.
	lateAt int64
	isLate bool
}

// readKey recognizes a repeated read. If two reads differ after their first value, the inputs of
// the second one are parked again.
type readKey struct {
	first     paxos.ValueRef
	values    int
	isForPeer bool
}

func (r *valueRead) key() readKey { return readKey{r.missing[0].Ref(), len(r.missing), r.isForPeer} }

type readQueue struct {
	waiting containers.Queue[*valueRead]
	// running counts the reads in flight, and late the late ones among them.
	running, late int
}

func (q *readQueue) canStart(limit int) bool {
	return !q.waiting.Empty() && q.running-q.late < limit && q.running < lateReadFactor*limit
}

type valueReads struct {
	byKey                  containers.Map[readKey, *valueRead]
	small, large, forPeers readQueue
	// running is in the order of the starts.
	running []*valueRead
	lastID  uint64
}

func (s *valueReads) queueOf(r *valueRead) (q *readQueue, limit int) {
	switch {
	case r.isForPeer:
		return &s.forPeers, maxPeerReads
	case r.bytes > maxSmallReadBytes:
		return &s.large, maxLargeReads
	}
	return &s.small, maxSmallReads
}

// readOf returns the read of some values. A new one is not queued before it gets an input.
func (s *valueReads) readOf(missing []acceptor.Missing, isForPeer bool) *valueRead {
	if r := s.byKey.Items[readKey{missing[0].Ref(), len(missing), isForPeer}]; r != nil {
		return r
	}
	r := &valueRead{missing: missing, isForPeer: isForPeer}
	for i := range missing {
		r.bytes += missing[i].Stub.ValueBytes()
	}
	return r
}

// isHung reports whether r is late, or cannot start before a late read ends.
func (s *valueReads) isHung(r *valueRead) bool {
	q, limit := s.queueOf(r)
	return r.isLate || q.late == lateReadFactor*limit
}

// join makes an input wait for a result of readOf.
func (s *valueReads) join(r *valueRead, p *parked) {
	r.inputs = append(r.inputs, p)
	if r.id == 0 {
		s.lastID++
		r.id = s.lastID
		s.byKey.Set(r.key(), r)
		q, _ := s.queueOf(r)
		q.waiting.Push(r)
	}
}

// start starts queued reads, as far as the limits allow.
func (s *valueReads) start(lateAt int64, out *paxos.Output) {
	for s.small.canStart(maxSmallReads) {
		s.startNext(&s.small, lateAt, out)
	}
	for s.large.canStart(maxLargeReads) {
		s.startNext(&s.large, lateAt, out)
	}
	for s.forPeers.canStart(maxPeerReads) {
		s.startNext(&s.forPeers, lateAt, out)
	}
}

func (s *valueReads) startNext(q *readQueue, lateAt int64, out *paxos.Output) {
	r := q.waiting.Pop()
	refs := make([]paxos.ValueRef, len(r.missing))
	for i := range r.missing {
		refs[i] = r.missing[i].Ref()
	}
	q.running++
	r.lateAt, s.running = lateAt, append(s.running, r)
	out.ValueReads = append(out.ValueReads, paxos.ValueRead{ID: r.id, Refs: refs})
}

// byID returns a running read.
func (s *valueReads) byID(id uint64) *valueRead {
	return s.running[slices.IndexFunc(s.running, func(r *valueRead) bool { return r.id == id })]
}

// finish removes a running read.
func (s *valueReads) finish(r *valueRead) {
	i := slices.Index(s.running, r)
	s.running = slices.Delete(s.running, i, i+1)
	s.byKey.Delete(r.key())
	q, _ := s.queueOf(r)
	q.running--
	if r.isLate {
		q.late--
	}
}

// late returns the number of late reads, which are the first ones in running.
func (s *valueReads) late() int { return s.small.late + s.large.late + s.forPeers.late }

// due returns the monotonic time at which the next read becomes late.
func (s *valueReads) due() int64 {
	if s.late() == len(s.running) {
		return math.MaxInt64
	}
	return s.running[s.late()].lateAt
}

func (s *valueReads) markLate(now int64) {
	for s.due() <= now {
		r := s.running[s.late()]
		q, _ := s.queueOf(r)
		r.isLate = true
		q.late++
	}
}
