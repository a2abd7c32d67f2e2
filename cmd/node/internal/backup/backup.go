// Package backup reads the keys of a running cluster, with all writes of each transaction or none,
// and writes them in the format of package archive.
package backup

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/entitykey"
	"github.com/paxoskv/paxoskv/internal/request"
	"github.com/paxoskv/paxoskv/term"
)

// Options are the options of Write.
type Options struct {
	// Bucket is the only bucket to save, or nil for all.
	Bucket *string
	// Prefix selects the keys.
	Prefix remote.Prefix
	// Notify receives each notice for the user. It is required.
	Notify func(text string)
}

// Result describes a complete backup.
type Result struct {
	// Keys is the number of saved keys.
	Keys int
	// OmittedDerived is set if a key of an index of entities was left out.
	OmittedDerived bool
}

// backupWriter writes the lines of a backup and counts its keys.
type backupWriter struct {
	cluster *remote.Cluster
	out     *bufio.Writer
	notify  func(text string)
	result  Result
	// prefix selects the keys. targets describes the others that they are tied to.
	prefix  remote.Prefix
	targets []archive.Line
	// readOnly is set if the cluster cannot store a pause of transactions.
	readOnly bool
	fallback remote.Fallback
}

// Write writes a backup. If that fails and to is a regular file, it removes its output, unless the
// members cannot write to their disks. It changes the bucket and the nodes of c.
func Write(ctx context.Context, c *remote.Cluster, to io.Writer, o Options) (Result, error) {
	reports, err := c.Neighbors(ctx)
	if err != nil {
		return Result{}, remote.StepFailed("the backup is incomplete", err)
	}
	c.AddNodes(reports)
	output := newBackupOutput(to)
	b := &backupWriter{cluster: c, out: bufio.NewWriter(output), notify: o.Notify, prefix: o.Prefix,
		readOnly: remote.DisksBlockWrites(reports)}
	if b.readOnly {
		b.notify(readOnlyNotice)
	}
	err = b.saveBuckets(ctx, o.Bucket)
	if err != nil && !b.readOnly { // a part of the last copy is better than nothing
		output.discard()
	}
	return b.result, err
}

// saveBuckets writes the last line, with the count, only if the backup is complete.
func (b *backupWriter) saveBuckets(ctx context.Context, only *string) error {
	all, err := b.cluster.Buckets(ctx)
	if err != nil {
		return remote.StepFailed("the backup is incomplete", err)
	}
	names := slices.Sorted(maps.Keys(all))
	if only != nil {
		names = []string{remote.ResolveBucket(*only, all)}
		if _, exists := all[names[0]]; !exists {
			return remote.StepFailed(fmt.Sprintf("cannot back up %q", *only), request.Failed("unknown_bucket"))
		}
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
			err = b.saveBucket(ctx, name, all[name])
		}
		if err != nil {
			return remote.StepFailed(fmt.Sprintf("the backup is incomplete: bucket %q", name), err)
		}
	}
	last.Targets = b.targets
	if err := errors.Join(last.Write(b.out), b.out.Flush()); err != nil {
		return remote.StepFailed("the backup is incomplete", err)
	}
	return nil
}

func (b *backupWriter) saveBucket(ctx context.Context, name string, bucket remote.Bucket) error {
	if err := b.cluster.UseBucket(name, bucket); err != nil {
		return err
	}
	saved, err := b.saveKeys(ctx)
	if err != nil {
		return err
	}
	err = b.describeTargets(ctx, &saved.targets)
	for config, numbers := range saved.versions {
		if err == nil {
			err = b.saveGaps(ctx, term.Raw(config), numbers)
		}
	}
	return err
}

// list passes the keys of the current bucket that have the prefix to yield.
func (b *backupWriter) list(ctx context.Context, yield func([]request.Entry) error) error {
	return b.cluster.ListPrefix(ctx, b.prefix, true, yield, request.OptTies, request.OptUnstarted)
}

// isDerived reports whether a key of the current bucket belongs to an index of entities.
func (b *backupWriter) isDerived(key any) bool {
	canonical, _ := term.Key(key) // it is a stored key
	return b.cluster.Bucket == bucket.DefaultBucket && entitykey.IsDerived(canonical)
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
	l := archive.Line{Key: new(term.FormatStrict(e.Key)), Ties: archive.TiesOf(e), Rev: new(archive.RevOf(e.Rev)), Bucket: b.cluster.Bucket}
	for _, rev := range e.KeyRevs {
		l.KeyRevs = append(l.KeyRevs, archive.RevOf(rev))
	}
	return l
}

// get reads a key of the current bucket.
func (b *backupWriter) get(ctx context.Context, key any) (request.Entry, error) {
	e, err := b.fallback.Try(func(extended bool) (request.Entry, error) {
		get := request.GetCall(key).With(request.OptRev)
		if extended {
			get = get.With(request.OptTies, request.OptUnstarted)
		}
		return request.EntryOf(b.cluster.Request(ctx, get))
	})
	e.Key = key
	return e, err
}

// saveGaps saves the versions of a Config that are missing below a saved version. The listing
// misses a version that is set after the cursor has passed its position.
func (b *backupWriter) saveGaps(ctx context.Context, config term.Raw, saved []int64) error {
	slices.Sort(saved)
	below := int64(0)
	for _, above := range saved {
		for number := below + 1; number < above; number++ {
			key := archive.VersionKey(config, number)
			if !b.prefix.Selects(key) {
				break
			}
			e, err := b.get(ctx, key)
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
