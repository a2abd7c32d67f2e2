package disk

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A directory that may have lost a promise or a vote must not be used under its member ID again. It
// stays as it is until the node has a new ID. The batch with that ID makes it whole.

// maxIncarnationOffset bounds the random offset of an incarnation that is not durable. The last
// start may have had the same metadata, and used its incarnation too.
const maxIncarnationOffset = 1 << 16

// LostState implements Repairer.
func (s *disk) LostState() error {
	if !s.isAwaitingID() {
		return nil
	}
	return wrapError(s.path, s.log.Loss())
}

// isAwaitingID reports whether there is a LostState.
func (s *disk) isAwaitingID() bool {
	return s.conversion.Load() == nil && s.log != nil && s.log.Loss() != nil
}

// awaitID completes the Load of a directory with a LostState.
func (s *disk) awaitID() {
	s.incarnation = max(s.incarnation, s.metadata.incarnation+1+rand.Uint64N(maxIncarnationOffset))
	s.marks.hold()
	s.capabilities.hold()
}

// heal is Append for a directory with a LostState.
func (s *disk) heal(ws []paxos.Write) error {
	if !slices.ContainsFunc(ws, func(w paxos.Write) bool { return w.Kind == paxos.WriteSelf }) {
		return fmt.Errorf("cannot write without a new member ID: %w", s.LostState())
	}
	if err := s.start(s.log.Heal); errors.Is(err, ErrMissing) {
		return s.fail(errors.New(err.Error())) // not wrapped: ErrMissing promises a write
	} else if err != nil {
		return s.fail(err)
	}
	b, err := s.batchOf(ws)
	if err != nil {
		return s.fail(err)
	}
	b.EndsLoss = true
	if err = s.confirm(s.log.Commit(&b)); !s.isAwaitingID() {
		s.marks.release()
		s.capabilities.release()
		s.condition.cancelScrub() // its position may be that of a lost segment
		s.condition.activate()
	}
	return err
}

// identifyByMarks sets the metadata of a log that has no readable one, from the node's own marks.
func (s *disk) identifyByMarks(o seglog.Options) error {
	id, err := seglog.FindID(o)
	if err != nil {
		return err
	}
	saved := s.Marks()
	own, isKnown := ownMark(saved, s.self.Name)
	if !isKnown || id != 0 && id != o.ID { // the anchor or the segments may be those of another directory
		return fmt.Errorf("%w; put that file back%s", s.log.Loss(), fault.OrReset(o.IsReadOnly))
	}
	s.metadata = metadata{self: own.Member, incarnation: max(own.Incarnation, own.Member.Incarnation, saved.Writer.Incarnation)}
	return nil
}

// ownMark returns the mark of the incarnation that has saved some marks. If that had not written
// yet, it returns the latest mark of the node with a name.
func ownMark(saved paxos.SavedMarks, name string) (_ paxos.Mark, isKnown bool) {
	isOfWriter := func(m paxos.Mark) bool { return m.Incarnation == saved.Writer.Incarnation }
	hasName := func(m paxos.Mark) bool { return m.Member.Name == name }
	for _, isOwn := range []func(paxos.Mark) bool{
		func(m paxos.Mark) bool { return isOfWriter(m) && hasName(m) }, isOfWriter, hasName,
	} {
		own := slices.DeleteFunc(slices.Clone(saved.Marks), func(m paxos.Mark) bool { return !isOwn(m) })
		if len(own) > 0 {
			return slices.MaxFunc(own, func(a, b paxos.Mark) int {
				return cmp.Or(cmp.Compare(a.Member.Incarnation, b.Member.Incarnation), cmp.Compare(a.Incarnation, b.Incarnation))
			}), true
		}
	}
	return paxos.Mark{}, false
}
