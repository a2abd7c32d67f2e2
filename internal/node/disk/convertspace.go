package disk

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/paxoskv/paxoskv/internal/node/disk/tree"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// minRelease is the space in bytes that a write of a conversion needs besides its records.
const minRelease = 16 << 10

// conversionRoom returns the space of a tree to the file system. It returns only as much as the log
// takes, and on a full disk only just before a write, so that other programs get little of it.
//
// That space is the end of the tree's file, which has the reserve and the copied leaves, and then
// the free pages and the obsolete sectors of the journals. No release needs any of it.
type conversionRoom struct {
	fs   vfs.FS
	file vfs.File
	// dir is the directory of the log.
	dir string
	// length is that of the file, and unread that of its part which is still needed.
	length, unread int64
	// total is the length that the file and the log may have together; 0 before the first batch.
	total int64
	// unused has the ranges that have not been deallocated yet.
	unused []unusedRange
	// needed is the size of the records of the current batch.
	needed int64
}

// unusedRange is a part of a journal or, without a path, of the tree.
type unusedRange struct {
	path string
	tree.Range
}

// includeReserve extends the tree's file over its reserve, which is beyond its end on Linux. The
// first truncation would otherwise release all of it, and none is due if the last page ends the
// file. The conversion works without this, so it ignores a failure.
func (c *conversion) includeReserve() {
	info := &c.anchor.info
	length := info.Occupied - info.Occupied%anchorBytes
	if length > info.Size && c.anchor.file.Truncate(length) == nil {
		info.Size = length
	}
}

func newConversionRoom(c *conversion) conversionRoom {
	r := conversionRoom{fs: c.fs, file: c.anchor.file, dir: filepath.Dir(c.logOptions.Prefix),
		length: c.anchor.info.Size, unread: c.plan.Unread(c.plan.First())}
	for i, path := range c.journalPaths() {
		for _, sectors := range c.plan.ObsoleteSectors(i) {
			r.unused = append(r.unused, unusedRange{path, sectors})
		}
	}
	for _, pages := range c.plan.FreePages() {
		r.unused = append(r.unused, unusedRange{"", pages})
	}
	return r
}

// advance records that the log durably has all leaves after the unread bytes, and truncates the
// file by as much as the log has grown.
func (r *conversionRoom) advance(unread, logBytes int64) error {
	r.unread = unread
	if r.total == 0 {
		r.total = r.length + logBytes
	}
	return r.truncate(r.total - logBytes)
}

// truncate shortens the file, but keeps its unread part.
func (r *conversionRoom) truncate(length int64) error {
	length = max(length-length%anchorBytes, r.unread)
	if length >= r.length {
		return nil
	}
	r.length = length
	return r.file.Truncate(length)
}

// maxBatch returns a small part of the space that is left, because another program may take what is
// released for a batch.
func (r *conversionRoom) maxBatch() int64 {
	const batches, shortest = 32, 64 << 10
	volume, available := r.fs.Space(r.dir)
	if volume == 0 {
		return maxConversionBatch
	}
	return max((available+r.length-r.unread)/batches, shortest)
}

// retry runs a write, and repeats it while it lacks space and more can be released.
func (r *conversionRoom) retry(attempt func() error) error { return r.retryAfter(attempt(), attempt) }

// retryAfter is retry after a first attempt that has returned err. It is a SpaceWaiter. The amount
// grows, because a released range may have had no blocks.
func (r *conversionRoom) retryAfter(err error, attempt func() error) error {
	for bytes := r.needed + minRelease; vfs.LacksSpace(err) && (r.length > r.unread || len(r.unused) > 0); bytes += bytes / 4 {
		if err := r.release(bytes); err != nil {
			return err
		}
		err = attempt()
	}
	return err
}

// release releases about as many bytes. It syncs, because the blocks may not be available before.
func (r *conversionRoom) release(bytes int64) error {
	wanted := r.length - bytes
	if err := r.truncate(wanted); err != nil {
		return err
	}
	for bytes = r.length - wanted; bytes > 0 && len(r.unused) > 0; r.unused = r.unused[1:] {
		if part := r.unused[0]; part.path != "" || part.At < r.length {
			if err := r.deallocate(part); err != nil && !errors.Is(err, errors.ErrUnsupported) && !vfs.LacksSpace(err) {
				return err
			}
			bytes -= part.Length
		}
	}
	return r.file.Sync()
}

func (r *conversionRoom) deallocate(part unusedRange) error {
	if part.path == "" {
		return r.file.Deallocate(part.At, part.Length)
	}
	return withFile(r.fs, part.path, func(f vfs.File) error { return errors.Join(f.Deallocate(part.At, part.Length), f.Sync()) })
}

// advise adds the next step to the error of a full disk.
func (r *conversionRoom) advise(err error) error {
	if !vfs.LacksSpace(err) {
		return err
	}
	return fmt.Errorf("%w: the conversion to format %d has lost nothing, and continues at the next start; "+
		"stop any program that keeps filling the volume, and free %d MiB on it, or enlarge it",
		ErrNoSpace, format, (r.needed+r.unread/planRatio+maxConversionBatch)>>20+1)
}

// planRatio is the least ratio of the length of a tree to that of its plan.
const planRatio = 16 << 10
