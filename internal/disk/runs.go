package disk

import (
	"encoding/binary"
	"fmt"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// The value of starts has 16 bytes for each of the latest incarnations: the incarnation, and the
// number of the commit that started it. Each Append is one commit, so the difference to the next
// start bounds the batches of an incarnation, and a put writes nothing for it. Versions that do not
// know the value keep it; their commits raise the last bound.
var startsName = []byte("starts")

const startBytes = 16

// Runs returns the earlier incarnations that the directory records, oldest first.
func (s *disk) Runs() []paxos.Run { return s.runs }

// putStart records the start of this incarnation, in the commit that starts it, and reads the
// earlier ones.
func (s *disk) putStart(t *transaction) error {
	var starts []byte
	if sealed := t.about.Get(startsName); sealed != nil {
		v, ok := unseal(startsName, sealed)
		if !ok || len(v)%startBytes != 0 {
			return fmt.Errorf("%w: the list of incarnations is unreadable", ErrDamaged)
		}
		starts = append(starts, v[max(len(v)-paxos.MaxRuns*startBytes, 0):]...)
	}
	starts = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(starts, s.incarnation), s.lastCommit)
	s.runs = nil // the transaction may be a retry
	for v := starts; len(v) > startBytes; v = v[startBytes:] {
		first, next := binary.BigEndian.Uint64(v[8:]), binary.BigEndian.Uint64(v[startBytes+8:])
		s.runs = append(s.runs, paxos.Run{Incarnation: binary.BigEndian.Uint64(v), Commits: next - first - 1})
	}
	return t.putAbout(startsName, starts)
}
