package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/client"
	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/internal/base/typed"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// remoteCommand is the state of a command that sends requests to a cluster as a client, without
// joining it.
type remoteCommand struct {
	session *session
	at      []string
	print   printer
	remote.Cluster
	// announced is set if EPMD has stalled, so that nodes are found by their announcements.
	announced bool
}

// newRemoteCommand returns a command that prints rows with the given columns, by default in format.
func (s *session) newRemoteCommand(form string, columns ...string) *remoteCommand {
	return &remoteCommand{session: s, print: printer{session: s, format: form, columns: columns}}
}

// addFlags defines the flags that all remote commands share.
func (a *remoteCommand) addFlags(c *cobra.Command) {
	f := c.Flags()
	f.SortFlags = false
	addAtFlag(c, &a.at)
	config.Duration(f, &a.Timeout, "timeout", cmp.Or(a.Timeout, 5*time.Second), "wait up to `TIME` for a quorum and a reply")
	a.print.addFlags(c)
}

// addAtFlag defines --at, which appends to nodes.
func addAtFlag(c *cobra.Command, nodes *[]string) {
	c.Flags().Func("at", "use the first of `NODE,...` that responds (default the numbered nodes on HOST)",
		func(s string) error { *nodes = append(*nodes, typed.List(s)...); return nil })
}

// addBucketFlag defines --bucket.
func (a *remoteCommand) addBucketFlag(c *cobra.Command) {
	a.Bucket = bucket.DefaultBucket
	c.Flags().Func("bucket", "use the keys in `BUCKET` (default "+a.Bucket+")", func(s string) error { a.Bucket = typed.Value(s); return nil })
}

// run returns a cobra RunE function that calls do with a client, within --timeout.
func (a *remoteCommand) run(do func(ctx context.Context, args []string) error) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		ctx, cancel := context.WithTimeout(c.Context(), a.Timeout)
		defer cancel()
		return a.withClient(ctx, func() error { return do(ctx, args) })
	}
}

// withClient starts a client and calls do. If another client has the same node name, it retries
// with a new client. A shell keeps the client for its next command.
func (a *remoteCommand) withClient(ctx context.Context, do func() error) error {
	for {
		if err := a.startClient(ctx); err != nil {
			return err
		}
		err := a.explainUnknownBucket(ctx, do())
		taken := errors.Is(err, dist.ErrNameTaken) && !a.session.embedded
		if taken || !a.session.shell {
			a.session.disconnect()
		}
		if !taken {
			return err
		}
	}
}

// startClient determines the nodes to query, and starts or reuses the session's client.
func (a *remoteCommand) startClient(ctx context.Context) (err error) {
	nodes, err := parseNodes(a.session.cfg, a.at)
	if err != nil {
		return err
	}
	a.SetNodes(nodes)
	if !a.session.shell {
		if err = loadCookie(a.session.cfg); err != nil {
			return err
		}
		a.bypassStalledEPMD(ctx)
	}
	if len(a.Nodes()) == 0 {
		nodes, err = a.session.targets(ctx)
		if err != nil {
			return err
		}
		a.SetNodes(nodes)
	}
	a.Client, err = a.session.connect(ctx, a.Timeout)
	if err != nil {
		return err
	}
	a.Ports, a.BeforeConnect = a.session.cfg.Ports, a.useAnnouncedAddress
	a.Options = func() (client.Options, error) { return clientOptions(a.session.cfg, a.Timeout) }
	for name := range a.Ports {
		if !a.Reaches(name) {
			a.Wire.SetAddress(name, remote.Address(a.Ports, name))
		}
	}
	return nil
}

// errNoNode is returned if the user names no node and EPMD lists none.
var errNoNode = errors.New("no node found")

// registeredNodes returns the numbered nodes that are registered with EPMD on host. If there are
// none, it retries for remote.RestartGrace.
func registeredNodes(ctx context.Context, host string) (nodes []string, err error) {
	how := "with --at NODE or " + config.EnvOf("at")
	var others []string
	for began := time.Now(); ; time.Sleep(remote.RetryDelay / 5) {
		var entries []epmd.Entry
		entries, err = epmd.Names(ctx, net.JoinHostPort(host, strconv.Itoa(int(epmd.Port()))))
		others = nil
		for _, e := range entries {
			if name := e.Name + "@" + host; numberedNode.MatchString(name) {
				nodes = append(nodes, name)
			} else {
				others = append(others, name)
			}
		}
		if len(nodes) > 0 || !remote.HasTime(ctx) || time.Since(began) > remote.RestartGrace {
			break
		}
	}
	slices.Sort(nodes)
	slices.Sort(others)
	if len(others) > 5 {
		others = append(others[:5], "others")
	}
	switch {
	case len(nodes) > 0:
		return nodes, nil
	case err != nil:
		return nil, fmt.Errorf("%w: EPMD on %s does not respond (%w): no node is running there, the nodes do not use EPMD, or EPMD has stalled; start a node, or specify one %s",
			errNoNode, host, err, how)
	case len(others) > 0:
		return nil, fmt.Errorf("%w: EPMD on %s lists only %s; specify a node %s", errNoNode, host, strings.Join(others, ", "), how)
	}
	return nil, fmt.Errorf("%w: EPMD on %s lists no nodes; start one, or specify one %s", errNoNode, host, how)
}
