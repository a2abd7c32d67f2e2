package treetest

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Node is the name of the node that owns every directory. Its first incarnation is 1, and each
// restart adds 1.
const Node = "a@127.0.0.1"

// A History is what release 0.6 wrote into one directory.
type History struct {
	Name string
	// Sectors is the length of each journal.
	Sectors int
	// Batches are the arguments of Append. At a nil batch, the store was closed and opened.
	Batches [][]paxos.Write
	// IsDirect makes each batch a transaction of the tree.
	IsDirect bool
	// OnlyLast keeps only the files after the last batch, with the tree from before the last
	// checkpoint. Both journals then have commits that are not in the tree.
	OnlyLast bool
}

// The histories. A change needs new files: see the package comment.
var (
	// Deep has three levels of pages, free pages, long keys and long values, after three starts.
	Deep = History{Name: "deep", Sectors: 32, Batches: deep(), OnlyLast: true}
	// Mixed has all kinds of writes.
	Mixed = History{Name: "mixed", Sectors: 1, IsDirect: true, Batches: series(12, func(i uint64) []paxos.Write {
		return draw(rand.New(rand.NewPCG(i, 7)), 8, 30)
	})}
	// Members changes only the member state and the digest, which agree with each other.
	Members = History{Name: "members", Sectors: 1, IsDirect: true, Batches: series(6, func(i uint64) []paxos.Write {
		return []paxos.Write{Vote("k", 1, 3000), member(i)}
	})}
	// Twins changes the same bits of two values, which cancel out in a sum of CRCs.
	Twins = History{Name: "twins", Sectors: 1, IsDirect: true, Batches: series(6, func(i uint64) []paxos.Write {
		return []paxos.Write{Vote("k1", i, 900), Vote("k2", i, 900)}
	})}
	// Rotating has commits of one sector. They fill journals three times, and three more follow.
	Rotating = History{Name: "rotating", Sectors: 8, Batches: series(27, func(i uint64) []paxos.Write {
		return []paxos.Write{Vote("k", i, 10)}
	})}
	// Sizes has commits of one and four sectors, one that is too long for a journal, and one more.
	Sizes = History{Name: "sizes", Sectors: 8, Batches: [][]paxos.Write{
		{Vote("a", 1, 10)}, {Vote("b", 1, 1700)}, {Vote("c", 1, 5000)}, {Vote("d", 1, 10)},
	}}
	// Unused was only started.
	Unused = History{Name: "unused", Sectors: 8, Batches: [][]paxos.Write{nil}}

	All = []History{Deep, Mixed, Members, Twins, Rotating, Sizes, Unused}
)

// series returns the batches with the numbers from 1 to n.
func series(n uint64, batch func(uint64) []paxos.Write) (all [][]paxos.Write) {
	for i := range n {
		all = append(all, batch(i+1))
	}
	return all
}

func deep() [][]paxos.Write {
	r := rand.New(rand.NewPCG(1, 1))
	all := series(60, func(uint64) []paxos.Write { return draw(r, 8, 200) })
	all[5] = []paxos.Write{Vote("long", 1, 40_000), Vote("replaced", 1, 30_000)}
	all[20], all[40] = nil, nil
	all[45] = []paxos.Write{Vote("replaced", 2, 10)}
	return all
}

func ballot(counter uint64) paxos.Ballot {
	return paxos.Ballot{Counter: counter, Proposer: paxos.NodeID{Name: "n", Incarnation: 1}}
}

// Vote returns the write of an accepted value of some length.
func Vote(key string, counter uint64, length int) paxos.Write {
	b := ballot(counter)
	return paxos.Write{Kind: paxos.WriteRecord, Record: paxos.KeyRecord{Key: paxos.Key(key), Promised: b,
		Held: paxos.Held{Ballot: b, Own: true, Entry: &paxos.Entry{Rev: b, Value: paxos.Value(strings.Repeat("v", length))}}}}
}

func member(counter uint64) paxos.Write {
	return paxos.Write{Kind: paxos.WriteMember, Member: &paxos.MemberState{
		Config: &paxos.Config{Cluster: 7, Epoch: 2, Size: 3}, Next: paxos.ConfigAcceptor{Promised: ballot(counter)}}}
}

// draw returns n writes of all kinds that a journal can have. One key in four is too long for a
// name, and the others are long enough for a deep tree.
func draw(r *rand.Rand, n, keys int) (ws []paxos.Write) {
	for range n {
		k, counter := r.IntN(keys), 1+r.Uint64N(99)
		w := Vote(fmt.Sprintf("key%d-", k)+strings.Repeat("k", []int{0, 300, 400, 600}[k%4]), counter, r.IntN(400))
		switch r.IntN(12) {
		case 0:
			w = member(counter)
		case 1:
			w = paxos.Write{Kind: paxos.WriteSlot, Slot: &paxos.SlotState{Slot: k, Floor: ballot(counter + 1), Collected: ballot(counter)}}
		case 2:
			w.Kind = paxos.WriteDrop
		case 3:
			w.Kind, w.Record.Promised = paxos.WritePromise, ballot(100+counter)
		case 4:
			w.Kind, w.Record.Provisional = paxos.WriteProvisional, &paxos.ProvisionalVote{Entry: w.Record.Held.Entry, Need: 2}
		case 5, 6:
			w.Record.Promised.Counter++
		}
		ws = append(ws, w)
	}
	return ws
}
