package disk

import (
	"errors"

	"github.com/paxoskv/paxoskv/internal/node/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Append makes writes durable, as one batch of the log.
func (s *disk) Append(ws []paxos.Write) error {
	if err := s.checkWritable(); err != nil || len(ws) == 0 {
		return err
	}
	if s.isAwaitingID() {
		return s.heal(ws)
	}
	b, err := s.batchOf(ws)
	if err != nil {
		return s.fail(err)
	}
	return s.confirm(s.log.Commit(&b))
}

// batchOf translates writes, and applies them to the metadata.
func (s *disk) batchOf(ws []paxos.Write) (b seglog.Batch, err error) {
	m, changesMetadata := &s.metadata, false
	b.Changes = make([]seglog.Change, 0, 2*len(ws))
	for i := range ws {
		switch w := &ws[i]; w.Kind {
		case paxos.WriteWipe:
			b.Wipe, b.Changes = true, b.Changes[:0]
		case paxos.WriteDemoteVotes:
			b.Unflag = true
			for j := range b.Changes {
				b.Changes[j].IsFlagged = false
			}
		case paxos.WriteSelf: // later incarnations have to be above the new ID
			m.self, m.incarnation, changesMetadata = *w.Self, max(m.incarnation, w.Self.Incarnation), true
		case paxos.WriteMember:
			err, changesMetadata = m.setMemberState(w.Member), true
		default:
			if !m.hadIntents && w.Record.HasIntent() {
				m.hadIntents, changesMetadata = true, true
			}
			b.Changes, err = appendChanges(b.Changes, w)
		}
		if err != nil {
			return b, err
		}
	}
	if changesMetadata {
		b.State = m.encode()
	}
	return b, nil
}

// confirm takes the result of a write to the log, and returns nil if the next start would find all
// writes. Any error but ErrMissing is permanent.
func (s *disk) confirm(err error) error {
	if err == nil {
		err = s.confirmAnchor()
	}
	if errors.Is(err, ErrMissing) {
		return err
	}
	return s.fail(err)
}
