package main

import (
	"io"
	"os"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/paxoskv/paxoskv/cmd/node/config"
)

// neutralFlags select nodes, timeouts and output formats. They never change which data a command
// reads or writes.
var neutralFlags = []string{"at", "timeout", "patience", "no-quorum", "try", "wait", "grace", "output", "json"}

// flagsFromEnv sets each flag that was not given from its environment variable.
//
// A command often runs in the environment of a node, where PAXOSKV_BUCKET lists the buckets to
// start. Each variable that changes which data a command uses is therefore reported to notices. The
// commands backup and restore ignore such variables, because a partial backup is noticed too late.
// So does entity, where a variable could turn a read into a deletion.
func flagsFromEnv(c *cobra.Command, notices io.Writer) error {
	if !c.HasParent() || c.Name() == "local" {
		return config.FromEnv(c.Flags())
	}
	accepted := pflag.NewFlagSet(c.Name(), pflag.ContinueOnError)
	reported := make(map[*pflag.Flag]string)
	c.Flags().VisitAll(func(f *pflag.Flag) {
		value := os.Getenv(config.EnvOf(f.Name))
		switch {
		case value == "" || f.Changed || slices.Contains(neutralFlags, f.Name) || c.Root().PersistentFlags().Lookup(f.Name) != nil:
		case c.Name() == "backup" || c.Name() == "restore" || c.Name() == "entity":
			if !f.Hidden {
				notef(notices, "%s ignores %s in the environment; use --%s if it should apply", c.Name(), config.EnvOf(f.Name), f.Name)
			}
			return
		default:
			reported[f] = value
		}
		accepted.AddFlag(f)
	})
	err := config.FromEnv(accepted)
	accepted.Visit(func(f *pflag.Flag) {
		if value, ok := reported[f]; ok {
			notef(notices, "%s=%q in the environment sets --%s of %s; pass the flag, or unset the variable",
				config.EnvOf(f.Name), value, f.Name, commandName(c))
		}
	})
	return err
}
