package main

import (
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/internal/backup"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/term"
)

const backupHelp = `
Writes the keys and values of all buckets to standard output, as one line of JSON per key and a last line with
the count. The nodes keep running. The backup contains every key that exists throughout the backup, and may contain
keys that are put or erased while it runs. It has all writes of a transaction or none; transactions with several
writes wait only for a moment. Restore it with "paxoskv restore":

  paxoskv backup > keys.json
  paxoskv restore < keys.json

If the node stops, the backup continues on another. A backup that fails removes its output from a file.
A bucket is written once it is complete. Until then, a large one waits in a temporary file in $TMPDIR.
It omits the index of entities, which their hosts rebuild after a restore. If no reachable node has an intact copy
of a value, it saves all other keys, prints that key, and exits with the status 9.

If a majority of the members is permanently lost, stop the other nodes, and save what their data directories have:

  paxoskv backup --from-dir /data/node1 --from-dir /mnt/node4 > keys.json

That contacts no node, and does not change the directories. Such a backup may lack writes, or parts of
transactions. The command reports on standard error whether it can rule that out.`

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
		o := backup.Options{Bucket: a.bucketFlag(c), Prefix: prefix, Notify: printNotice}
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
	if err == nil {
		noteIfEmpty(saved, o.Prefix)
	}
	return err
}

// salvageBackup writes a backup of data directories to standard output.
func salvageBackup(ctx context.Context, dirs []string, o backup.Options) error {
	if slices.Contains(dirs, "") {
		return fmt.Errorf("%w: --from-dir is empty; pass the data directory of a stopped node", config.ErrUsage)
	}
	saved, err := backup.Salvage(ctx, dirs, os.Stdout, o)
	if err == nil {
		noteIfEmpty(saved, o.Prefix)
	}
	return err
}

// noteIfEmpty prints a notice if a prefix has selected no key.
func noteIfEmpty(saved backup.Result, p remote.Prefix) {
	if saved.Keys == 0 && p.Term() != nil {
		printNotice("the backup is empty, because " + explainEmpty(saved, p))
	}
}

// printNotice prints a line that does not end the command.
func printNotice(text string) { notef(os.Stderr, "%s", text) }

// explainEmpty returns the cause of a backup of a prefix that has no keys.
func explainEmpty(saved backup.Result, p remote.Prefix) string {
	prefix := term.FormatStrict(p.Term())
	if saved.OmittedDerived {
		return fmt.Sprintf("the keys that begin with %s belong to the index of entities, which hosts rebuild: save {paxos_kv_entity} instead", prefix)
	}
	return fmt.Sprintf("no key begins with %s: %s", prefix, prefixAdvice)
}
