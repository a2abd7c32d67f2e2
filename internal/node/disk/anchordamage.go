package disk

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/packfs"
	"github.com/paxoskv/paxoskv/internal/node/disk/seal"
	"github.com/paxoskv/paxoskv/internal/node/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// Each header of the log has its ID, so a damaged anchor is written again. That must never happen
// to a tree, to the anchor of another log or format, or to a foreign file.

// identify returns the ID of the log of an anchor that may be damaged, or errNoAnchor.
func (s *disk) identify(b anchorBlock, o seglog.Options) (uint64, error) {
	size := s.anchor.info.Size
	id, err := b.id()
	// A tree may have all but the first sector of an anchor, but it is longer.
	if !b.hasStub() && (!b.hasMagic() || size > anchorBytes) {
		err = errNoAnchor
	}
	isDamaged := err == errNoID || err == errNoAnchor && b.isRemainsOfAnchor(size)
	// A longer file may have had packed segments or a tree, so only a Reader may skip it.
	isUnknown := !isDamaged && err == errNoAnchor && o.IsReadOnly && size > anchorBytes && b.hasNoOtherContent()
	if !isDamaged && !isUnknown {
		return id, err
	}
	o.FS = s.withPackedFiles(o.Prefix)
	found, findErr := seglog.FindID(o)
	if findErr != nil || found == 0 || !b.mayBelongTo(found) {
		return 0, cmp.Or(findErr, err)
	}
	if isUnknown {
		s.anchor.loss = fmt.Errorf("%w: %s was overwritten, and may have had records", ErrDamaged, filepath.Base(s.anchor.path))
	}
	return found, nil
}

// withPackedFiles returns the file system with the files in the anchor, if their list is readable.
func (s *disk) withPackedFiles(prefix string) vfs.FS {
	packed, err := packfs.New(packfs.Options{Outer: s.fs, Host: s.anchor.file, RootsAt: anchorRootsAt, Prefix: prefix})
	if err != nil {
		return s.fs
	}
	return packed
}

// isRemainsOfAnchor reports whether a file with a wrong first sector is an anchor with bad sectors.
// It is one if it has the length of an anchor or the magic, and no content of anything else.
func (b anchorBlock) isRemainsOfAnchor(size int64) bool {
	return (size == anchorBytes || b.hasMagic()) && b.hasNoOtherContent()
}

// hasNoOtherContent reports whether the first sector is blank, unreadable or nearly an anchor's.
func (b anchorBlock) hasNoOtherContent() bool {
	differences := 0
	for i, c := range b.bytes[:vfs.SectorSize] {
		if c != anchorStub[i] {
			differences++
		}
	}
	return differences <= 1 || vfs.IsFiller(b.bytes) || bytes.Count(b.bytes[:vfs.SectorSize], []byte{0}) == vfs.SectorSize
}

// mayBelongTo reports whether a damaged anchor has no sign of another log or format.
func (b anchorBlock) mayBelongTo(id uint64) bool {
	if found, err := b.id(); err != errNoID {
		return err == nil && found == id
	}
	const formatEnd = seal.Length + 8
	found, expected := b.trailer(), anchorBlock{bytes: anchorContent(id)}.trailer()
	hasChecksum := bytes.Equal(found[:seal.Length], expected[:seal.Length])
	return !b.hasMagic() || hasChecksum || bytes.Equal(found[seal.Length:formatEnd], expected[seal.Length:formatEnd])
}

// firstDamage returns the offset of the first wrong sector of the anchor of a log, or -1.
func (b anchorBlock) firstDamage(id uint64) int64 {
	expected := anchorContent(id)
	for at := int64(0); at < anchorBytes; at += vfs.SectorSize {
		sector := b.bytes[at:][:vfs.SectorSize]
		// A root may be written at this moment, so its sectors must only be readable.
		if vfs.IsFiller(sector) || !slices.Contains(anchorRootsAt, at) && !bytes.HasPrefix(expected[at:], sector) {
			return at
		}
	}
	return -1
}

// checkAnchor returns ErrMissing if the path no longer leads to the anchor. If the file has
// changed, it verifies it. It may be called concurrently with any method.
func (s *disk) checkAnchor() error {
	a := &s.anchor
	found, err := seglog.CheckPath(s.fs, a.path, a.info.Identity)
	if err != nil {
		return err
	}
	last := a.verified.Load()
	if last != nil && (found.Identity == nil || found.Size == last.Size && found.Modified.Equal(last.Modified)) {
		return nil
	}
	if err := s.verifyAnchor(); err != nil {
		return err
	}
	a.verified.Store(new(found))
	return nil
}

// verifyAnchor reads the anchor, and notes it if that is corrupt. It returns ErrDamaged if the file
// was overwritten by another anchor or a tree, or has lost its packed files.
func (s *disk) verifyAnchor() error {
	a := &s.anchor
	b := a.read()
	at := b.firstDamage(a.id)
	if b.err != nil || at < 0 {
		return b.err
	}
	info, err := a.file.Stat()
	if err != nil {
		return err
	}
	id, err := b.id()
	isOther := err != errNoID && id != a.id
	if isOther || info.Size > anchorBytes || info.Size < anchorBytes && a.packed.HasRoot() {
		return fmt.Errorf("%w: %s was overwritten while the node was running; %s", ErrDamaged, filepath.Base(a.path), fault.ResetAdvice)
	}
	if !a.isDamaged.Swap(true) {
		cause := cmp.Or(b.damage, errors.New("its content is wrong"))
		s.onDamage(fmt.Errorf("%w: %s: the sector at offset %d: %v", ErrDamaged, filepath.Base(a.path), at, cause))
	}
	return nil
}

// confirmAnchor returns nil if the next start would find the anchor.
func (s *disk) confirmAnchor() error {
	if err := s.checkAnchor(); err != nil {
		return err
	}
	return s.repairAnchor()
}

// repairAnchor writes a damaged anchor again. Each sector is then either as before, or right.
func (s *disk) repairAnchor() error {
	a := &s.anchor
	if !a.isDamaged.Load() {
		return nil
	}
	content := anchorContent(a.id)
	for _, at := range anchorRootsAt {
		copy(content[at:], a.packed.RootSector())
	}
	// One write of the whole block, because a device cannot change a part of an unreadable one.
	err := writeAndSync(a.file, content, 0)
	if vfs.LacksSpace(err) { // the log is intact, so a later call can do it
		return nil
	}
	a.isDamaged.Store(err != nil)
	return err
}
