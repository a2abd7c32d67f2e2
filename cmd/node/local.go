package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/local"
	"github.com/paxoskv/paxoskv/cmd/node/shell"
)

// localCommand starts several nodes on this machine.
func localCommand(cfg *config.Config) *cobra.Command {
	c := &cobra.Command{
		Use: "local", Short: "start several nodes on this machine, and a shell over them",
		GroupID: groupNodes, Args: checkArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if !c.Flags().Changed("size") {
				cfg.Size = cfg.Nodes
			}
			if !c.Flags().Changed("log-level") {
				cfg.LogLevel = slog.LevelWarn // people read this session, and can see the cluster's state with its commands
			}
			if err := loadCookie(cfg); err != nil {
				return err
			}
			return withLog(*cfg, func(log nodeLog) error { return serveLocal(c.Context(), *cfg, log) })
		},
	}
	cfg.EveryNode(c.Flags())
	cfg.SeveralNodes(c.Flags())
	c.Flags().SortFlags = false
	return c
}

// maxLocalNodes is how many nodes "node local" can run in total, including those that
// start-node adds.
const maxLocalNodes = 9

// serveLocal runs several nodes in processes of their own, with a shell over them.
// However it ends, the nodes end too.
func serveLocal(ctx context.Context, cfg config.Config, log nodeLog) (err error) {
	chooseShell(&cfg, log)
	ports, err := local.FreePorts(cfg.Host, maxLocalNodes, os.Getpid())
	if err != nil {
		return err
	}
	for i, port := range ports {
		cfg.Ports[cfg.NameOf(i+1)] = port
	}
	if cfg.Web.Nodes, err = webAddresses(cfg.Web.Addr); err != nil {
		return err
	}
	claimCtx, release := context.WithCancel(context.WithoutCancel(ctx))
	defer release()
	self, err := os.Executable()
	if err != nil {
		return err
	}
	cluster, err := local.Start(ctx, local.Options{
		Nodes: cfg.Nodes, Name: cfg.NameOf, Claim: nameClaimer(claimCtx, cfg, log.logger), Logs: log,
		Command: func(n int) *exec.Cmd {
			c := exec.Command(self, strconv.Itoa(n))
			c.Env = cfg.OfLauncher(n).Env()
			return c
		},
		StartTimeout: 30 * time.Second, StopTimeout: 2 * time.Second,
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cluster.Stop()) }()
	s := &session{cfg: &cfg, errs: log.lines, shell: true, local: &localCluster{Cluster: cluster, cfg: &cfg}}
	s.targets = s.local.targets
	s.awaitCluster(ctx)
	if cfg.NoShell || !atTerminal() { // there is no greeting
		fmt.Fprintln(log, statusPageNotice(cfg))
	}
	return s.runShell(ctx, &shell.Shell{Prompt: cfg.NameOf(1) + "> ", Greeting: greeting(cfg) + "\n" + statusPageNotice(cfg), Logs: log.lines})
}

const (
	startupTimeout      = 5 * time.Second
	startupPollInterval = 10 * time.Millisecond
)

// awaitCluster waits until the first node is connected to all others and has a quorum, so that
// the first commands of a session work. It gives up after a while, because the shell is
// useful even without that.
func (s *session) awaitCluster(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, startupTimeout)
	defer cancel()
	a := s.newRemoteCommand("term")
	a.timeout = startupTimeout
	_ = a.withClient(ctx, func() error {
		for {
			r, err := a.report(ctx)
			if err != nil || r.Quorum && 1+r.Others() >= s.cfg.Nodes {
				return err
			}
			time.Sleep(startupPollInterval)
		}
	})
}

// greeting lists the nodes.
func greeting(cfg config.Config) string {
	who := cfg.NameOf(1) + " is up"
	if cfg.Nodes > 1 {
		who = fmt.Sprintf("%s to %s are up", cfg.NameOf(1), cfg.NameOf(cfg.Nodes))
	}
	return who + "; help lists the commands"
}

// statusPageNotice says where to see the nodes.
func statusPageNotice(cfg config.Config) string {
	site, scheme := cfg.Web.Nodes[0], "http"
	host, _, _ := net.SplitHostPort(site)
	if cfg.TLS != (config.TLS{}) && host != "localhost" && !net.ParseIP(host).IsLoopback() { // as package web has it
		scheme = "https"
	}
	if host == "" {
		site = "localhost" + site
	}
	return "see the nodes in a browser at " + scheme + "://" + site
}

// webAddresses are the HTTP addresses of the nodes: the requested address and the ports
// after it, or else free ports on localhost.
func webAddresses(first string) (addresses []string, err error) {
	host := "127.0.0.1"
	ports, err := local.FreePorts(host, 2*maxLocalNodes, os.Getpid())
	if err != nil {
		return nil, err
	}
	ports = ports[maxLocalNodes:] // the others are those of the nodes, which do not have them yet
	if first != "" {
		h, port, err := net.SplitHostPort(first)
		number, portErr := strconv.Atoi(port)
		if err != nil || portErr != nil || number == 0 {
			return nil, fmt.Errorf("%w: --http %q: with local a port has to be given, as a number", config.ErrUsage, first)
		}
		host = h
		for i := range ports {
			ports[i] = number + i
		}
	}
	for _, port := range ports {
		addresses = append(addresses, net.JoinHostPort(host, strconv.Itoa(port)))
	}
	return addresses, nil
}
