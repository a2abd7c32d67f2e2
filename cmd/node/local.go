package main

import (
	"context"
	"crypto/rand"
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
	"github.com/paxoskv/paxoskv/internal/node/driver"
)

const localHelp = `Starts a cluster on this machine, with one process for each node, and opens a shell on it. The shell can also kill,
pause and restart nodes. The nodes take their whole configuration from this command, and stop when it exits.

To run a second cluster beside another, give it its own EPMD:

  ERL_EPMD_PORT=4370 paxoskv local

The exit statuses are those of a single node: see "paxoskv --help".`

// localCommand returns the command that starts a cluster on this machine.
func localCommand(cfg *config.Config) *cobra.Command {
	c := &cobra.Command{
		Use: "local", Short: "start a cluster on this machine, with a shell", Long: localHelp,
		GroupID: groupNodes, Args: checkArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if !c.Flags().Changed("size") {
				cfg.Size = cfg.Nodes
			}
			if !c.Flags().Changed("log-level") {
				cfg.LogLevel = slog.LevelWarn // keep the interactive session quiet; its commands show the cluster's state
			}
			if err := cfg.CheckStorage(true); err != nil {
				return err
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

// maxLocalNodes is the maximum number of nodes of "paxoskv local", including those that start-node
// adds.
const maxLocalNodes = 9

// serveLocal runs each node in a child process, and one shell for all of them. The nodes stop
// whenever this process exits.
func serveLocal(ctx context.Context, cfg config.Config, log nodeLog) (err error) {
	chooseShell(&cfg, log)
	ports, err := local.FreePorts(cfg.Host, maxLocalNodes, os.Getpid())
	if err != nil {
		return err
	}
	for i, port := range ports {
		cfg.Ports[cfg.NameOf(i+1)] = port
	}
	cfg.Web.Nodes, err = webAddresses(cfg.Web.Addr)
	if err != nil {
		return err
	}
	cfg.Web.PageToken = rand.Text()
	reserving, release := context.WithCancel(context.WithoutCancel(ctx))
	defer release()
	self, err := os.Executable()
	if err != nil {
		return err
	}
	cluster, err := local.Start(ctx, local.Options{
		Nodes: cfg.Nodes, Name: cfg.NameOf, Claim: nameReserver(reserving, cfg, log.logger), Logs: log,
		Command: func(n int) *exec.Cmd {
			c := exec.Command(self, strconv.Itoa(n))
			c.Args[0] = os.Args[0] // for the name in its messages
			c.Env = cfg.OfLauncher(n).Env()
			return c
		},
		StartTimeout: nodeStartTimeout(cfg), StopTimeout: nodeStopTimeout(cfg), IsPersistent: cfg.DataDir != "",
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

// nodeStopTimeout returns how long a node may take to stop. A persistent one gets the time to
// finish its handover, and to report whether its data is on the disk.
func nodeStopTimeout(cfg config.Config) time.Duration {
	const exitTimeout = 2 * time.Second
	if cfg.DataDir != "" {
		return driver.DefaultHandoverTimeout + stopTimeout + exitTimeout
	}
	return exitTimeout
}

// nodeStartTimeout returns how long a node may take to start. A persistent one loads its data.
func nodeStartTimeout(cfg config.Config) time.Duration {
	if cfg.DataDir != "" {
		return time.Hour
	}
	return 30 * time.Second
}

const (
	startupTimeout      = 5 * time.Second
	startupPollInterval = 10 * time.Millisecond
)

// awaitCluster waits until the first node is connected to all others and has a quorum, so that the
// first commands of a session succeed. It returns after startupTimeout anyway, because the shell is
// useful without a quorum.
func (s *session) awaitCluster(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, startupTimeout)
	defer cancel()
	a := s.newRemoteCommand("term")
	a.Timeout = startupTimeout
	_ = a.withClient(ctx, func() error {
		for {
			r, err := a.Report(ctx)
			if err != nil || r.Quorum && 1+r.Others() >= s.cfg.Nodes {
				return err
			}
			time.Sleep(startupPollInterval)
		}
	})
}

// greeting returns the first lines of an interactive shell, which name the nodes.
func greeting(cfg config.Config) string {
	who := cfg.NameOf(1) + " is up"
	if cfg.Nodes > 1 {
		who = fmt.Sprintf("%s to %s are up", cfg.NameOf(1), cfg.NameOf(cfg.Nodes))
	}
	return who + "\n" + greetingHint
}

// statusPageNotice returns the line that gives the URL of the first node's status page. Its
// fragment has the token with which the page reads keys.
func statusPageNotice(cfg config.Config) string {
	site, scheme := cfg.Web.Nodes[0], "http"
	host, _, _ := net.SplitHostPort(site)
	isLoopback := host == "localhost" || net.ParseIP(host).IsLoopback()
	if cfg.Web.Cert != "" || cfg.TLS != (config.TLS{}) && !isLoopback { // the rule of package web
		scheme = "https"
	}
	if host == "" {
		site = "localhost" + site
	}
	return "status page: " + scheme + "://" + site + "/#token=" + cfg.Web.PageToken
}

// webAddresses returns the HTTP address of each node: consecutive ports starting at first or, if
// first is empty, free ports on localhost.
func webAddresses(first string) (addresses []string, err error) {
	host := "127.0.0.1"
	ports, err := local.FreePorts(host, 2*maxLocalNodes, os.Getpid())
	if err != nil {
		return nil, err
	}
	ports = ports[maxLocalNodes:] // the first half are the distribution ports, which are not yet bound
	if first != "" {
		h, port, err := net.SplitHostPort(first)
		number, portErr := strconv.Atoi(port)
		if err != nil || portErr != nil || number == 0 {
			return nil, fmt.Errorf("%w: --http %q: local requires a numeric port other than 0", config.ErrUsage, first)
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
