package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/entitykey"
	"github.com/paxoskv/paxoskv/internal/request"
	"github.com/paxoskv/paxoskv/term"
)

const backupHelp = `
Writes the keys and values of all buckets to standard output, as one line of JSON per key and a last line with
the count. The nodes keep running. The backup contains every key that exists throughout the backup, and may contain
keys that are put or erased while it runs. It has all writes of a transaction or none; transactions with several
writes wait only for a moment. Restore it with "./node restore":

  ./node backup > keys.json
  ./node restore < keys.json

If the node stops, the backup continues on another. A backup that fails removes its output from a file.
A bucket is written once it is complete. Until then, a large one waits in a temporary file in $TMPDIR.
It omits the index of entities, which their hosts rebuild after a restore.`

func backupCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("json")
	c := clusterCommand(a, "backup", "write all keys and values to standard output", backupHelp, nil)
	c.Args = rejectFileArg("a backup is written to standard output: ./node backup >")
	var flag prefixFlag
	flag.addTo(c)
	c.RunE = func(c *cobra.Command, _ []string) error {
		prefix, err := flag.parse(s)
		if err != nil {
			return err
		}
		only := a.bucketFlag(c)
		return a.withClient(c.Context(), func() error { return a.backup(c.Context(), only, prefix, os.Stdout) })
	}
	a.addBucketFlag(c)
	c.Flags().Lookup("bucket").Usage = "save only this `BUCKET` (default all)"
	c.Flags().Lookup("output").Hidden = true
	return c
}

// bucketFlag returns the value of --bucket, or nil if the flag was not given.
func (a *remoteCommand) bucketFlag(c *cobra.Command) *string {
	if name := a.Bucket; c.Flags().Changed("bucket") {
		return &name
	}
	return nil
}

// backupWriter writes the lines of a backup and counts its keys.
type backupWriter struct {
	*remoteCommand
	out  *bufio.Writer
	keys int
	// omittedDerived is set once a key of an index of entities was left out.
	omittedDerived bool
	// prefix selects the keys. targets describes the others that they are tied to.
	prefix  keyPrefix
	targets []archive.Line
	// readOnly is set if the cluster cannot store a pause of transactions.
	readOnly bool
	fallback remote.Fallback
}

// backup writes the keys with a prefix of all buckets, or of the bucket only.
func (a *remoteCommand) backup(ctx context.Context, only *string, prefix keyPrefix, to io.Writer) error {
	reports, err := a.Neighbors(ctx)
	if err != nil {
		return withPrefix("the backup is incomplete", err)
	}
	a.AddNodes(reports)
	output := newBackupOutput(to)
	b := &backupWriter{remoteCommand: a, out: bufio.NewWriter(output), prefix: prefix, readOnly: remote.DisksBlockWrites(reports)}
	if b.readOnly {
		fmt.Fprintln(os.Stderr, readOnlyNotice)
	}
	err = b.saveBuckets(ctx, only)
	if err != nil && !b.readOnly { // a part of the last copy is better than nothing
		output.discard()
	}
	if err == nil && b.keys == 0 && prefix.term != nil {
		fmt.Fprintln(os.Stderr, "node: the backup is empty, because", b.explainEmpty())
	}
	return err
}

// explainEmpty returns the cause of a backup of a prefix that has no keys.
func (b *backupWriter) explainEmpty() string {
	prefix := term.FormatStrict(b.prefix.term)
	if b.omittedDerived {
		return fmt.Sprintf("the keys that begin with %s belong to the index of entities, which hosts rebuild: save {paxos_kv_entity} instead", prefix)
	}
	return fmt.Sprintf("no key begins with %s: %s", prefix, prefixAdvice)
}

// saveBuckets writes the last line, with the count, only if the backup is complete.
func (b *backupWriter) saveBuckets(ctx context.Context, only *string) error {
	all, err := b.Buckets(ctx)
	if err != nil {
		return withPrefix("the backup is incomplete", err)
	}
	names := slices.Sorted(maps.Keys(all))
	if only != nil {
		names = []string{remote.ResolveBucket(*only, all)}
		if _, exists := all[names[0]]; !exists {
			return withPrefix(fmt.Sprintf("cannot back up %q", *only), outcomes["unknown_bucket"])
		}
	}
	last := archive.Line{Keys: &b.keys}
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
			return withPrefix(fmt.Sprintf("the backup is incomplete: bucket %q", name), err)
		}
	}
	last.Targets = b.targets
	if err := errors.Join(last.Write(b.out), b.out.Flush()); err != nil {
		return withPrefix("the backup is incomplete", err)
	}
	return nil
}

// withPrefix prefixes the message of an error, and keeps its exit status.
func withPrefix(prefix string, err error) error {
	var o outcome
	err = explain(err)
	if errors.As(err, &o) {
		o.text = prefix + ": " + o.text
		return o
	}
	return fmt.Errorf("%s: %w", prefix, err)
}

func (b *backupWriter) saveBucket(ctx context.Context, name string, bucket remote.Bucket) error {
	if err := b.useBucket(name, bucket); err != nil {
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
	return b.listPrefix(ctx, b.prefix, true, yield, request.OptTies, request.OptUnstarted)
}

// isDerived reports whether a key of the current bucket belongs to an index of entities.
func (b *backupWriter) isDerived(key any) bool {
	canonical, _ := term.Key(key) // it is a stored key
	return b.Bucket == bucket.DefaultBucket && entitykey.IsDerived(canonical)
}

// useBucket directs subsequent requests to a bucket and to the nodes that serve it.
func (a *remoteCommand) useBucket(name string, b remote.Bucket) error {
	if len(b.Nodes) == 0 {
		return fmt.Errorf("no reachable node runs the bucket %q: start it with \"./node bucket\", or name another with --bucket", name)
	}
	a.Bucket = name
	a.SetNodes(b.Nodes)
	return nil
}

func (b *backupWriter) save(e request.Entry) error {
	b.keys++
	return b.lineWithValue(e).Write(b.out)
}

func (b *backupWriter) lineWithValue(e request.Entry) archive.Line {
	l := b.lineOf(e)
	l.Value = new(term.FormatStrict(e.Value))
	return l
}

// lineOf returns the line of an entry, without its value.
func (b *backupWriter) lineOf(e request.Entry) archive.Line {
	l := archive.Line{Key: new(term.FormatStrict(e.Key)), Ties: tiesOf(e), Rev: new(publicRev(e.Rev)), Bucket: b.Bucket}
	for _, rev := range e.KeyRevs {
		l.KeyRevs = append(l.KeyRevs, publicRev(rev))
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
		return request.EntryOf(b.Request(ctx, get))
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
			if !b.prefix.selects(key) {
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
