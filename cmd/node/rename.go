package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/internal/disk"
)

const renameHelp = `Gives the nodes of a cluster other names, in the data directory of one of them. Stop all nodes first,
and do it for each directory, with the same names. OLD is the name that a node ran under. Name all
members, those that keep their names as OLD alone:

  ./node rename --data-dir /data kv@old1=kv@new1 kv@old2=kv@new2 kv@stays

Directories that got the same names are one cluster, and it prints the same id for each. Any others are
strangers to them. If something was wrong, do it again before you start the nodes: the last names count.`

func renameCommand() *cobra.Command {
	var dir string
	var names disk.Names
	c := &cobra.Command{
		Use: "rename OLD=NEW...", Short: "give stopped nodes with a disk other names", Long: renameHelp, GroupID: groupNodes,
		RunE: func(_ *cobra.Command, args []string) (err error) {
			if dir == "" {
				return fmt.Errorf("%w: --data-dir is missing: the directory of a node", config.ErrUsage)
			}
			if names.New, err = parseNames(args); err != nil {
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
	c.Flags().StringVar(&dir, "data-dir", "", "the `DIR` of the node")
	c.Flags().StringVar(&names.Copy, "copy", "", "for a copy whose original may run again: a `WORD` that no other copy got, such as the date")
	return c
}

// parseNames returns the new name for each old name. An argument is OLD=NEW, or OLD for a node that keeps its name.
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
			return nil, fmt.Errorf("%w: %s is there twice", config.ErrUsage, old)
		}
		for _, other := range names {
			if other != name && strings.EqualFold(other, name) && other[:strings.Index(other, "@")] == name[:strings.Index(name, "@")] {
				return nil, fmt.Errorf("%w: %s and %s would be at the same host: DNS does not tell upper case from lower", config.ErrUsage, other, name)
			}
		}
		names[old] = name
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("%w: the names are missing: OLD=NEW for each member", config.ErrUsage)
	}
	return names, nil
}
