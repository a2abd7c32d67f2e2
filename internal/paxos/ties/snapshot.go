package ties

import (
	"maps"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file serves the snapshots of an acceptor, with which the model checker stores its states.

// Snapshot returns the creation of each connected node, and the sorted ties that are gone.
func (t *Tracker) Snapshot() (nodes map[string]uint32, gone []paxos.Tie) {
	for d, w := range t.watched.all() {
		if w.gone {
			gone = append(gone, d)
		}
	}
	slices.SortFunc(gone, paxos.Tie.Compare)
	return maps.Clone(t.nodes), gone
}

// RestoreNodes forgets all ties, and replaces the connected nodes with those of a snapshot.
func (t *Tracker) RestoreNodes(nodes map[string]uint32) {
	*t = Tracker{self: t.self, nodes: make(map[string]uint32), window: t.window, pendingErasures: t.pendingErasures}
	maps.Copy(t.nodes, nodes)
}

// RestoreGone marks the ties of a snapshot as gone, and requests no erasure. The acceptor must have
// restored its entries.
func (t *Tracker) RestoreGone(gone []paxos.Tie) {
	for _, d := range gone {
		if w := t.watched.get(d); w != nil {
			t.watched.markGone(w)
		}
	}
}
