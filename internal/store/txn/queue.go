package txn

import (
	"cmp"
	"slices"
	"sync"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// The attempts of one node queue for the keys that they write, so that they do not abort each
// other. The intents still decide every conflict, so safety does not depend on the queues.
//
// A waiter takes all its keys at once, and so blocks no key while it waits for another. After
// maxMoves it takes them one at a time instead, in key order, so there is neither starvation nor a
// deadlock.

// maxMoves is how often a waiter may find another of its keys taken before it keeps the free ones.
const maxMoves = 4

// queues has the queues of a node. The zero value is ready for use.
type queues struct {
	// mu also protects the places.
	mu sync.Mutex
	// byKey has the keys that are taken.
	byKey map[paxos.Key]*keyQueue
}

// A keyQueue has the place that has taken a key, and those that wait for it, by sequence number.
type keyQueue struct {
	holder  *place
	waiting []*place
}

// A place is the request of an attempt for some keys.
type place struct {
	// sequence is lower for a transaction that has arrived earlier.
	sequence uint64
	// keys is sorted. The place has the first taken of them.
	keys  []paxos.Key
	taken int
	// waitsIn is the queue of the key that it waits for, or nil. moves counts the earlier ones.
	waitsIn *keyQueue
	moves   int
	// ready is closed when it has taken all keys, and left when it has returned them. Each is nil
	// until a goroutine has to wait for it.
	ready, left chan struct{}
}

// join requests the keys of p. It returns nil if p has taken them, and otherwise p.ready. The
// caller must call leave in both cases.
func (qs *queues) join(p *place) <-chan struct{} {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	if qs.byKey == nil {
		qs.byKey = make(map[paxos.Key]*keyQueue)
	}
	if !qs.advance(p) {
		p.ready = make(chan struct{})
	}
	return p.ready
}

// advance takes the keys of p, or else adds p to the queue of the first one that is taken.
func (qs *queues) advance(p *place) (hasAll bool) {
	free := p.taken
	for free < len(p.keys) && qs.holderOf(p.keys[free]) == nil {
		free++
	}
	hasAll = free == len(p.keys)
	if hasAll || p.moves >= maxMoves {
		for ; p.taken < free; p.taken++ {
			qs.take(p.keys[p.taken], p)
		}
	}
	if !hasAll {
		q := qs.byKey[p.keys[free]]
		q.waiting, p.waitsIn = slices.Insert(q.waiting, q.position(p), p), q
	}
	return hasAll
}

func (qs *queues) holderOf(key paxos.Key) *place {
	if q := qs.byKey[key]; q != nil {
		return q.holder
	}
	return nil
}

func (qs *queues) take(key paxos.Key, p *place) {
	if q := qs.byKey[key]; q != nil {
		q.holder = p
	} else {
		qs.byKey[key] = &keyQueue{holder: p}
	}
}

// position returns the index that p has, or would have, among the waiters.
func (q *keyQueue) position(p *place) int {
	bySequence := func(x, y *place) int { return cmp.Compare(x.sequence, y.sequence) }
	i, _ := slices.BinarySearchFunc(q.waiting, p, bySequence)
	return i
}

// leave ends the request p, which may be nil or have ended, and passes its keys on.
func (qs *queues) leave(p *place) {
	if p == nil {
		return
	}
	qs.mu.Lock()
	defer qs.mu.Unlock()
	if q := p.waitsIn; q != nil {
		i := q.position(p)
		q.waiting = slices.Delete(q.waiting, i, i+1)
	}
	if p.left != nil {
		close(p.left)
	}
	freed := p.keys[:p.taken]
	p.taken, p.waitsIn, p.left = 0, nil, nil
	for _, key := range freed {
		qs.byKey[key].holder = nil
	}
	qs.passOn(freed)
}

// passOn offers free keys to their waiters. The oldest of all goes first, because the waiters of
// one key could otherwise take another one every time.
func (qs *queues) passOn(freed []paxos.Key) {
	for q := qs.withOldestWaiter(freed); q != nil; q = qs.withOldestWaiter(freed) {
		next := q.waiting[0]
		q.waiting, next.waitsIn = q.waiting[1:], nil
		next.moves++
		if qs.advance(next) {
			close(next.ready)
		}
	}
	for _, key := range freed {
		if qs.holderOf(key) == nil {
			delete(qs.byKey, key)
		}
	}
}

// withOldestWaiter returns the queue with the lowest sequence number among the keys that are free,
// or nil.
func (qs *queues) withOldestWaiter(keys []paxos.Key) (oldest *keyQueue) {
	for _, key := range keys {
		q := qs.byKey[key]
		if q.holder != nil || len(q.waiting) == 0 {
			continue
		}
		if oldest == nil || q.waiting[0].sequence < oldest.waiting[0].sequence {
			oldest = q
		}
	}
	return oldest
}

// has reports whether p has taken exactly these keys.
func (qs *queues) has(p *place, keys []paxos.Key) bool {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	return slices.Equal(p.keys[:p.taken], keys)
}

// writers returns a channel for each unread key that a running attempt writes. It is closed when
// that attempt has ended.
func (qs *queues) writers(keys []*keyState) (ends []<-chan struct{}) {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	for _, k := range keys {
		p := qs.holderOf(k.key)
		if k.isRead || p == nil || p.waitsIn != nil {
			continue
		}
		if p.left == nil {
			p.left = make(chan struct{})
		}
		ends = append(ends, p.left)
	}
	return ends
}
