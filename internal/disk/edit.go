package disk

import (
	"bytes"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// An editor may change the accepted entry or the provisional vote of a write that reproduces a
// stored value, and reports whether it did.
type editor func(*paxos.Write) bool

// editRecords applies an editor to the tree from a name on, or not at all if that is nil. It uses
// many transactions, each of which reuses the pages that the previous one has freed. The journals
// must have been flushed.
func (s *disk) editRecords(from []byte, edit editor) error {
	for from != nil {
		cs, next, err := s.nextEdits(from, edit)
		if err != nil || len(cs) == 0 {
			return err
		}
		if err := s.apply(cs, s.lastInTree, nil); err != nil {
			return err
		}
		from = next
	}
	return nil
}

// nextEdits returns the changes of an editor from a name on, as many as fit one transaction, and
// the name at which to continue, or nil.
func (s *disk) nextEdits(from []byte, edit editor) (cs []change, next []byte, err error) {
	budget := max(s.transactionBudget()/4, 1)
	err = s.snapshot.Load().scan(keysBucket, from, func(name, sealed []byte) error {
		if budget <= 0 {
			next = bytes.Clone(name)
			return errStopScan
		}
		w, err := readKey(name, sealed)
		if err != nil || !edit(&w) {
			return err
		}
		budget -= change{name, sealed}.size()
		if w.Kind == paxos.WriteProvisional {
			cs, err = appendProvisional(cs, &w.Record)
		} else {
			cs, err = appendHeld(cs, &w.Record)
		}
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	n, _, err := s.countFitting(cs)
	if n < len(cs) {
		next = cs[n].name
	}
	return cs[:n], next, err
}

// demoteStoredVotes turns all stored votes into copies, before the batch that demands it is
// committed.
//
// That batch also has the configuration of the new cluster, so no vote of the former cluster counts
// in the new one. A crash midway leaves the former configuration, with copies instead of some
// votes. That state is valid in every release: a copy has the ballot and the entry of the vote, so
// rounds and merges find the same. It only does not prove that the entry was chosen, so a read or a
// collection takes a round. When the node adopts the configuration again, it skips the copies.
func (s *disk) demoteStoredVotes() error {
	if err := s.flush(); err != nil {
		return err
	}
	return s.editRecords(firstName, demote)
}

// demote is the editor that turns a vote into a copy.
func demote(w *paxos.Write) bool {
	wasVote := w.Record.Held.Own
	w.Record.Held.Own = false
	return wasVote
}

// lastDemotion returns the index of the last WriteDemoteVotes, or -1.
func lastDemotion(ws []paxos.Write) int {
	for i := range slices.Backward(ws) {
		if ws[i].Kind == paxos.WriteDemoteVotes {
			return i
		}
	}
	return -1
}
