package main

import (
	"context"
	"errors"
	"io"
	"slices"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/probe"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
)

// doctorNodes are the nodes from which the doctor starts.
type doctorNodes struct {
	// named has the arguments. Each must respond.
	named []string
	// at has the nodes of --at. As for other commands, one that responds is enough.
	at []string
	// isAtFromEnv reports that at is the value of the flag's environment variable.
	isAtFromEnv bool
}

// parse converts the arguments and the values of --at to full node names. Arguments replace the
// environment variable, like a flag. An invalid variable causes only a notice.
func (n *doctorNodes) parse(cfg *config.Config, args []string, notices io.Writer) (err error) {
	n.named, err = parseNodes(cfg, args)
	if err != nil {
		return err
	}
	if len(n.named) > 0 && n.isAtFromEnv {
		n.at = nil
	}
	n.at, err = parseNodes(cfg, n.at)
	if err != nil && n.isAtFromEnv {
		notef(notices, "doctor ignores %s, because it is invalid: %v", config.EnvOf("at"), err)
		n.at, err = nil, nil
	}
	return err
}

func (n doctorNodes) isEmpty() bool { return len(n.named)+len(n.at) == 0 }

// look probes the cluster from the nodes, or without any from the numbered nodes on host.
//
// A script may set the variable of --at for other commands. So the numbered nodes replace its nodes
// if none of those responds, and before a restart, which concerns the host.
func (n doctorNodes) look(ctx context.Context, host string, precedesRestart bool, o probe.Options) (doctor.Facts, error) {
	if n.isEmpty() || n.isAtFromEnv && len(n.at) > 0 && precedesRestart {
		if facts, err := lookOnHost(ctx, host, o); n.isEmpty() || !errors.Is(err, errNoNode) {
			return facts, err
		}
	}
	o.Nodes = slices.Concat(n.named, n.at)
	facts, err := probe.Look(ctx, o)
	if err != nil || len(n.at) == 0 {
		return facts, err
	}
	if n.isAtFromEnv && !precedesRestart && !slices.ContainsFunc(facts.Nodes, responds) {
		if onHost, err := lookOnHost(ctx, host, o); !errors.Is(err, errNoNode) {
			return onHost, err
		}
	}
	n.selectAsked(facts)
	return facts, nil
}

// lookOnHost probes the cluster from the numbered nodes on host.
func lookOnHost(ctx context.Context, host string, o probe.Options) (doctor.Facts, error) {
	nodes, err := registeredNodes(ctx, host)
	if err != nil {
		return doctor.Facts{}, err
	}
	o.Nodes, o.Registered = nodes, true
	return probe.Look(ctx, o)
}

func responds(node doctor.Node) bool { return node.Report != nil }

// selectAsked limits the nodes that count as named by the user, once some node has responded.
// Those must run, and --wait decides whether they may stop. So a list in --at may have a former
// member.
func (n doctorNodes) selectAsked(facts doctor.Facts) {
	if !slices.ContainsFunc(facts.Nodes, responds) {
		return
	}
	for i, node := range facts.Nodes {
		counts := responds(node)
		if len(n.named) > 0 {
			counts = slices.Contains(n.named, node.Name) || !slices.Contains(n.at, node.Name)
		}
		facts.Nodes[i].Asked = node.Asked && counts
	}
}

// noteOtherCluster prints a notice if look has found none of the nodes in the variable of --at.
func (n doctorNodes) noteOtherCluster(notices io.Writer, facts doctor.Facts, host string) {
	isOfAt := func(node doctor.Node) bool { return slices.Contains(n.at, node.Name) }
	if n.isAtFromEnv && len(n.at) > 0 && !slices.ContainsFunc(facts.Nodes, isOfAt) {
		notef(notices, "the cluster of the numbered nodes on %s was examined, which has no node of %s; use --at to examine another one",
			host, config.EnvOf("at"))
	}
}
