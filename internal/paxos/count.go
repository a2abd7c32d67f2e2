package paxos

import (
	"cmp"
	"slices"
)

// A count compares digests instead of transferring keys. The hash of a key assigns it to a part of
// its slot. If a quorum has the same clear votes in a part, a survey would decide each of its keys,
// so the members' number is the result. Only the keys of the other parts are listed and read. See
// "Counts" in docs/internals/protocol.md.

// PartsPerSlot is the number of parts of a hash slot. A write in flight makes the node read all
// keys of its part.
const PartsPerSlot = 16

// PartOf returns the number of a key's part, from the low half of its Hash. The numbers ascend with
// the slots.
func PartOf(hash uint32) int { return int(hash%Slots*PartsPerSlot + hash/Slots%PartsPerSlot) }

// Messages with which a node counts keys. They require CapCount.
type (
	// CountRequest requests the summaries of the slots from From up to, but excluding, End. It
	// concerns the keys with Prefix whose paths begin with Path. Round matches replies to requests.
	CountRequest struct {
		Round     uint64
		Prefix    Key
		Path      string
		From, End int
		// OnlyText omits the keys that are not binaries in UTF-8.
		OnlyText bool
		// Generation is the rev of the entry of GenerationKey. The vote for an entry that is tied
		// to another rev of that key is unclear.
		GenerationKey Key
		Generation    Rev
		// TiedTo, unless it is empty, also requests the keys that are tied to a key that begins
		// with it.
		TiedTo Key
		// Listed, unless it is empty, has the ascending numbers of some parts. It requests their
		// keys instead of any summary.
		Listed []int
	}
	// Counted is the reply to CountRequest. It is for the caller, as a Range is.
	Counted struct {
		Round uint64
		// End is the first slot that the reply does not cover. It equals From if the keys of that
		// slot exceed the size of a reply.
		End int
		// Parts ascend, and omit those without a vote.
		Parts []PartSummary
		Keys  []Key
	}
)

// PartSummary summarizes the votes of one member in one part.
type PartSummary struct {
	Part int
	// Kind is the highest among the votes. That for an intent is unclear.
	Kind VoteKind
	// Live is the number of live entries. Digest also covers the tombstones.
	Live   int
	Digest Digest
}

// partSummaryWeight is the size of a PartSummary, and partWeight that of its number.
const partSummaryWeight, partWeight = 40, 8

func (m *CountRequest) weight() int {
	return len(m.Path) + len(m.GenerationKey) + len(m.TiedTo) + partWeight*len(m.Listed)
}

func (m *Counted) weight() int { return partSummaryWeight*len(m.Parts) + keysWeight(m.Keys) }

// Count is what the replies to a CountRequest show about the slots before End.
type Count struct {
	End int
	// Disputed has the parts on which no quorum agrees, for CountRequest.Listed. DisputedKeys
	// estimates their number of keys.
	Disputed     []int
	DisputedKeys int

	agreed []PartSummary
	keys   []Key
}

// NewCount compares the replies of at least a quorum of one epoch.
func NewCount(quorum int, replies []Counted) *Count {
	c := &Count{End: Slots}
	c.AddKeys(replies)
	var all []PartSummary
	for _, reply := range replies {
		all = append(all, reply.Parts...)
	}
	slices.SortFunc(all, func(a, b PartSummary) int { return cmp.Compare(a.Part, b.Part) })
	for len(all) > 0 && all[0].Part < c.End*PartsPerSlot {
		n := 1
		for n < len(all) && all[n].Part == all[0].Part {
			n++
		}
		if summary, ok := agreedSummary(quorum, all[:n], len(replies)-n); ok {
			c.agreed = append(c.agreed, summary)
		} else {
			c.Disputed = append(c.Disputed, all[0].Part)
			c.DisputedKeys += max(all[0].Live, 1)
		}
		all = all[n:]
	}
	return c
}

// agreedSummary returns the summary of a part on which a quorum agrees. empty is the number of
// further members, which have no vote in it.
func agreedSummary(quorum int, summaries []PartSummary, empty int) (_ PartSummary, ok bool) {
	if slices.ContainsFunc(summaries, func(s PartSummary) bool { return s.Kind == ErasableVote }) {
		return PartSummary{}, false
	}
	for _, s := range summaries {
		agreeing := 0
		for _, other := range summaries {
			if other == s {
				agreeing++
			}
		}
		if s.Kind == ClearVote && agreeing >= quorum {
			return s, true
		}
	}
	return PartSummary{}, empty >= quorum
}

// AddKeys takes the replies of a quorum to the request for the keys of the disputed parts. The
// count then ends with the shortest reply.
func (c *Count) AddKeys(replies []Counted) {
	for _, reply := range replies {
		c.End = min(c.End, reply.End)
		c.keys = append(c.keys, reply.Keys...)
	}
}

// Live returns the number of live entries in the parts that are not disputed.
func (c *Count) Live() (live int) {
	for _, s := range c.agreed {
		if s.Part < c.End*PartsPerSlot {
			live += s.Live
		}
	}
	return live
}

// Keys returns the keys that the members have listed, each once. The caller has to read them.
func (c *Count) Keys() []Key {
	keys := slices.Compact(slices.Sorted(slices.Values(c.keys)))
	return slices.DeleteFunc(keys, func(key Key) bool { return SlotOf(key) >= c.End })
}
