package treetest

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Content is the state that writes leave.
type Content struct {
	Votes       map[paxos.Key]paxos.Held
	Promises    map[paxos.Key]paxos.Ballot
	Provisional map[paxos.Key]paxos.ProvisionalVote
	Slots       map[int]paxos.SlotState
	Member      *paxos.MemberState
}

// ContentOf returns the state after writes that a journal can have.
func ContentOf(ws []paxos.Write) Content {
	c := Content{Votes: map[paxos.Key]paxos.Held{}, Promises: map[paxos.Key]paxos.Ballot{},
		Provisional: map[paxos.Key]paxos.ProvisionalVote{}, Slots: map[int]paxos.SlotState{}}
	for _, w := range ws {
		switch r := w.Record; w.Kind {
		case paxos.WriteRecord:
			c.Votes[r.Key], c.Promises[r.Key] = r.Held, r.Promised
		case paxos.WritePromise:
			c.Promises[r.Key] = r.Promised
		case paxos.WriteProvisional:
			c.Provisional[r.Key] = *r.Provisional
		case paxos.WriteDrop:
			delete(c.Votes, r.Key)
			delete(c.Promises, r.Key)
		case paxos.WriteSlot:
			c.Slots[w.Slot.Slot] = *w.Slot
		case paxos.WriteMember:
			c.Member = w.Member
		}
	}
	return c
}

// Content returns the state after the first n batches.
func (h History) Content(n int) Content { return ContentOf(slices.Concat(h.Batches[:n]...)) }

// LastContent returns the state after all batches.
func (h History) LastContent() Content { return h.Content(len(h.Batches)) }
