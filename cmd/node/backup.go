package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/internal/backup"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/term"
)

const backupHelp = `
Writes the keys and values of all buckets to standard output, as one line of JSON per key and a last line with
the count. The nodes keep running. The backup contains every key that exists throughout the backup, and may contain
keys that are put or erased while it runs. It has all writes of a transaction or none; transactions with several
writes wait only for a moment. Restore it with "paxoskv restore":

  paxoskv backup > keys.json
  paxoskv restore < keys.json

A regular output file gets the mode 600, because the backup has all values.
If the node stops, the backup continues on another. A backup that fails removes its output from a file.
A bucket is written once it is complete. Until then, a large one waits in a temporary file in $TMPDIR.
It omits the index of entities, which their hosts rebuild after a restore.

The exit status is 9 if the file is valid, but incomplete: no reachable node has an intact copy of a value, --prefix
has another notation than the keys, or --prefix separates entities from their messages and receipts.

If a majority of the members is permanently lost, stop the other nodes, save what their data directories have, and
restore that file into a new cluster:

  paxoskv backup --from-dir /data/node1 --from-dir /mnt/node4 > keys.json

That contacts no node, and does not change the directories. Such a backup may lack writes, or parts of transactions.
Unless the directories rule that out, the exit status is 9, and the file can still be restored.`

func backupCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("json")
	c := clusterCommand(a, "backup", "write all keys and values to standard output", backupHelp, nil)
	c.Args = rejectFileArg("a backup is written to standard output: " + progname.Name + " backup >")
	var flag prefixFlag
	flag.addTo(c)
	dirs := c.Flags().StringArray("from-dir", nil, "read the data directory `DIR` of a stopped node instead of a cluster (repeat it for each node)")
	c.RunE = func(c *cobra.Command, _ []string) error {
		prefix, err := flag.parse(s)
		if err != nil {
			return err
		}
		o := backup.Options{Bucket: a.bucketFlag(c), Prefix: prefix, OtherNotations: otherNotations(prefix.Term()), Notify: printNotice}
		if len(*dirs) > 0 {
			return salvageBackup(c.Context(), *dirs, o)
		}
		return a.withClient(c.Context(), func() error { return a.backup(c.Context(), o) })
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

// backup writes a backup to standard output.
func (a *remoteCommand) backup(ctx context.Context, o backup.Options) error {
	saved, err := backup.Write(ctx, &a.Cluster, os.Stdout, o)
	return backupOutcome(saved, o.Prefix, err)
}

// salvageBackup writes a backup of data directories to standard output.
func salvageBackup(ctx context.Context, dirs []string, o backup.Options) error {
	if slices.Contains(dirs, "") {
		return fmt.Errorf("%w: --from-dir is empty; pass the data directory of a stopped node", config.ErrUsage)
	}
	saved, err := backup.Salvage(ctx, dirs, os.Stdout, o)
	return backupOutcome(saved, o.Prefix, err)
}

// backupOutcome returns the error of the command for a backup that has returned err.
func backupOutcome(saved backup.Result, p remote.Prefix, err error) error {
	switch {
	case errors.Is(err, backup.ErrIncomplete):
		return outcome{status: statusIncomplete, text: err.Error()}
	case request.IsDamaged(err): // its own status would mean that the file can be restored
		return outcome{status: statusFailed, text: explain(err).Error()}
	case err == nil && saved.Keys == 0 && p.Term() != nil:
		printNotice("the backup is empty, because no key begins with " + term.FormatStrict(p.Term()))
	}
	return err
}

// printNotice prints a line that does not end the command.
func printNotice(text string) { notef(os.Stderr, "%s", text) }
