package main

import (
	"context"
	"slices"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/probe"
	"github.com/paxoskv/paxoskv/internal/doctor"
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
// environment variable, like a flag.
func (n *doctorNodes) parse(cfg *config.Config, args []string) (err error) {
	n.named, err = parseNodes(cfg, args)
	if err != nil {
		return err
	}
	if len(n.named) > 0 && n.isAtFromEnv {
		n.at = nil
	}
	n.at, err = parseNodes(cfg, n.at)
	return err
}

func (n doctorNodes) isEmpty() bool { return len(n.named)+len(n.at) == 0 }

// look probes the cluster from the nodes, or without any from the numbered nodes on host.
func (n doctorNodes) look(ctx context.Context, host string, o probe.Options) (facts doctor.Facts, err error) {
	o.Nodes, o.Registered = slices.Concat(n.named, n.at), n.isEmpty()
	if o.Registered {
		o.Nodes, err = registeredNodes(ctx, host)
		if err != nil {
			return facts, err
		}
	}
	facts, err = probe.Look(ctx, o)
	if len(n.at) > 0 {
		n.selectAsked(facts, host)
	}
	return facts, err
}

// selectAsked limits the nodes that count as named by the user, once some node has responded.
// Those must run, and --wait decides whether they may stop. So a list in --at may have a former
// member, and PAXOSKV_HOST selects the next node of a rolling restart despite PAXOSKV_AT.
func (n doctorNodes) selectAsked(facts doctor.Facts, host string) {
	responds := func(node doctor.Node) bool { return node.Report != nil }
	isOnHost := func(node doctor.Node) bool {
		return responds(node) && numberedNode.MatchString(node.Name) && doctor.Host(node.Name) == host
	}
	isAsked := func(node doctor.Node) bool { return node.Asked && responds(node) }
	switch {
	case !slices.ContainsFunc(facts.Nodes, responds):
		return
	case len(n.named) > 0:
		isAsked = func(node doctor.Node) bool {
			return node.Asked && (slices.Contains(n.named, node.Name) || !slices.Contains(n.at, node.Name))
		}
	case n.isAtFromEnv && slices.ContainsFunc(facts.Nodes, isOnHost):
		isAsked = isOnHost
	}
	for i, node := range facts.Nodes {
		facts.Nodes[i].Asked = isAsked(node)
	}
}
