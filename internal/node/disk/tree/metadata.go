package tree

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/seal"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

const (
	formatNoJournals = 1
	// formatIntents is the format from the first intent on, and the last one with a tree.
	formatIntents = 6
)

var (
	aboutBucket = []byte("about")
	keysBucket  = []byte("keys")
)

var errUnreadableNode = fmt.Errorf("%w: the name of the node is unreadable", fault.ErrDamaged)

// The names in the about bucket.
const (
	formatName   = "format"
	journalsName = "journals"
	nodeName     = "node"
	memberName   = "member"
	startsName   = "starts"
	beforeName   = "before"
	sumName      = "sum"
)

// Metadata is what a directory has besides its records and slots.
type Metadata struct {
	// Self is the member ID, and Incarnation the latest incarnation.
	Self        paxos.NodeID
	Incarnation uint64
	// Runs are the latest paxos.MaxRuns incarnations, oldest first.
	Runs []paxos.Run
	// Member is nil if the node has stored no member state.
	Member *paxos.MemberState
	// Before is the encoded owner before the last renaming, or nil.
	Before []byte
	// HadIntents reports whether the directory has ever had the intent of a transaction.
	HadIntents bool
	// IsUnused reports that the node has never written any state.
	IsUnused bool
}

// about has the sealed values of the about bucket.
type about map[string][]byte

// get returns the value of a name, and whether it exists and is intact.
func (a about) get(name string) ([]byte, bool) { return seal.Strip([]byte(name), a[name]) }

// readMetadata reads and verifies the about bucket and the journals. The format comes first,
// because a later one need not have the other values.
func (t *Tree) readMetadata(fsys vfs.FS, dir string) error {
	a := make(about)
	err := t.snapshot.scan(aboutBucket, firstName, func(name, sealed []byte) error {
		a[string(name)] = bytes.Clone(sealed)
		return nil
	})
	if err != nil {
		return err
	}
	if err := t.readLayout(a); err != nil {
		return err
	}
	if err := t.readSum(a); err != nil {
		return err
	}
	if v, _ := a.get(nodeName); !t.readNode(v) {
		return errUnreadableNode
	}
	if err := t.journals.replay(fsys, dir); err != nil {
		return err
	}
	t.Before, _ = a.get(beforeName)
	if err := t.readMember(a); err != nil {
		return err
	}
	t.IsUnused = t.Member == nil && t.keys == tally{} && len(t.journals.latest) == 0
	return t.readRuns(a)
}

// readLayout reads the format, and what it records about the journals.
func (t *Tree) readLayout(a about) error {
	v, ok := a.get(formatName)
	format, n := binary.Uvarint(v)
	switch {
	case !ok || n <= 0:
		return fmt.Errorf("%w: the format number is unreadable", fault.ErrDamaged)
	case format == formatNoJournals:
		return nil
	case format < formatNoJournals || format > formatIntents:
		return fmt.Errorf("%w: %d; run a later version", fault.ErrFormat, format)
	}
	t.HadIntents = format == formatIntents
	if v, ok = a.get(journalsName); !ok || len(v) != 3*8 {
		return fmt.Errorf("%w: the journal metadata is unreadable", fault.ErrDamaged)
	}
	t.journals.journalLayout = journalLayout{ID: word(v, 0), Sectors: word(v, 1), LastInTree: word(v, 2)}
	return nil
}

func word(b []byte, index int) uint64 { return binary.BigEndian.Uint64(b[8*index:]) }

// readSum reads the expected tallies of the buckets, and verifies the about bucket. Every
// transaction wrote them, so they must come from the last one.
func (t *Tree) readSum(a about) error {
	v, ok := a.get(sumName)
	if !ok || len(v) != 5*8 {
		return fmt.Errorf("%w: the digest is unreadable", fault.ErrDamaged)
	}
	if last := t.snapshot.transaction; word(v, 0) != last {
		return fmt.Errorf("%w: the digest is from transaction %d, but the last transaction is %d", fault.ErrDamaged, word(v, 0), last)
	}
	t.keys = tally{word(v, 3), word(v, 4)}
	var sum tally
	for name, sealed := range a {
		if _, ok := a.get(name); !ok {
			return checksumMismatch([]byte(name))
		}
		if name != sumName {
			sum.add(sealed)
		}
	}
	return sum.compare(tally{word(v, 1), word(v, 2)}, aboutBucket)
}

// readNode decodes the value of node and reports whether it is valid. It has the length-prefixed
// name, the incarnation of the member ID, and the latest incarnation.
func (t *Tree) readNode(v []byte) bool {
	n, used := binary.Uvarint(v)
	if used <= 0 || n > uint64(len(v)) || uint64(len(v)-used) != n+16 {
		return false
	}
	v = v[used:]
	t.Self, t.Incarnation = paxos.NodeID{Name: string(v[:n]), Incarnation: word(v[n:], 0)}, word(v[n:], 1)
	return true
}

func (t *Tree) readMember(a about) error {
	sealed := t.journals.member
	if sealed == nil {
		sealed = a[memberName]
	}
	if sealed == nil {
		return nil
	}
	value, ok := seal.Strip([]byte(memberName), sealed)
	if !ok {
		return checksumMismatch([]byte(memberName))
	}
	m, err := codec.ReadMember(value)
	if err != nil {
		return fmt.Errorf("%w: invalid member state: %w", fault.ErrDamaged, err)
	}
	t.Member = &m
	return nil
}

// readRuns decodes the value of starts. For each incarnation, that has the incarnation and the
// number of the commit that started it. Each batch was one commit, so the difference to the next
// start bounds the batches of an incarnation. Releases that did not know the value kept it; their
// commits raise the last bound.
func (t *Tree) readRuns(a about) error {
	const startBytes = 16
	v, _ := a.get(startsName)
	if len(v)%startBytes != 0 {
		return fmt.Errorf("%w: the list of incarnations is unreadable", fault.ErrDamaged)
	}
	for v = v[max(len(v)-paxos.MaxRuns*startBytes, 0):]; len(v) > 0; v = v[startBytes:] {
		last := t.journals.lastCommit
		if len(v) > startBytes {
			last = word(v, 3) - 1
		}
		t.Runs = append(t.Runs, paxos.Run{Incarnation: word(v, 0), Commits: last - word(v, 1)})
	}
	return nil
}
