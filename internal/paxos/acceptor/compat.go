package acceptor

import "github.com/paxoskv/paxoskv/internal/paxos"

// A member of release 0.1 writes each promise and has no reservations. When it merges the state of
// a newer member, it stores that member's reservation as the floor of each slot. There it counts as
// a collected tombstone, which a newer member avoids (hasUnrecordedPromises). So a tombstone that
// was never chosen can be collected. That needs a cluster of four or more, in which members of
// release 0.1 replace other members one after another, and none of them merges the one member that
// stores the tombstone. No chosen entry is lost:
//
//   - A quorum stores each chosen entry, and every merge includes one of that quorum. So a member
//     that stores nothing for the key never helped to choose an entry for it, unless its tombstone
//     was collected. If an entry was chosen, at most N-Q members store nothing. All others store
//     the tombstone at one ballot, and they are a quorum, so the tombstone was chosen.
//   - If no entry was chosen, the collect deletes a vote that no round can complete: the members
//     that store nothing reject its ballot, because their floor is above it.
//   - A round that has seen the tombstone has a higher ballot, and a member that has promised that
//     ballot deletes nothing.
//   - No entry reappears, because a member that counts as having collected rejects all ballots up
//     to the tombstone's.

// A member of release 0.1 does not support Cursor.Ordered. It replies with the rest of the cursor's
// slot and all keys of some following slots. So does any member for the few ordered cursors that
// wire version 2 cannot mark.

// coversBySlot is covers for a reply that lists by slot.
func coversBySlot(inv *paxos.Inventory, slot int) bool {
	return slot == inv.From.Slot || slot > inv.From.Slot && slot < inv.Next.Slot
}

// untilBySlot is untilOf for a reply that lists by slot.
func untilBySlot(inv *paxos.Inventory) paxos.Key {
	if inv.Next.Slot == inv.From.Slot {
		return inv.Next.After
	}
	return "" // the reply does not cover its partial last slot, which is requested again
}
