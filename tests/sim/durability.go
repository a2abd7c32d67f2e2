package sim

import (
	"encoding/json"
	"reflect"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// checkWritesReproduceState loads the writes of an incarnation into a new replica and compares the
// two states. That detects any change that was made without a write.
func (l *incarnation) checkWritesReproduceState() {
	if !l.hasLostState { // it writes nothing
		l.checkReproducesState(l.writes)
	}
}

func (l *incarnation) checkReproducesState(writes []paxos.Write) {
	r := machine.NewReplica(l.id, l.creation, 1, 1, timing)
	if l.disk != nil && l.w.opt.evicts() {
		r.Acceptor.SetInlineBytes(1)
		r.Acceptor.KeepValuesOnDisk(1)
	}
	for _, w := range writes {
		r.Load(w)
	}
	is, kept := durableState(l.n.Replica), durableState(r)
	if !reflect.DeepEqual(is, kept) { // fast, because equal entries are mostly the same pointer
		holds, _ := json.Marshal(is)
		gives, _ := json.Marshal(kept)
		l.w.fail("a change without its write", "%s holds %s, its writes make %s", l.id, holds, gives)
	}
}

// durableState returns the state of a replica that must survive a restart. It omits promises below
// the reservation, which need no write.
func durableState(r *machine.Replica) []paxos.Write {
	var ws []paxos.Write
	reserved := uint64(0)
	for w := range r.State {
		switch {
		case w.Kind == paxos.WriteMember:
			reserved = w.Member.Reserved
		case w.Kind == paxos.WriteRecord && w.Record.Promised.Counter < reserved:
			w.Record.Promised = w.Record.Held.Ballot
			if w.Record.Held.Entry == nil {
				continue
			}
		}
		ws = append(ws, w)
	}
	return ws
}
