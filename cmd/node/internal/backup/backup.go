// Package backup writes keys in the format of package archive. It reads them from a running
// cluster, with all writes of each transaction or none, or from the directories of stopped nodes.
package backup

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// Options are the options of Write and Salvage.
type Options struct {
	// Bucket is the only bucket to save, or nil for all.
	Bucket *string
	// Prefix selects the keys.
	Prefix remote.Prefix
	// OtherNotations are prefixes that the user may have meant. The backup fails if Prefix selects
	// no key, and one of them does.
	OtherNotations []any
	// Notify receives each notice for the user. It is required.
	Notify func(text string)
}

// Result describes a backup whose last line was written.
type Result struct {
	// Keys is the number of saved keys.
	Keys int
}

// A source reads the current bucket of a backupWriter.
type source interface {
	// saveKeys writes the selected keys.
	saveKeys(context.Context) (*references, error)
	// get reads a key, or fails with the reason not_found.
	get(ctx context.Context, key any) (request.Entry, error)
	// hasKeyWith reports whether a key begins with one of the terms, even outside the prefix.
	hasKeyWith(ctx context.Context, starts ...any) (bool, error)
}

// backupWriter writes the lines of a backup and counts its keys.
type backupWriter struct {
	out    *bufio.Writer
	notify func(text string)
	result Result
	// bucket is the name of the current bucket.
	bucket string
	// prefix selects the keys. targets describes the others that they are tied to.
	prefix  remote.Prefix
	targets []archive.Line
	// splitsEntities is set by noteSplitEntities.
	splitsEntities bool
	// omittedDerived is set if a key of an index of entities was left out.
	omittedDerived bool
	// notations are Options.OtherNotations, and usedNotation is the first that has keys, or nil.
	notations    []any
	usedNotation any
}

func newBackupWriter(to *backupOutput, o Options) *backupWriter {
	return &backupWriter{out: bufio.NewWriter(to), notify: o.Notify, prefix: o.Prefix, notations: o.OtherNotations}
}

// saveBuckets writes the last line, with the count, only if it has read all buckets.
func (b *backupWriter) saveBuckets(ctx context.Context, from source, all map[string]remote.Bucket, only *string) error {
	names := slices.Sorted(maps.Keys(all))
	if only != nil {
		name := remote.ResolveBucket(*only, all)
		if _, exists := all[name]; !exists {
			return fmt.Errorf("no backup was written: there is no bucket %q, only %q; check --bucket", *only, names)
		}
		names = []string{name}
	}
	last := archive.Line{Keys: &b.result.Keys}
	for _, name := range names {
		var err error
		if len(names) > 1 {
			err = archive.Line{Bucket: name, Kind: archive.Kind(all[name].Kind)}.Write(b.out)
		} else if name != bucket.DefaultBucket {
			last.Bucket, last.Kind = name, archive.Kind(all[name].Kind)
		}
		if err == nil {
			err = b.saveBucket(ctx, from, name)
		}
		if err != nil {
			return remote.StepFailed(fmt.Sprintf("the backup has failed: bucket %q", name), err)
		}
	}
	last.Targets, last.SplitsEntities = b.targets, b.splitsEntities
	if err := errors.Join(last.Write(b.out), b.out.Flush()); err != nil {
		return remote.StepFailed("the backup has failed", err)
	}
	return nil
}

func (b *backupWriter) saveBucket(ctx context.Context, from source, name string) error {
	b.bucket = name
	saved, err := from.saveKeys(ctx)
	if err == nil {
		err = b.saveCasts(ctx, from, saved)
	}
	if err != nil {
		return err
	}
	if err := b.noteSplitEntities(ctx, from, saved.roles); err != nil {
		return err
	}
	if err := b.noteUsedNotation(ctx, from); err != nil {
		return err
	}
	err = b.describeTargets(ctx, from, &saved.targets)
	for config, numbers := range saved.versions {
		if err == nil {
			err = b.saveGaps(ctx, from, term.Raw(config), numbers)
		}
	}
	return err
}

// roleOf returns the role of a key of the current bucket.
func (b *backupWriter) roleOf(key any) archive.Role {
	if b.bucket != bucket.DefaultBucket {
		return archive.Ordinary
	}
	canonical, _ := term.Key(key) // it is a stored key
	return archive.RoleOf(canonical)
}

func (b *backupWriter) save(e request.Entry) error {
	b.result.Keys++
	return b.lineWithValue(e).Write(b.out)
}

func (b *backupWriter) lineWithValue(e request.Entry) archive.Line {
	l := b.lineOf(e)
	l.Value = new(term.FormatStrict(e.Value))
	return l
}

// lineOf returns the line of an entry, without its value.
func (b *backupWriter) lineOf(e request.Entry) archive.Line {
	l := archive.Line{Key: new(term.FormatStrict(e.Key)), Ties: archive.TiesOf(e), Rev: new(archive.RevOf(e.Rev)), Bucket: b.bucket}
	for _, rev := range e.KeyRevs {
		l.KeyRevs = append(l.KeyRevs, archive.RevOf(rev))
	}
	return l
}

// saveGaps saves the versions of a Config that are missing below a saved version. The listing
// misses a version that is set after the cursor has passed its position.
func (b *backupWriter) saveGaps(ctx context.Context, from source, config term.Raw, saved []int64) error {
	slices.Sort(saved)
	below := int64(0)
	for _, above := range saved {
		for number := below + 1; number < above; number++ {
			key := archive.VersionKey(config, number)
			if !b.prefix.Selects(key) {
				break
			}
			e, err := from.get(ctx, key)
			if request.ReasonOf(err) == "not_found" {
				break
			} else if err != nil {
				return err
			}
			if err := b.save(e); err != nil {
				return err
			}
		}
		below = above
	}
	return nil
}
