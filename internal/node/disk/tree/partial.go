package tree

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/seal"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

var errUnreadableRecord = fmt.Errorf("%w: the record is unreadable", fault.ErrDamaged)

// A Partial is the readable part of a damaged tree and its journals. It keeps the position of each
// vote in memory. It is not safe for concurrent use.
type Partial struct {
	// Self is the member ID, and Member the member state, or nil.
	Self   paxos.NodeID
	Member *paxos.MemberState
	// Slots has the intact states of slots. A slot may have several.
	Slots []paxos.SlotState
	// LostState is why any part of the state may be missing or outdated. If it is nil, the damage
	// affects only the keys for which Record fails.
	LostState error

	tree  Tree
	index valueIndex
	// damaged has the keys of which a vote is known to be damaged.
	damaged map[paxos.Key]bool
	// nameSums has, for each damaged value, the checksum of its name if only that is damaged.
	nameSums map[uint32]bool
}

// OpenPartial reads a directory as Open and Load do, but skips damage. It fails if it cannot tell
// to which node the directory belongs.
func OpenPartial(fsys vfs.FS, file vfs.File, dir string) (*Partial, error) {
	p := newPartial()
	snapshots, err := p.readSnapshots(fillingFile{file})
	if err != nil {
		return nil, err
	}
	a, err := p.readAbout(snapshots)
	if err != nil {
		return nil, err
	}
	p.readJournals(fsys, dir)
	p.noteLoss(p.tree.readMember(a))
	p.Self, p.Member = p.tree.Self, p.tree.Member
	for _, s := range snapshots {
		indexer := p.newIndexer(s)
		err := s.walkBucket(keysBucket, indexer)
		p.noteLoss(err)
		if err == nil {
			indexer.finish()
			break
		}
	}
	return p, nil
}

func newPartial() *Partial {
	p := &Partial{index: newValueIndex(), damaged: make(map[paxos.Key]bool), nameSums: make(map[uint32]bool)}
	p.tree.values = &p.index
	return p
}

// noteLoss records the first error as the LostState.
func (p *Partial) noteLoss(err error) { p.LostState = cmp.Or(p.LostState, err) }

// readSnapshots returns the snapshots of the intact meta pages, the newer one first.
func (p *Partial) readSnapshots(file vfs.File) (all []*snapshot, _ error) {
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	_, damage := lastMeta(file)
	p.noteLoss(damage)
	add := func(at int, id uint64) {
		if m, err := readMeta(file, int64(at), id); err == nil && m.pageSize*int(id) == at {
			m.pages = min(m.pages, uint64(info.Size)/uint64(m.pageSize))
			all = append(all, &snapshot{file, m})
		}
	}
	add(0, 0)
	for pageSize := minPageSize; pageSize <= maxPageSize; pageSize *= 2 {
		add(pageSize, 1)
	}
	if len(all) == 0 {
		return nil, damage
	}
	slices.SortFunc(all, func(a, b *snapshot) int { return cmp.Compare(b.transaction, a.transaction) })
	return all, nil
}

// readAbout reads the about bucket. What the newest snapshot lacks comes from the one before.
func (p *Partial) readAbout(snapshots []*snapshot) (about, error) {
	t, a := &p.tree, make(about)
	t.snapshot = snapshots[0]
	err := t.snapshot.walkBucket(aboutBucket, a)
	if err = cmp.Or(err, t.readSum(a)); err != nil {
		p.noteLoss(err)
		for _, earlier := range snapshots[1:] {
			_ = earlier.walkBucket(aboutBucket, a) // the checks below find what is missing
		}
	}
	if err = t.readLayout(a); errors.Is(err, fault.ErrFormat) {
		return nil, err
	}
	p.noteLoss(err)
	if v, _ := a.get(nodeName); !t.readNode(v) {
		return nil, errUnreadableNode
	}
	return a, nil
}

// noteDamaged records the name of a value that fails its checksum, and reports whether that
// identifies its key.
func (p *Partial) noteDamaged(name, sealed []byte) (isIdentified bool) {
	if name[0] != kindKey && name[0] != kindLong {
		return false
	}
	key, part, _, err := splitRecord(name, sealed[min(len(sealed), seal.Length):])
	isVote := part == partHeld || part == partProvisional
	if err == nil && isVote {
		p.damaged[key] = true
	}
	return err == nil && (isVote || part == partPromise)
}

// DamagedKeys returns the keys that are known to have a damaged vote. The damage may extend to the
// keys themselves.
func (p *Partial) DamagedKeys() []paxos.Key { return slices.Sorted(maps.Keys(p.damaged)) }

// Has reports whether a key has an intact vote, or is one of DamagedKeys.
func (p *Partial) Has(key paxos.Key) (bool, error) {
	if p.damaged[key] {
		return true, nil
	}
	return p.tree.Has(key)
}

// EachKey calls f once for each key for which Has is true, until f fails.
func (p *Partial) EachKey(f func(paxos.Key) error) error {
	for _, key := range p.DamagedKeys() {
		if err := f(key); err != nil {
			return err
		}
	}
	return p.tree.EachKey(func(key paxos.Key) error {
		if p.damaged[key] {
			return nil
		}
		return f(key)
	})
}

// Record is Tree.Record. If there is a sign of damage to this key, it returns fault.ErrDamaged with
// the intact votes, which may be outdated.
func (p *Partial) Record(key paxos.Key) (paxos.KeyRecord, error) {
	record, err := p.tree.Record(key)
	if err == nil && (p.damaged[key] || p.mayBeDamaged(key, partHeld) || p.mayBeDamaged(key, partProvisional)) {
		err = errUnreadableRecord
	}
	return record, err
}

// mayBeDamaged reports whether a part of a record may be among the damage without a known key.
func (p *Partial) mayBeDamaged(key paxos.Key, part byte) bool {
	name := recordName(key, part)
	if p.tree.journals.has(name) {
		return false
	}
	if at, isFound := p.index.positionOf(name); isFound {
		return at.isMisplaced && p.LostState != nil
	}
	return p.nameSums[checksumOfName(name)] || part == partHeld && p.index.isInGap(name)
}
