package acceptor

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// inSlot returns a key of a slot that begins with a text.
func inSlot(text string, slot int) paxos.Key {
	for i := 0; ; i++ {
		if key := paxos.Key(text + strconv.Itoa(i) + "/"); paxos.SlotOf(key) == slot {
			return key
		}
	}
}

// released answers as members of releases that know no order: with the keys of some slots.
func (s *shelf) released(q paxos.InventoryRequest) paxos.Inventory {
	ans := paxos.Inventory{Round: q.Round, Prefix: q.Prefix, From: q.From, Next: q.From}
	s.a.list(&ans, selection{prefix: ans.Prefix})
	return ans
}

// Keys are listed in order and once each, whichever versions the members run. Memory stays bounded
// however long the keys are.
func TestOrderedListsEachKeyOnceInOrder(t *testing.T) {
	parts.Long(t)
	const most = 64 << 10
	a, b, want := newShelf(t), newShelf(t), make(map[paxos.Key]bool)
	prefix := inSlot("x", 0) // so the first question looks like one for the rest of a slot
	put := func(key paxos.Key) {
		for i, s := range []*shelf{a, b} { // neither has all
			if len(want)%10 != i {
				s.put(key)
			}
		}
		want[key] = true
	}
	for i := range 2000 {
		put(prefix + paxos.Key(fmt.Sprint(i)))
	}
	for i := range inventoryScan { // other buckets' keys make it look at a part of the slots at a time
		a.put(paxos.Key(fmt.Sprint("y/", i)))
	}
	for len(want) < 3000 { // more in one slot than a member of an earlier release says at once
		put(inSlot(fmt.Sprint(prefix, "full", len(want), "/"), 5))
	}
	longest := 0
	for i := range 30 {
		long := prefix + paxos.Key(fmt.Sprint(i, strings.Repeat("long", i*200)))
		put(long)
		longest = sizeOf(long)
	}
	for name, ask := range map[string][2]func(paxos.InventoryRequest) paxos.Inventory{
		"today":    {a.a.Inventory, b.a.Inventory},
		"both":     {a.released, b.a.Inventory},
		"released": {a.released, b.released},
	} {
		t.Run(name, func(t *testing.T) {
			var keys []paxos.Key
			o, pieces := NewOrdered(prefix), 0
			o.found.maxBytes = most
			for last := false; !last; pieces++ {
				for complete := false; !complete; {
					q := paxos.InventoryRequest{Prefix: prefix, From: o.From}
					q.From.Log = 7
					complete = o.Take([]paxos.Inventory{ask[0](q), ask[1](q)}, func(paxos.Key) bool { return true })
					require.LessOrEqual(t, o.found.bytes, 2*most+longest)
				}
				var piece []paxos.Key
				piece, last = o.Chunk()
				keys = append(keys, piece...)
			}
			require.Equal(t, slices.Sorted(maps.Keys(want)), keys)
			require.Greater(t, pieces, 5)
		})
	}
}
