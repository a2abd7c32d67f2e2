package acceptor

import "github.com/paxoskv/paxoskv/internal/paxos"

// A member of 9fe3901 does not support Cursor.Ordered. It replies with the rest of the cursor's slot and all keys of
// some following slots. So does any member for the few ordered cursors that wire version 2 cannot mark.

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
