package disk

import (
	"fmt"

	"github.com/paxoskv/paxoskv/internal/node/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A copy that is unpacked over a directory replaces only some of its files. A start would ignore
// the copy and delete its segments, or take it for damage, so a mixture is refused before any
// write.

// refuseMixture returns ErrDamaged if the open log has segments of two copies. marked is the
// progress at which the marks were saved, or zero.
//
// The tail of an older copy looks like a segment whose end is damaged, which the node repairs. The
// marks distinguish the two: they are saved after each batch, so only those of the copy are as old
// as that segment.
func (s *disk) refuseMixture(marked paxos.Run) error {
	strays, err := s.log.FindStrays()
	if err != nil {
		return err
	}
	if len(strays.Foreign) > 0 {
		return mixtureError(strays.Foreign[0] + " belongs to another data directory")
	}
	for _, tail := range strays.Tails {
		if marked.Incarnation != 0 && hasReached(tail, marked) {
			return mixtureError(tail.Name + " and " + MarksName + " belong to an older copy, but later segments exist")
		}
	}
	return nil
}

// hasReached reports whether the log that ended with a segment had made some progress.
func hasReached(tail seglog.StrayTail, progress paxos.Run) bool {
	m, err := decodeMetadata(tail.State)
	switch {
	case err != nil:
		return false
	case m.currentStart == 0: // no node had run since the conversion
		return progress.Incarnation <= m.incarnation
	case progress.Incarnation == m.current:
		return m.currentStart+progress.Commits <= tail.Batches
	}
	return progress.Incarnation < m.current
}

func mixtureError(evidence string) error {
	return fmt.Errorf("%w: %s, so two copies were mixed; nothing was changed: put one copy into an empty directory, "+
		`or see "Mixed copies" in docs/operating/disk-failure.md`, ErrDamaged, evidence)
}
