package acceptor

import (
	"cmp"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

const (
	// inventoryBytes is the approximate maximum size of one inventory reply, in bytes.
	inventoryBytes = 32 << 10
	// inventoryScan is the approximate maximum number of records or changes scanned for one reply.
	inventoryScan = 1 << 14
)

// Inventory returns the keys and revs that follow the request's cursor: first a full listing, then
// changes. If the cursor belongs to another change log, or is too far behind, the reply has a new
// cursor that restarts the listing.
func (a *Acceptor) Inventory(q paxos.InventoryRequest) paxos.Inventory { return a.inventory(q, nil) }

// inventory is Inventory for the keys that paths selects, or for all keys if it is nil.
func (a *Acceptor) inventory(q paxos.InventoryRequest, paths paxos.Paths) paxos.Inventory {
	if a.changes == nil {
		a.changes = &changeLog{}
	}
	r, some := a.changes, selection{q.Prefix, paths}
	ans := paxos.Inventory{Round: q.Round, Prefix: q.Prefix, From: q.From, Next: q.From, WaitDeclined: q.MayWait, ForCaller: q.ForCaller}
	listing := q.From.Slot < paxos.Slots
	usesLog := !listing || !q.ForCaller || paths == nil // a listing by prefix saves the round trip for the log's ID
	if usesLog {
		r.recordRead()
	}
	switch {
	case q.From.Slot < 0, usesLog && q.From.Log != r.log, !listing && !r.reaches(q.From):
		ans.Next = paxos.Cursor{Log: r.log, Seq: r.next}
	case listing && q.From.Ordered:
		a.listOrdered(&ans, some)
	case listing:
		a.list(&ans, some)
	default:
		r.since(q, some, &ans)
	}
	return ans
}

// since adds the matching changes after the request's cursor to ans.
func (r *changeLog) since(q paxos.InventoryRequest, some selection, ans *paxos.Inventory) {
	next, bytes, scanned := &ans.Next.Seq, 0, 0
	for c := range r.from(*next) {
		if bytes >= inventoryBytes || scanned >= inventoryScan {
			break
		}
		*next++
		scanned++
		if selects(some, c.Key) && (len(q.Only) == 0 || slices.Contains(q.Only, c.Key)) {
			ans.Held = append(ans.Held, c)
			bytes += 20 + len(c.Key)
		}
	}
	ans.End = *next == r.next
}

// list adds the keys after the cursor to ans, slot by slot.
func (a *Acceptor) list(ans *paxos.Inventory, some selection) {
	next, read := &ans.Next, a.candidatesOf(some)
	for bytes, scanned := 0, 0; next.Slot < paxos.Slots && bytes < inventoryBytes && scanned < inventoryScan; {
		if !ans.ForCaller || some.paths == nil { // only watches need the floor, and it would dominate a short listing
			ans.Floor = paxos.MaxBallot(ans.Floor, a.slot(next.Slot).collected)
		}
		candidates := read(next.Slot)
		scanned += len(candidates)
		for _, h := range a.records[next.Slot%groups].after(candidates, some, next.After) {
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

// after returns the sorted keys and revs of the candidates that are selected and sort after last.
func (s *records) after(candidates []hashedRef, some selection, last paxos.Key) (held []paxos.HeldRev) {
	key := make([]byte, 0, keyBufferBytes)
	for _, x := range candidates {
		if x.at&isOpen == 0 { // most records are packed; skip decoding their values
			if key = s.appendKey(key[:0], x.at-1); string(key) > string(last) && selects(some, key) {
				held = append(held, s.heldRev(x.at, paxos.Key(key)))
			}
		} else if r := s.open.get(x.at); r.key > last && selects(some, r.key) {
			held = append(held, s.heldRev(x.at, r.key))
		}
	}
	slices.SortFunc(held, func(x, y paxos.HeldRev) int { return cmp.Compare(x.Key, y.Key) })
	return held
}

// heldRev returns the item with which an inventory lists the record of key.
func (s *records) heldRev(at ref, key paxos.Key) paxos.HeldRev {
	if at&isOpen == 0 {
		return paxos.HeldRev{Key: key, Rev: s.rev(at - 1)}
	}
	return heldRev(key, s.open.get(at).latest())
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
