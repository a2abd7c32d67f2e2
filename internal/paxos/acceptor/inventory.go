package acceptor

import (
	"cmp"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

const (
	// inventoryBytes is the approximate maximum size of one inventory reply, in bytes.
	inventoryBytes = 32 << 10
	// inventoryScan is the approximate maximum number of records or changes scanned for one reply.
	inventoryScan = 1 << 14
)

// Inventory returns the keys and revs that follow the request's cursor: first a full listing, then changes. If
// the cursor belongs to another change log, or is too far behind, the reply has a new cursor that restarts the
// listing.
func (a *Acceptor) Inventory(q paxos.InventoryRequest) paxos.Inventory {
	if a.changes == nil {
		a.changes = &changeLog{}
	}
	r := a.changes
	r.recordRead()
	ans := paxos.Inventory{Round: q.Round, Prefix: q.Prefix, From: q.From, Next: q.From, WaitDeclined: q.MayWait, ForCaller: q.ForCaller}
	listing := q.From.Slot < paxos.Slots
	switch {
	case q.From.Slot < 0, q.From.Log != r.log, !listing && !r.reaches(q.From):
		ans.Next = paxos.Cursor{Log: r.log, Seq: r.next}
	case listing && q.From.Ordered:
		a.listOrdered(&ans)
	case listing:
		a.list(&ans)
	default:
		r.since(q, &ans)
	}
	return ans
}

// since adds the matching changes after the request's cursor to ans.
func (r *changeLog) since(q paxos.InventoryRequest, ans *paxos.Inventory) {
	next, bytes, scanned := &ans.Next.Seq, 0, 0
	for c := range r.from(*next) {
		if bytes >= inventoryBytes || scanned >= inventoryScan {
			break
		}
		*next++
		scanned++
		if strings.HasPrefix(string(c.Key), string(q.Prefix)) && (len(q.Only) == 0 || slices.Contains(q.Only, c.Key)) {
			ans.Held = append(ans.Held, c)
			bytes += 20 + len(c.Key)
		}
	}
	ans.End = *next == r.next
}

// list adds the keys after the cursor to ans, slot by slot.
func (a *Acceptor) list(ans *paxos.Inventory) {
	next := &ans.Next
	for bytes, scanned := 0, 0; next.Slot < paxos.Slots && bytes < inventoryBytes && scanned < inventoryScan; {
		ans.Floor = paxos.MaxBallot(ans.Floor, a.slot(next.Slot).collected)
		held, seen := a.after(next.Slot, ans.Prefix, next.After)
		scanned += seen
		for _, h := range held {
			if bytes >= inventoryBytes {
				return
			}
			ans.Held = append(ans.Held, h)
			bytes += 20 + len(h.Key)
			next.After = h.Key
		}
		next.Slot, next.After = next.Slot+1, ""
	}
}

// after returns the sorted keys and revs of a slot that have the prefix and sort after last. seen is the number
// of records in the slot.
func (a *Acceptor) after(slot int, prefix, last paxos.Key) (held []paxos.HeldRev, seen int) {
	g := a.records[slot%groups]
	for at := range g.refs(slot) {
		seen++
		if at&isOpen == 0 { // most records are packed; skip decoding their values
			if key := g.text(at - 1); string(key) > string(last) && hasPrefix(key, prefix) {
				held = append(held, paxos.HeldRev{Key: paxos.Key(key), Rev: g.rev(at - 1)})
			}
		} else if r := g.open.get(at); r.key > last && hasPrefix(r.key, prefix) {
			held = append(held, heldRev(r.key, r.held.Entry))
		}
	}
	slices.SortFunc(held, func(x, y paxos.HeldRev) int { return cmp.Compare(x.Key, y.Key) })
	return held, seen
}

func hasPrefix[T paxos.Key | []byte](key T, prefix paxos.Key) bool {
	return len(key) >= len(prefix) && string(key[:len(prefix)]) == string(prefix)
}

func heldRev(key paxos.Key, e *paxos.Entry) paxos.HeldRev {
	if e == nil {
		return paxos.HeldRev{Key: key}
	}
	return paxos.HeldRev{Key: key, Rev: e.Rev, Tombstone: e.Tombstone}
}
