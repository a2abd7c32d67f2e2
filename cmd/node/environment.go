package main

import (
	"errors"
	"io"
	"os"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/internal/job"
)

// readEnvironment completes the flags of a command from the environment, and checks them. A node
// rejects an unknown variable, because nobody may read its warning. A client prints one.
func readEnvironment(c *cobra.Command, cfg *config.Config) error {
	if job.IsChild() { // its wrapper has printed the notices
		return flagsFromEnv(c, io.Discard)
	}
	if err := cfg.Inherit(); err != nil || cfg.Child { // the launcher has read the environment
		return err
	}
	known := flagNames(c.Root())
	if !c.HasParent() || c.Name() == "local" {
		if err := errors.Join(cfg.NodeFromEnv(c.Flags()), config.CheckNames(os.Environ(), known)); err != nil {
			return err
		}
	} else if err := flagsFromEnv(c, os.Stderr); err != nil {
		return err
	}
	for _, line := range config.Doubts(os.Environ(), known) {
		notef(os.Stderr, "%s", line)
	}
	return cfg.Check()
}

// flagNames returns the names of the visible flags of c and its subcommands.
func flagNames(c *cobra.Command) (names []string) {
	add := func(f *pflag.Flag) {
		if !f.Hidden {
			names = append(names, f.Name)
		}
	}
	c.PersistentFlags().VisitAll(add)
	c.Flags().VisitAll(add)
	for _, below := range c.Commands() {
		names = append(names, flagNames(below)...)
	}
	return names
}

// neutralFlags select nodes, timeouts and output formats. They never change which data a command
// reads or writes.
var neutralFlags = []string{"at", "timeout", "patience", "no-quorum", "try", "wait", "grace", "output", "json"}

// flagsFromEnv sets each flag of a client command that was not given from its variable.
//
// A command often runs in the environment of a node, where PAXOSKV_BUCKET lists the buckets to
// start. Each variable that changes which data a command uses is therefore reported to notices. The
// commands backup and restore ignore such variables, because a partial backup is noticed too late.
// So does entity, where a variable could turn a read into a deletion.
func flagsFromEnv(c *cobra.Command, notices io.Writer) error {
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
