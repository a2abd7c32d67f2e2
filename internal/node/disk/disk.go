package disk

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync/atomic"
	"syscall"

	"github.com/paxoskv/paxoskv/internal/node/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

const (
	// FileName is the name of the anchor in a data directory. It may be a symbolic link, and the
	// log is then beside its target. If the target is missing, as on an unmounted disk, opening
	// fails instead of starting empty.
	FileName = "paxoskv.db"
	lockName = "lock"
	// format is the format of the files that this version writes.
	format = 7
)

// options are what tests vary.
type options struct {
	fs vfs.FS
	// segmentBytes is that of seglog.Options.
	segmentBytes int64
	// maxOpenFiles is that of packfs.Options.
	maxOpenFiles int64
}

// descriptorShare is the ratio of the process's file descriptors to those that the log may take.
const descriptorShare = 4

func defaultOptions(dir string) options {
	template, _ := filepath.Abs(filepath.Join(dir, FileName)) // opening the anchor reports an error
	return options{fs: vfs.OS{Template: template}, segmentBytes: 0, maxOpenFiles: vfs.MaxOpenFiles() / descriptorShare}
}

// disk is a Store in a data directory.
type disk struct {
	options
	// path is that of the anchor, as the caller has spelled it.
	path   string
	logger *slog.Logger
	lock   vfs.File
	anchor anchor
	log    *seglog.Log
	// conversion is nil unless one is due. Until then it changes log and anchor.
	conversion atomic.Pointer[conversion]
	// metadata is what the log has, or will have after the next commit.
	metadata metadata

	// self and incarnation are those of this start.
	self        paxos.NodeID
	incarnation uint64
	// isLoaded reports that Load has succeeded. Unless there is a LostState, the incarnation is
	// then durable.
	isLoaded, isClosed  bool
	isInterrupted       atomic.Bool
	marks, capabilities sideFile
	condition           conditionRecord
	warnings            warningLimit
	// hasLostAccess reports that Reclaim has found the files forbidden.
	hasLostAccess atomic.Bool

	// failed is the first error, after which nothing is written.
	failed error
}

func newDisk(dir string, o options) *disk {
	return &disk{
		options:      o,
		path:         filepath.Join(dir, FileName),
		logger:       slog.New(slog.DiscardHandler),
		marks:        sideFile{path: filepath.Join(dir, MarksName)},
		capabilities: sideFile{path: filepath.Join(dir, CapabilitiesName), durable: true},
		condition:    conditionRecord{file: sideFile{path: filepath.Join(dir, ScrubName)}},
	}
}

func (s *disk) dir() string { return filepath.Dir(s.path) }

// wrapError prefixes an error with the file name, and maps system errors to the sentinel errors.
func wrapError(path string, err error) error {
	switch {
	case vfs.LacksPermission(err), errors.Is(err, syscall.ENOTDIR):
		err = fmt.Errorf("%w: %w", ErrNotWritable, err)
	case vfs.LacksSpace(err) && !errors.Is(err, ErrNoSpace): // the log states its own need
		err = fmt.Errorf("%w: %w; free 1 MiB on its volume, or enlarge the volume", ErrNoSpace, err)
	}
	return fmt.Errorf("%s: %w", path, err)
}

// A Logging is a Store that logs.
type Logging interface {
	// SetLogger must precede Load.
	SetLogger(*slog.Logger)
}

// SetLogger implements Logging.
func (s *disk) SetLogger(logger *slog.Logger) { s.logger = logger }

// warn logs a problem that does not stop the log.
func (s *disk) warn(err error) {
	s.warnings.log(s.logger, "the data directory has a problem, but the node continues; check the disk and the directory", err)
}

// logRefusal logs why the log creates no more files.
func (s *disk) logRefusal(err error) {
	s.logger.Info("the node cannot create files in its data directory, and stores new data in "+FileName, "err", err)
}

// Self implements Store.
func (s *disk) Self() paxos.NodeID { return s.self }

// Incarnation implements Store.
func (s *disk) Incarnation() uint64 { return s.incarnation }

// Runs implements Store.
func (s *disk) Runs() []paxos.Run { return s.metadata.runs }

// HadIntents implements Store.
func (s *disk) HadIntents() bool { return s.metadata.hadIntents }

// checkUsable returns an error if the store is closed or has failed.
func (s *disk) checkUsable() error {
	switch {
	case s.isClosed:
		return ErrClosed
	case s.failed != nil:
		return fmt.Errorf("%w: %w", ErrFailed, s.failed)
	}
	return nil
}

// checkWritable is checkUsable, and completes the start if Load has not.
func (s *disk) checkWritable() error {
	if !s.isLoaded {
		return s.Load(func(paxos.Write) {})
	}
	return s.checkUsable()
}

// fail records a non-nil err as the store's permanent failure, and returns that failure.
func (s *disk) fail(err error) error {
	if err != nil {
		s.failed = wrapError(s.path, err)
	}
	return s.failed
}
