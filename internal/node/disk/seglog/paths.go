package seglog

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"
	"time"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// A write to an open file succeeds even if the file has been removed, moved or overwritten, but the
// next start would not find it. So Commit checks the files after its sync. There may be thousands,
// so it skips that while their directory is unchanged.

// modifiedResolution exceeds the resolution of the modification times of most file systems. A
// change within that time of an earlier one may leave the directory's time as it is.
const modifiedResolution = 20 * time.Millisecond

// witness is the beginning of a sector of a segment, which an older copy of the file lacks.
type witness struct {
	offset int64
	bytes  [headerBytes]byte
}

func witnessOf(offset int64, sector []byte) witness {
	return witness{offset, [headerBytes]byte(sector)}
}

// checkWitness marks the segment unless the file has a witness, which may be zero.
func (g *segment) checkWitness(w witness) error {
	if w == (witness{}) {
		return nil
	}
	found := witness{offset: w.offset}
	if err := g.read(found.bytes[:], w.offset); err != nil {
		return err
	}
	if found != w {
		g.isOverwritten.Store(true)
		g.mark(g.damaged("it has changed at offset %d while the node was running", w.offset))
	}
	return nil
}

// CheckPath returns fault.ErrMissing unless a path leads to a file. The result is zero if the path
// shows nothing, as when the program has dropped its privileges.
func CheckPath(fsys vfs.FS, path string, file vfs.Identity) (vfs.Info, error) {
	found, err := fsys.Stat(path)
	switch {
	case errors.Is(err, fs.ErrPermission), vfs.IsUnreadable(err):
		return vfs.Info{}, nil
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
		return found, fault.Missing(path + " was removed or moved")
	case err == nil && !file.IsSame(found.Identity):
		return found, fault.Missing(path + " was replaced by another file")
	}
	return found, err
}

// checkTail returns nil if the paths of the log lead to its own directory.
func (l *Log) checkTail() error {
	_, err := CheckPath(l.options.FS, l.tail().path, l.tail().identity)
	if errors.Is(err, fault.ErrMissing) && l.isAnchored() {
		return nil
	}
	return err
}

func (l *Log) isAnchored() bool { return l.IsAnchored != nil && l.IsAnchored() }

// CheckPaths returns fault.ErrMissing if the path of a segment no longer leads to the open file. A
// file that was overwritten is damage, which Reclaim repairs. CheckPaths writes nothing, and may be
// called concurrently with any method.
func (l *Log) CheckPaths() error {
	l.mu.RLock()
	segments, witnesses := make([]*segment, len(l.segments)), make([]witness, len(l.segments))
	for i, g := range l.segments {
		segments[i], witnesses[i] = g, g.witness
	}
	l.mu.RUnlock()
	for i, g := range segments {
		_, err := CheckPath(l.options.FS, g.path, g.identity)
		if err == nil {
			err = g.checkWitness(witnesses[i])
		}
		if err == nil {
			continue
		}
		if l.lookUp(g.number) != nil { // the cleaner may have retired it
			return err
		}
	}
	return nil
}

// CheckComplete returns fault.ErrDamaged if the files are known to lack what the log has committed,
// because a repair is unfinished.
func (l *Log) CheckComplete() error {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for _, g := range l.segments {
		if g.isOverwritten.Load() {
			return g.damaged("it was overwritten while the node was running")
		}
	}
	if len(l.damage.owed) > 0 {
		return fmt.Errorf("%w: records were lost while the node was running, and are not restored yet", fault.ErrDamaged)
	}
	return nil
}

// pathCheck is the last state of the directory that confirm has seen.
type pathCheck struct {
	dir  vfs.Info
	seen time.Time
	// isSettled reports that a check has succeeded after which every change of the directory shows.
	isSettled bool
}

// confirm returns nil if the next start would find all commits.
func (l *Log) confirm() error {
	p := &l.paths
	dir, err := l.options.FS.Stat(l.dir())
	isSame := err == nil && p.dir.Identity != nil && dir.Identity.IsSame(p.dir.Identity) && dir.Modified.Equal(p.dir.Modified)
	if errors.Is(err, fs.ErrPermission) { // the paths of the files show nothing either
		isSame = p.dir.Identity == nil && !p.seen.IsZero()
	}
	if isSame && p.isSettled {
		return nil
	}
	if !isSame {
		*p = pathCheck{dir: dir, seen: time.Now()}
	}
	isLate := time.Since(p.seen) >= modifiedResolution
	err = l.CheckPaths()
	p.isSettled = isLate && err == nil
	return err
}
