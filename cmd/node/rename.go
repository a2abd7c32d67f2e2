package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/internal/node/disk"
)

const renameHelp = `Renames the nodes of a cluster in the data directory of one node. Stop all nodes first, and then run the command
on each directory with the same arguments. OLD is the name that a node last ran under. List every member, and give
only OLD for a member that keeps its name:

  paxoskv rename --data-dir /data kv@old1=kv@new1 kv@old2=kv@new2 kv@stays

Directories that were renamed with the same arguments form one cluster, and the command prints the same cluster ID
for each. Any other directory belongs to a different cluster. To correct a mistake, repeat the command before you
start the nodes; the last run takes effect.

` + outcomesHelp

func renameCommand() *cobra.Command {
	var dir string
	var names disk.Names
	c := &cobra.Command{
		Use: "rename OLD=NEW...", Short: "rename stopped nodes in a data directory", Long: renameHelp, GroupID: groupNodes,
		RunE: func(_ *cobra.Command, args []string) (err error) {
			if dir == "" {
				return fmt.Errorf("%w: --data-dir is missing; pass the data directory of a stopped node", config.ErrUsage)
			}
			names.New, err = parseNames(args)
			if err != nil {
				return err
			}
			r, err := disk.Rename(dir, names)
			if errors.Is(err, disk.ErrNames) {
				return fmt.Errorf("%w: %w", config.ErrUsage, err)
			} else if err != nil {
				return err
			}
			cluster := "without a cluster"
			if r.Cluster != 0 {
				cluster = "in cluster " + r.Cluster.String()
			}
			fmt.Printf("%s is %s now, %s\n", r.Was, r.Node, cluster)
			return nil
		},
	}
	c.Flags().StringVar(&dir, "data-dir", "", "the node's data directory `DIR`")
	c.Flags().StringVar(&names.Copy, "copy", "", "unique `WORD` for a copy whose original may run again")
	return c
}

// parseNames returns the new name for each old name. An argument is OLD=NEW, or OLD for a node that
// keeps its name.
func parseNames(args []string) (map[string]string, error) {
	names := make(map[string]string)
	for _, arg := range args {
		old, name, changes := strings.Cut(arg, "=")
		if !changes {
			name = old
		}
		if !config.IsNode(old) || !config.IsNode(name) {
			return nil, fmt.Errorf("%w: %q is not of the form OLD=NEW, such as kv@a.example=kv@b.example", config.ErrUsage, arg)
		}
		if names[old] != "" {
			return nil, fmt.Errorf("%w: %s is listed twice", config.ErrUsage, old)
		}
		for _, other := range names {
			if other != name && strings.EqualFold(other, name) && other[:strings.Index(other, "@")] == name[:strings.Index(name, "@")] {
				return nil, fmt.Errorf("%w: %s and %s would be on the same host, because DNS names are case-insensitive", config.ErrUsage, other, name)
			}
		}
		names[old] = name
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("%w: the names are missing; pass OLD=NEW for each member", config.ErrUsage)
	}
	return names, nil
}
