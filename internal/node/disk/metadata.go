package disk

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// metadata is the state of the log: everything but the records and the slots. It is encoded in the
// order of its fields, as varints and length-prefixed bytes.
type metadata struct {
	self paxos.NodeID
	// incarnation is the highest that the node has used.
	incarnation uint64
	hadIntents  bool
	// runs are the latest incarnations before the current run, oldest first.
	runs []paxos.Run
	// current is the incarnation of the last start, and currentStart the number of the batch of
	// that start, or 0. Each Append is one batch, so the log's count bounds those of the run, and a
	// put writes nothing for it.
	current, currentStart uint64
	// member is the encoded paxos.MemberState; empty if none was ever stored.
	member []byte
	// before is the encoded owner before Rename, which is valid until the next start.
	before []byte
	// conversion is the progress of an unfinished conversion; empty otherwise.
	conversion []byte
}

// beginRun records a start whose batch follows the given number of batches. After a loss, that
// number may be too low.
func (m *metadata) beginRun(self paxos.NodeID, incarnation, batches uint64) {
	if m.currentStart != 0 {
		m.runs = append(slices.Clip(m.runs), paxos.Run{Incarnation: m.current, Commits: max(batches, m.currentStart) - m.currentStart})
	}
	m.runs = m.runs[max(len(m.runs)-paxos.MaxRuns, 0):]
	m.self, m.incarnation, m.current, m.currentStart, m.before = self, incarnation, incarnation, batches+1, nil
}

// memberState returns the member state, or nil.
func (m *metadata) memberState() (*paxos.MemberState, error) {
	if len(m.member) == 0 {
		return nil, nil
	}
	state, err := codec.ReadMember(m.member)
	if err != nil {
		return nil, fmt.Errorf("%w: invalid member state: %w", ErrDamaged, err)
	}
	return &state, nil
}

func (m *metadata) setMemberState(state *paxos.MemberState) (err error) {
	m.member, err = codec.AppendMember(nil, state)
	return err
}

func (m *metadata) encode() (b []byte) {
	numbers := func(all ...uint64) {
		for _, n := range all {
			b = binary.AppendUvarint(b, n)
		}
	}
	bytes := func(all ...[]byte) {
		for _, part := range all {
			b = append(binary.AppendUvarint(b, uint64(len(part))), part...)
		}
	}
	hadIntents := uint64(0)
	if m.hadIntents {
		hadIntents = 1
	}
	bytes([]byte(m.self.Name))
	numbers(m.self.Incarnation, m.incarnation, hadIntents, uint64(len(m.runs)))
	for _, run := range m.runs {
		numbers(run.Incarnation, run.Commits)
	}
	numbers(m.current, m.currentStart)
	bytes(m.member, m.before, m.conversion)
	return b
}

// decodeMetadata is the reverse of encode.
func decodeMetadata(b []byte) (m metadata, err error) {
	isValid := true
	number := func() uint64 {
		n, used := binary.Uvarint(b)
		b, isValid = b[max(used, 0):], isValid && used > 0
		return n
	}
	bytes := func() (part []byte) {
		n := number()
		if isValid = isValid && n <= uint64(len(b)); isValid {
			part, b = b[:n:n], b[n:]
		}
		return part
	}
	m.self = paxos.NodeID{Name: string(bytes()), Incarnation: number()}
	m.incarnation, m.hadIntents = number(), number() != 0
	for range min(number(), uint64(len(b))) {
		m.runs = append(m.runs, paxos.Run{Incarnation: number(), Commits: number()})
	}
	m.current, m.currentStart = number(), number()
	m.member, m.before, m.conversion = bytes(), bytes(), bytes()
	if !isValid || len(b) > 0 {
		return m, fmt.Errorf("%w: the metadata is unreadable", ErrDamaged)
	}
	return m, nil
}
