package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/node/disk/packfs"
	"github.com/paxoskv/paxoskv/internal/node/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Open opens the data directory of the named node, and creates it if necessary. The new incarnation
// is draw, or one above the last incarnation if that is higher. Errors wrap the sentinel errors of
// this package where one applies.
//
// Open verifies only the metadata and the last commit. Load converts an earlier format, verifies
// the rest while it reads the records, and then completes the start. The store is a Repairer.
func Open(dir, name string, draw uint64) (Store, error) {
	if err := makeDirectory(dir); err != nil {
		return nil, wrapError(filepath.Join(dir, FileName), err)
	}
	s, err := openWith(dir, name, draw, defaultOptions(dir))
	if err != nil {
		return nil, err
	}
	return s, nil
}

func makeDirectory(dir string) error {
	err := os.MkdirAll(dir, 0o700)
	if errors.Is(err, fs.ErrExist) {
		_, err = os.Stat(dir) // reports the missing target of a symbolic link
	}
	return err
}

// openWith is Open for an existing directory.
func openWith(dir, name string, draw uint64, o options) (*disk, error) {
	s := newDisk(dir, o)
	if err := s.open(name, draw); err != nil {
		s.Close()
		return nil, wrapError(s.path, err)
	}
	return s, nil
}

func (s *disk) open(name string, draw uint64) error {
	if err := s.lockDirectory(); err != nil {
		return err
	}
	if err := s.createIfEmpty(name, draw); err != nil {
		return err
	}
	s.self.Name = name
	if err := s.openFiles(false); err != nil {
		return err
	}
	s.self, s.incarnation = s.metadata.self, max(draw, s.metadata.incarnation+1)
	if s.self.Name == name {
		return nil
	}
	if !s.isUnused() {
		return fmt.Errorf("%w: it belongs to %s, but this node is %s; start the node under that name or, "+
			"if the nodes of the cluster were renamed, run \"%s rename\" on each directory", ErrOtherNode, s.self.Name, name, progname.Name)
	}
	s.self = paxos.NodeID{Name: name, Incarnation: draw} // for example, the first start had a mistyped name
	return nil
}

// lockDirectory excludes other writers. It must precede any read, because another process could be
// writing.
func (s *disk) lockDirectory() (err error) {
	s.lock, err = s.fs.Open(filepath.Join(s.dir(), lockName), os.O_RDWR|os.O_CREATE)
	if err != nil {
		return err
	}
	return s.lock.Lock(false)
}

// isUnused reports whether the node has never written any state, and so has never been a member,
// promised or voted.
func (s *disk) isUnused() bool {
	if t := s.unconverted(); t != nil {
		return t.IsUnused
	}
	return s.log.IsEmpty() && len(s.metadata.member) == 0 && len(s.metadata.conversion) == 0
}

// openFiles opens the anchor and the log, or a tree, and reads the metadata.
func (s *disk) openFiles(isReadOnly bool) error {
	a := &s.anchor
	if err := a.open(s.fs, s.path, isReadOnly); err != nil {
		return err
	}
	prefix, err := a.logPrefix(s.fs)
	if err != nil {
		return err
	}
	outer, content := s.fs, a.read()
	if content.err != nil {
		return content.err
	}
	o := seglog.Options{FS: s.fs, Prefix: prefix, IsReadOnly: isReadOnly, SegmentBytes: s.segmentBytes}
	a.id, err = s.identify(content, o)
	isTree := errors.Is(err, errNoAnchor)
	if err != nil && !isTree {
		return err
	}
	if err := s.openPackedFiles(prefix, isTree); err != nil {
		return err
	}
	o.FS, o.ID = s.fs, a.id
	if isTree {
		return s.openTree(o)
	}
	if err = s.openConverted(o); err == nil {
		err = s.refuseMixture(s.Marks().Writer)
	}
	if errors.Is(err, ErrDamaged) || s.LostState() != nil {
		if _, refusal := outer.List(filepath.Dir(prefix)); vfs.LacksPermission(refusal) {
			return refusal // the files that seem to be missing may be in the directory
		}
	}
	return err
}

// openPackedFiles makes the anchor the host of the files that the directory cannot take. A tree has
// none yet, because its conversion begins again.
func (s *disk) openPackedFiles(prefix string, isTree bool) error {
	a := &s.anchor
	packed, err := packfs.New(packfs.Options{Outer: s.fs, Host: a.file, RootsAt: anchorRootsAt, IsNew: isTree,
		Prefix: prefix, IsHostMounted: vfs.IsMountPoint(prefix), MaxOpenFiles: s.maxOpenFiles, OnRefusal: s.logRefusal})
	if err != nil {
		return err
	}
	s.fs, a.file, a.packed = packed, packed.Host(), packed
	a.info, err = a.file.Stat()
	return err
}

// openLog opens the log, and reads the metadata.
func (s *disk) openLog(o seglog.Options) (err error) {
	s.log, err = seglog.Open(o)
	if err != nil {
		return err
	}
	s.log.Warn, s.log.OnDamage, s.log.IsAnchored = s.warn, s.onDamage, func() bool { return s.checkAnchor() == nil }
	if s.log.Loss() != nil && len(s.log.State()) == 0 {
		return s.identifyByMarks(o)
	}
	s.metadata, err = decodeMetadata(s.log.State())
	if s.isAwaitingID() { // the last readable metadata may precede the end of the conversion
		s.metadata.conversion = nil
	}
	return err
}
