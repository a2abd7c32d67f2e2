package txn

import (
	"context"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A record is one entry of an internal key, and decides the transaction whose intents name it. The
// transaction is pending while that entry is current. The owner commits by swapping it, and any
// node aborts by deleting it, so at most one of the two succeeds.
//
// The entry of a commit lists the locked keys, and stays until their intents are resolved. It then
// serves as the record of the owner's next transaction, which saves a put, a delete and a round
// trip.
type record struct {
	key paxos.Key
	rev paxos.Rev
}

func (r record) isZero() bool { return r.key == "" }

// isCommittedBy reports whether cur, the live entry of the record's key or nil, shows that its
// transaction has committed. It is also false once all intents of the transaction are resolved,
// when the outcome no longer matters.
func (r record) isCommittedBy(cur *paxos.Entry) bool { return cur != nil && cur.Prev == r.rev }

// isPendingIn reports whether cur is the record itself.
func (r record) isPendingIn(cur *paxos.Entry) bool { return cur != nil && cur.Rev == r.rev }

// commit returns the swap that commits a transaction with these locked keys.
func (r record) commit(locked []paxos.Key) paxos.Request {
	return paxos.Request{Kind: paxos.Swap, Key: r.key, Rev: r.rev, Value: encodeRecord(locked), Class: paxos.ClassRelease}
}

// decide aborts the record's transaction unless it has committed, and reports which.
func (r record) decide(ctx context.Context, keys Keys) (committed bool, err error) {
	if r.isZero() {
		return false, nil // the abort competes with the commit for the intent itself
	}
	cur, err := liveEntry(runUntilKnown(ctx, keys, paxos.Request{Kind: paxos.Delete, Key: r.key, Rev: r.rev}))
	return r.isCommittedBy(cur), err
}

// newRecord returns an idle record of this node, or puts one.
func (n *Node) newRecord(ctx context.Context, b Bucket) (record, error) {
	if r, ok := n.records.take(); ok {
		return r, nil
	}
	for {
		key := b.NewRecordKey()
		result, err := b.Run(ctx, paxos.Request{Kind: paxos.Put, Key: key, Value: encodeRecord(nil), Ties: []paxos.Tie{paxos.Mutable}})
		if err != nil {
			return record{}, err
		}
		if result.Mine {
			return record{key, result.Entry.Rev}, nil
		}
	}
}

// maxRecordIdle is how long a record can be used again after its last change. The members delete it
// after recordLifetime.
const maxRecordIdle = 2 * time.Second

// recordPool has the records that no intent names.
type recordPool struct {
	mu sync.Mutex
	// idle is sorted by age, oldest first.
	idle []idleRecord
}

type idleRecord struct {
	record
	since time.Time
}

func (p *recordPool) add(r record) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, idleRecord{r, time.Now()})
}

// take removes and returns the newest record.
func (p *recordPool) take() (_ record, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(p.idle) > 0 && time.Since(p.idle[0].since) > maxRecordIdle {
		p.idle = p.idle[1:]
	}
	if len(p.idle) == 0 {
		return record{}, false
	}
	newest := p.idle[len(p.idle)-1]
	p.idle = p.idle[:len(p.idle)-1]
	return newest.record, true
}
