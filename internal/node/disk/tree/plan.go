package tree

import (
	"encoding/binary"
	"fmt"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// minPageSize is the page size of a tree that has a Plan, or less. Of its first page, the tree uses
// only the first sector.
const minPageSize = 4096

// A Plan has what is needed to read the values of a verified tree without its meta pages and
// branches. It takes two bits for each page.
type Plan struct {
	planHeader
	// used has the pages of the tree, and leaves the first page of each leaf of the keys bucket.
	used, leaves pageSet
	// inline has the encoded values of the keys bucket if that has no page of its own.
	inline   []byte
	snapshot *snapshot
	journals journals
}

// planHeader is the part of a Plan that has a fixed length.
type planHeader struct {
	PageSize, Pages uint64
	Keys            tally
	Journals        journalLayout
	LastCommit      uint64
}

// Plan verifies the whole tree as Load does. It calls progress with the bytes of the file that it
// has verified so far, and stops if that fails.
func (t *Tree) Plan(progress func(verified int64) error) (*Plan, error) {
	last, checker := t.snapshot, new(treeChecker)
	if last.pageSize < minPageSize {
		return nil, fmt.Errorf("%w: no release has written pages of %d bytes", fault.ErrForeign, last.pageSize)
	}
	p := &Plan{snapshot: last, journals: t.journals, planHeader: planHeader{PageSize: uint64(last.pageSize), Pages: last.pages,
		Keys: t.keys, Journals: t.journals.journalLayout, LastCommit: t.journals.lastCommit}}
	err := t.verify(checker, func(c change, _ paxos.Write) error {
		if checker.isInline {
			p.inline = appendChange(p.inline, c)
		}
		return progress(checker.seenBytes)
	})
	if err != nil {
		return nil, err
	}
	p.used, p.leaves = checker.seen, checker.leaves
	for id := last.freelist; id < last.pages; id++ { // bbolt reads the list
		p.used.add(id)
	}
	return p, readChanges(t.journals.sorted, func(paxos.Write) {})
}

// Append appends the encoding of p, which has no checksum, to b.
func (p *Plan) Append(b []byte) []byte {
	for _, part := range []any{p.planHeader, []uint64(p.used), []uint64(p.leaves)} {
		b, _ = binary.Append(b, binary.BigEndian, part) // fails only for other types
	}
	return append(b, p.inline...)
}

// ReadPlan decodes the plan of the tree in a file, and reads the journals in a directory again.
func ReadPlan(b []byte, fsys vfs.FS, file vfs.File, dir string) (*Plan, error) {
	p, err := decodePlan(b, file)
	if err != nil {
		return nil, err
	}
	if err := p.journals.replay(fsys, dir); err != nil {
		return nil, err
	}
	if err := p.checkJournals(&p.journals); err != nil {
		return nil, err
	}
	return p, nil
}

func decodePlan(b []byte, file vfs.File) (*Plan, error) {
	p := new(Plan)
	n, err := binary.Decode(b, binary.BigEndian, &p.planHeader)
	if err != nil || 16*(p.Pages/64+1) > uint64(len(b)-n) {
		return nil, fmt.Errorf("%w: the plan of the conversion is truncated", fault.ErrDamaged)
	}
	p.used, p.leaves, b = newPageSet(p.Pages), newPageSet(p.Pages), b[n:]
	for _, set := range [][]uint64{p.used, p.leaves} {
		n, _ = binary.Decode(b, binary.BigEndian, set) // b is long enough
		b = b[n:]
	}
	p.inline, p.journals.journalLayout = b, p.Journals
	p.snapshot = &snapshot{file, metaPage{pageSize: int(p.PageSize), pages: p.Pages}}
	return p, nil
}

// checkJournals verifies that journals end where they did when the plan was made.
func (p *Plan) checkJournals(j *journals) error {
	if j.lastCommit != p.LastCommit {
		return fmt.Errorf("%w: the journals end with commit %d, but had %d when the conversion began", fault.ErrDamaged, j.lastCommit, p.LastCommit)
	}
	return nil
}

// Range is a part of a file, in bytes.
type Range struct{ At, Length int64 }

// appendRange adds a range to a sorted list, and joins it with an adjacent one.
func appendRange(all []Range, r Range) []Range {
	if n := len(all); n > 0 && all[n-1].At+all[n-1].Length == r.At {
		all[n-1].Length += r.Length
		return all
	}
	return append(all, r)
}

// FreePages returns the ranges of the tree's file that no release reads.
func (p *Plan) FreePages() (free []Range) {
	for id := range p.Pages {
		if !p.used.has(id) {
			free = appendRange(free, Range{int64(id * p.PageSize), int64(p.PageSize)})
		}
	}
	return free
}

// ObsoleteSectors returns the ranges of one of JournalNames that are as good as zeros.
func (p *Plan) ObsoleteSectors(journal int) []Range { return p.journals.obsolete[journal] }
