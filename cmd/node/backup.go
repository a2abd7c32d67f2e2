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
	"github.com/paxoskv/paxoskv/internal/request"
	"github.com/paxoskv/paxoskv/term"
)

const backupHelp = `
Writes the keys and values of all buckets to standard output, as one line of JSON per key and a last line with
the count. The nodes keep running. The backup contains every key that exists throughout the backup, and may contain
keys that are put or erased while it runs. It has all writes of a transaction or none, because transactions with
several writes wait meanwhile. Restore it with "./node restore":

  ./node backup > keys.json
  ./node restore < keys.json`

func backupCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("json")
	c := clusterCommand(a, "backup", "write all keys and values to standard output", backupHelp, nil)
	c.Args = rejectFileArg("a backup is written to standard output: ./node backup >")
	c.RunE = func(c *cobra.Command, _ []string) error {
		only := a.bucketFlag(c)
		return a.withClient(c.Context(), func() error { return a.backup(c.Context(), only, os.Stdout) })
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
}

// backup writes the keys of all buckets, or of the bucket only, as they arrive. It writes the last line, with the
// count, only if the backup is complete.
func (a *remoteCommand) backup(ctx context.Context, only *string, to io.Writer) error {
	all, err := a.Buckets(ctx)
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
	b := &backupWriter{remoteCommand: a, out: bufio.NewWriter(to)}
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
	versions := make(configVersions)
	err := b.WithCommitsPaused(ctx, func(progress func() error) error {
		return b.List(ctx, true, func(page []request.Entry) error {
			if err := b.savePage(page, versions); err != nil {
				return err
			}
			return progress()
		}, request.OptTies, request.OptUnstarted)
	})
	for config, numbers := range versions {
		if err == nil {
			err = b.saveGaps(ctx, term.Raw(config), numbers, archive.Kind(bucket.Kind))
		}
	}
	return err
}

// configVersions has the saved versions of each Config, by its encoded name.
type configVersions map[string][]int64

func (b *backupWriter) savePage(page []request.Entry, versions configVersions) error {
	for _, e := range page {
		if config, number := archive.Version(e.Key); number > 0 && !slices.ContainsFunc(e.Ties, request.Option.IsTie) {
			encoded, _ := term.Key(config) // it is part of a valid key
			versions[string(encoded)] = append(versions[string(encoded)], number)
		}
		if err := b.save(e); err != nil {
			return err
		}
	}
	return b.out.Flush()
}

// useBucket directs subsequent requests to a bucket and to the nodes that serve it.
func (a *remoteCommand) useBucket(name string, b remote.Bucket) error {
	if len(b.Nodes) == 0 {
		return fmt.Errorf("no reachable node runs the bucket %q: start it with \"./node bucket\", or name another with --bucket", name)
	}
	a.Bucket, a.Nodes = name, b.Nodes
	return nil
}

func (b *backupWriter) save(e request.Entry) error {
	key, value := term.FormatStrict(e.Key), term.FormatStrict(e.Value)
	l := archive.Line{Key: &key, Value: &value, Ties: tiesOf(e), Rev: new(publicRev(e.Rev)), Bucket: b.Bucket}
	for _, rev := range e.KeyRevs {
		l.KeyRevs = append(l.KeyRevs, publicRev(rev))
	}
	b.keys++
	return l.Write(b.out)
}

// saveGaps saves the versions of a Config that are missing below a saved version. The listing misses a version that is
// set after the cursor has passed its position.
func (b *backupWriter) saveGaps(ctx context.Context, config term.Raw, saved []int64, kind archive.Kind) error {
	options := []request.Option{request.OptRev}
	if kind != archive.Undecided { // only a node that knows the option reports a kind
		options = append(options, request.OptUnstarted)
	}
	slices.Sort(saved)
	below := int64(0)
	for _, above := range saved {
		for number := below + 1; number < above; number++ {
			key := archive.VersionKey(config, number)
			e, err := request.EntryOf(b.Request(ctx, request.GetCall(key).With(options...)))
			if request.ReasonOf(err) == "not_found" {
				break
			} else if err != nil {
				return err
			}
			e.Key = key
			if err := b.save(e); err != nil {
				return err
			}
		}
		below = above
	}
	return nil
}
