package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/cmd/node/internal/restore"
	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

const restoreHelp = `
Reads the output of "paxoskv backup" from standard input, validates it, and puts each key into its bucket. The
cluster need not be the original one. An existing key keeps its value; if that value differs, the key is printed as
a conflict, and the exit status is 6. Temporary keys are skipped: sessions, expired keys, and those that were tied to a
process, a node, or an entry that is not restored. All later fencing tokens are higher than those in the backup.
The command is safe to repeat.

The hosts of entities then rebuild their index, so that restored alarms fire and remembered entities start.

If entities use messages or keyed calls, restore one whole backup into a new cluster before any host starts. The command
puts nothing, and exits with 6, if messages might be lost or repeated: entities have used the cluster, --overwrite resets
their states, a prefix selects only some of their keys, or the file has several backups of them. It stops with 6 if a
host starts meanwhile. --force-messages restores anyway.

With --overwrite, a mutable key gets the value in the backup, by compare-and-swap. That undoes a bad change.
Permanent keys, locks, leases and keys that are not in the backup stay as they are. A bucket that no node runs is started.

With --prefix, only the keys that begin with that term are written, also with --overwrite. One that is tied to a key
outside the prefix is restored only if the cluster has that entry.

Nothing is put unless the whole file is valid and within the node's limits. If the missing keys cannot fit into the quota
or on the disks, nothing is put either: the error names the room that they need, and the exit status is 8.

The command needs room for the file in TMPDIR. It accepts concatenated backups, a byte order mark, CRLF and UTF-16.

With --bucket, a backup of one bucket is restored into BUCKET. From a backup of several, only BUCKET is restored.`

func restoreCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("term")
	var o restore.Options
	var flag prefixFlag
	c := clusterCommand(a, "restore", "restore the keys of a backup", restoreHelp, nil)
	c.Args = rejectFileArg("a backup is read from standard input: " + progname.Name + " restore <")
	c.RunE = func(c *cobra.Command, _ []string) error {
		prefix, err := flag.parse(s)
		if err != nil {
			return err
		}
		file, err := archive.Read(stdin(c.Context()))
		if err != nil {
			return cmp.Or(c.Context().Err(), err)
		}
		defer file.Close()
		file.Parts, err = assignBuckets(file.Parts, a.bucketFlag(c), os.Stderr)
		if err != nil {
			return err
		}
		if err := selectPrefix(file, prefix); err != nil {
			return err
		}
		return a.withClient(c.Context(), func() error { return a.restore(c.Context(), file, o) })
	}
	c.Flags().BoolVar(&o.Overwrite, "overwrite", false, "replace the values of mutable keys")
	c.Flags().BoolVar(&o.ForceMessages, "force-messages", false, "restore entities even if their messages or keyed calls may be lost or repeated")
	flag.addTo(c)
	a.addBucketFlag(c)
	c.Flags().Lookup("bucket").Usage = "restore only `BUCKET`, or restore into it (default the bucket of each key)"
	c.Flags().Lookup("output").Hidden = true
	return c
}

// selectPrefix limits a backup to the keys with a prefix. It fails if there is none, because the
// prefix is then probably mistyped.
func selectPrefix(file *archive.Archive, prefix remote.Prefix) error {
	if prefix.Term() == nil {
		return nil
	}
	for i, notation := range append([]any{prefix.Term()}, otherNotations(prefix.Term())...) {
		switch isUsed, err := file.HasKeyWith(notation); {
		case err != nil:
			return err
		case isUsed && i == 0:
			return file.Select(prefix.SelectsCanonical)
		case isUsed:
			return fmt.Errorf("nothing was put: no key in the backup begins with %s, but some begin with %s; pass that term as --prefix",
				term.FormatStrict(prefix.Term()), term.FormatStrict(notation))
		}
	}
	return fmt.Errorf("nothing was put: no key in the backup begins with %s; check --prefix and --bucket", term.FormatStrict(prefix.Term()))
}

// rejectFileArg returns an argument check that rejects a file name, and shows the redirection to
// use instead.
func rejectFileArg(how string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) > 0 {
			return fmt.Errorf("%w: %s %s", config.ErrUsage, how, status.OneLine(args[0]))
		}
		return nil
	}
}

// assignBuckets returns the parts to restore, each with its destination bucket. chosen is the value
// of --bucket, or nil.
func assignBuckets(parts []*archive.Part, chosen *string, notices io.Writer) ([]*archive.Part, error) {
	if chosen == nil {
		for _, p := range parts {
			if name := os.Getenv(config.EnvOf("bucket")); p.Bucket == "" && name != "" && name != bucket.DefaultBucket {
				return nil, fmt.Errorf("%w: the backup does not record its bucket, and %s is ignored here: name the bucket with --bucket",
					config.ErrUsage, config.EnvOf("bucket"))
			}
			p.Bucket = cmp.Or(p.Bucket, bucket.DefaultBucket)
		}
		return parts, nil
	}
	var recorded []string
	for _, p := range parts {
		if p.Bucket != "" {
			recorded = append(recorded, p.Bucket)
		}
	}
	slices.Sort(recorded)
	if recorded = slices.Compact(recorded); len(recorded) > 1 {
		if !slices.Contains(recorded, *chosen) {
			return nil, fmt.Errorf("%w: the backup has the buckets %q, but not %q: name one of them, or omit --bucket", config.ErrUsage, recorded, *chosen)
		}
		notef(notices, "the backup has the buckets %q; only %q is restored", recorded, *chosen)
		parts = slices.DeleteFunc(parts, func(p *archive.Part) bool { return p.Bucket != "" && p.Bucket != *chosen })
	}
	for _, p := range parts {
		if p.Bucket != *chosen {
			p.Bucket, p.Kind = *chosen, ""
		}
	}
	return parts, nil
}

// restore puts the keys of a backup, and prints the summary.
func (a *remoteCommand) restore(ctx context.Context, file *archive.Archive, o restore.Options) error {
	o.Notify, o.Warn = printNotice, func(err error) { printNotice(explain(err).Error()) }
	r, err := restore.Run(ctx, &a.Cluster, file, o)
	if errors.Is(err, restore.ErrMessagesAtRisk) {
		return outcome{status: statusTaken, text: err.Error()}
	} else if err != nil {
		return err
	}
	printRestoreSummary(os.Stdout, os.Stderr, r, o.Overwrite)
	if len(r.Unreadable) > 0 {
		return fmt.Errorf("the keys of the buckets %q are stored, but cannot be read until a node runs them: "+
			"start the nodes with these buckets, and repeat the restore", r.Unreadable)
	}
	if r.Taken > 0 {
		return exit(statusTaken)
	}
	return nil
}
