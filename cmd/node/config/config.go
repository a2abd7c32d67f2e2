// Package config defines and validates the flags of the node command.
package config

import (
	"errors"
	"log/slog"
	"net"
	"path/filepath"
	"strconv"
	"time"

	"github.com/paxoskv/paxoskv/discover"
	"github.com/paxoskv/paxoskv/internal/node/driver"
)

// ErrUsage is wrapped by errors that report an invalid command line.
var ErrUsage = errors.New("usage")

// Config holds the flag values. Each command uses a subset.
type Config struct {
	// For every command that connects to nodes.
	Host   string // The host part of the node name, without a port.
	Cookie string // Empty to read it from the cookie file.
	// FormerCookies are also accepted, for cookie rotation.
	FormerCookies []string
	TLS           TLS
	Ports         map[string]int // Ports by node name. EPMD is not queried for these nodes.

	// For commands that run a node.
	Name      string
	Port      int                 // The port to listen on; 0 for any.
	Listen    string              // The host to listen on; empty for the addresses of the host in the node's name.
	NoEPMD    bool                // Use no EPMD: all nodes listen on the same port, unless Ports overrides it.
	Join      []string            // Names of nodes to connect to.
	Guesses   []string            // The names in Join that need not exist.
	Discover  discover.Discoverer // Finds more nodes to connect to; may be nil.
	Allow     []string            // Node names that may connect, with an optional * before the @; empty for all.
	AllowFile string              // A file with more such names, which is reloaded; empty for none.
	Size      int                 // The number of members.
	Buckets   []string            // Buckets to start in addition to the default one.
	// Emptiable lists additional buckets that can be emptied.
	Emptiable []string
	Limits    driver.Limits // Limits that were not given are 0.
	DataDir   string        // Empty for an in-memory node.
	InMemory  bool          // The user has chosen to run without DataDir.
	Plaintext bool          // Listeners beyond loopback need no TLS.
	LogLevel  slog.Level
	NoShell   bool
	Web       Web

	// IgnoreRefusals bootstraps a new cluster even if peers that are rejected or unaccounted for
	// may have one.
	IgnoreRefusals bool
	// NoBootstrap lets the node only join an existing cluster.
	NoBootstrap bool
	// Standby makes the node keep a copy of the data while it is a spare.
	Standby bool
	// NoSeat keeps the node from becoming a member.
	NoSeat bool

	// HandoverTimeout is how long a stopping member waits while other nodes need it.
	HandoverTimeout time.Duration
	// ScrubInterval is the time within which the node verifies all data in DataDir.
	ScrubInterval time.Duration

	// Nodes is the number of nodes that a launcher ("paxoskv local") starts.
	Nodes int

	// Set only by a launcher, for its child nodes.
	Child  bool // The node has no shell, exits at EOF on standard input, and is registered by the launcher.
	Routed bool // Ports has all nodes of the launcher, including this one.
}

// TLS names the PEM files for encrypted connections. All are empty if TLS is off.
type TLS struct {
	Cert, Key string // The certificate and private key of this node's host.
	CA        string // The CA certificates that the cluster trusts.
}

// Web configures a node's HTTP server.
type Web struct {
	Addr  string // The listen address; empty for no server.
	Token string
	// WriteToken enables writes and /v1/watch.
	WriteToken string
	// PageToken is the read token in a launcher's link to the status page. It has no flag.
	PageToken string
	// AccessFile lists further access tokens and their rights.
	AccessFile string
	// Cert and Key are the PEM files of the server's own certificate; both are empty for none.
	Cert, Key string
	Pprof     bool
	// Nodes has the HTTP address of each of a launcher's nodes, starting with node 1.
	Nodes []string
}

// ListenAddress returns the node's listen address in the form that package dist expects. A
// launcher's nodes listen only on Host, which is loopback by default.
func (c Config) ListenAddress() string {
	host := c.Listen
	if host == "" && c.Routed {
		host = c.Host
	}
	return net.JoinHostPort(host, strconv.Itoa(c.Port))
}

// OfLauncher returns the configuration for the launcher's node n.
func (c Config) OfLauncher(n int) Config {
	name := c.NameOf(n)
	c.Child, c.Routed, c.Port, c.Web.Addr = true, true, c.Ports[name], c.Web.Nodes[n-1]
	if c.DataDir != "" {
		c.DataDir = filepath.Join(c.DataDir, name)
	}
	for i := 1; i <= c.Nodes; i++ {
		c.Join = append(c.Join, c.NameOf(i))
	}
	return c
}
