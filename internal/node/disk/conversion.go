package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"sync/atomic"

	"github.com/paxoskv/paxoskv/internal/node/disk/seal"
	"github.com/paxoskv/paxoskv/internal/node/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/node/disk/tree"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// A conversion turns a directory with a tree into one with a log, without room for a second copy.
// Each step is durable before the next one begins:
//
//  1. Verify the tree, and sync it and its journals.
//  2. Write the anchor without its first sector, which is all that the tree uses of its first page.
//     Write the plan, which lists the leaves, and an empty log under a temporary name.
//  3. Write that sector. Until then every release can open the directory, and a start begins again
//     at step 1. Afterwards earlier releases refuse it, and a start resumes.
//  4. Give the log its name. So a log beside a tree is never the remains of a conversion.
//  5. Copy the leaves from the end of the file backward, and then the journals. Each batch has its
//     position in the log's state. The file is truncated behind it (convertspace.go).
//  6. Remove the journals and the rest of the tree, and then the plan.
//
// The tree's file keeps its name and becomes the anchor, so no release ever takes the directory for
// empty, and a symbolic link to the file stays valid.

const (
	// planSuffix and newLogSuffix follow the prefix of the log in the paths of step 2.
	planSuffix, newLogSuffix = ".plan", ".new"
	// shrinkingSuffix is that of a copy of the tree that release 0.6 may have left.
	shrinkingSuffix = ".shrinking"
	// verifiedPercent is the progress after step 1.
	verifiedPercent = 25
)

// conversion is a conversion that is due or running.
type conversion struct {
	*disk
	// logOptions has the ID of the log from step 2 on.
	logOptions   seglog.Options
	isLogStarted bool
	// tree is nil after step 3.
	tree *tree.Tree
	plan *tree.Plan
	room conversionRoom
	// bytes is the size of the files at the start.
	bytes   int64
	percent atomic.Int64
}

// run does the remaining steps. The log is then open, and not loaded.
func (c *conversion) run() error {
	if c.tree != nil {
		if err := c.begin(); err != nil {
			return err
		}
	}
	if len(c.metadata.conversion) > 0 {
		if err := c.copyAll(); err != nil {
			return err
		}
	}
	if err := c.removeTree(); err != nil {
		return err
	}
	return c.reopenLog()
}

// begin does steps 1 to 4.
func (c *conversion) begin() error {
	if err := c.verify(); err != nil {
		return err
	}
	c.logOptions.ID = rand.Uint64()
	if !c.tree.IsUnused {
		c.metadata.conversion = c.plan.First().Append(nil)
	}
	newLog, anchor := c.logOptions, anchorContent(c.logOptions.ID)
	newLog.Prefix += newLogSuffix
	for _, step := range []func() error{
		func() error { return writeAndSync(c.anchor.file, anchor[vfs.SectorSize:], vfs.SectorSize) },
		func() error { return writeFile(c.fs, c.planPath(), seal.Add(c.planLabel(), c.plan.Append(nil))) },
		func() error { return seglog.Create(newLog, c.metadata.encode()) },
		func() error { return writeAndSync(c.anchor.file, anchor[:vfs.SectorSize], 0) },
	} {
		if err := c.room.retry(step); err != nil {
			return c.room.advise(err)
		}
	}
	c.tree, c.anchor.id = nil, c.logOptions.ID
	if err := c.nameLog(); err != nil {
		return err
	}
	return c.reopenLog()
}

// verify does step 1. A killed node may have left its last commit unsynced.
func (c *conversion) verify() (err error) {
	c.plan, err = c.tree.Plan(func(verified int64) error {
		c.percent.Store(verifiedPercent * verified / c.bytes)
		return c.checkInterrupt()
	})
	if err != nil {
		return err
	}
	c.includeReserve()
	if err := c.anchor.file.Sync(); err != nil {
		return err
	}
	for _, path := range c.journalPaths() {
		if err := withFile(c.fs, path, vfs.File.Sync); err != nil && !errors.Is(err, fs.ErrNotExist) { // format 1 has none
			return err
		}
	}
	c.room = newConversionRoom(c)
	return removeIfPresent(c.fs, c.logOptions.Prefix+shrinkingSuffix)
}

// nameLog does step 4, unless that is done.
func (c *conversion) nameLog() error {
	prefix := c.logOptions.Prefix
	if segments, err := seglog.Segments(c.fs, prefix); err != nil || len(segments) > 0 {
		return err
	}
	if err := c.anchor.file.Sync(); err != nil { // the last start may have been killed in step 3
		return err
	}
	err := c.fs.Rename(seglog.FirstSegment(prefix+newLogSuffix), seglog.FirstSegment(prefix))
	if errors.Is(err, fs.ErrNotExist) {
		return nil // opening the log reports what is missing
	}
	return err
}

// readPlan reads what step 2 has written, unless this start has done that step.
func (c *conversion) readPlan() error {
	if c.plan != nil {
		return nil
	}
	encoded, err := c.readEncodedPlan()
	if err != nil {
		return err
	}
	c.plan, err = tree.ReadPlan(encoded, c.fs, c.anchor.file, c.dir())
	if err == nil {
		c.room = newConversionRoom(c)
	}
	return err
}

func (c *conversion) readEncodedPlan() ([]byte, error) {
	sealed, err := readFile(c.fs, c.planPath())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errMissingPlan(c.planPath())
	} else if vfs.IsUnreadable(err) {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	} else if err != nil {
		return nil, err
	}
	encoded, isIntact := seal.Strip(c.planLabel(), sealed)
	if !isIntact {
		return nil, fmt.Errorf("%w: checksum mismatch in %s", ErrDamaged, filepath.Base(c.planPath()))
	}
	return encoded, nil
}

func errMissingPlan(path string) error {
	return fmt.Errorf("%w: its conversion is unfinished, but %s is missing; put that file back", ErrDamaged, filepath.Base(path))
}

// removeTree does step 6.
func (c *conversion) removeTree() error {
	if err := c.startLog(); err != nil { // the last batch may be unsynced
		return err
	}
	for _, path := range c.journalPaths() {
		if err := removeIfPresent(c.fs, path); err != nil {
			return err
		}
	}
	if err := c.anchor.file.Truncate(anchorBytes); err != nil {
		return err
	}
	if err := errors.Join(c.anchor.file.Sync(), c.fs.SyncDir(c.dir())); err != nil {
		return err
	}
	if err := c.log.Start(true); err != nil { // takes the reserve before another program takes the space
		return err
	}
	if err := c.fs.Remove(c.planPath()); err != nil {
		return err
	}
	return c.fs.SyncDir(filepath.Dir(c.planPath()))
}

// startLog loads the log and makes it durable, unless that is done.
func (c *conversion) startLog() error {
	if c.isLogStarted {
		return nil
	}
	if err := c.log.Load(func(*seglog.Record) error { return c.checkInterrupt() }); err != nil {
		return err
	}
	if loss := c.log.Loss(); loss != nil { // the tree no longer has what the log has lost
		return loss
	}
	if err := c.fs.SyncDir(filepath.Dir(c.logOptions.Prefix)); err != nil { // step 4 may be unsynced
		return err
	}
	c.log.AwaitSpace, c.isLogStarted = c.room.retryAfter, true
	return c.log.Start(false)
}

// reopenLog opens the log, and reads the metadata again.
func (c *conversion) reopenLog() error {
	if c.log != nil {
		if err := c.log.Close(); err != nil {
			return err
		}
	}
	c.isLogStarted = false
	return c.openLog(c.logOptions)
}

func (c *conversion) checkInterrupt() error {
	if c.isInterrupted.Load() {
		return ErrClosed
	}
	return nil
}

func (c *conversion) planPath() string { return c.logOptions.Prefix + planSuffix }

// planLabel makes the plan of another conversion fail its checksum.
func (c *conversion) planLabel() []byte { return binary.BigEndian.AppendUint64(nil, c.logOptions.ID) }

func (c *conversion) journalPaths() (paths []string) {
	for _, name := range tree.JournalNames {
		paths = append(paths, filepath.Join(c.dir(), name))
	}
	return paths
}
