package config

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/paxoskv/paxoskv/discover"
	"github.com/paxoskv/paxoskv/internal/base/typed"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

const (
	maxSize  = 99
	maxNodes = 9
	maxPort  = 65535
)

// Connections defines the flags of every command that connects to nodes.
func (c *Config) Connections(f *pflag.FlagSet) {
	c.Host, c.Ports = "127.0.0.1", make(map[string]int)
	f.Func("host", "`HOST` part of the node's name, and its listen address (default 127.0.0.1)", c.setHost)
	c.cookieFlags(f)
	f.Func("tls-cert", "`FILE` with this host's certificate; enables TLS", path(&c.TLS.Cert))
	f.Func("tls-key", "`FILE` with the private key of that certificate", path(&c.TLS.Key))
	f.Func("tls-ca", "`FILE` with the CA certificates to trust; see docs/operating/tls.md", path(&c.TLS.CA))
}

// EveryNode defines the flags that a single node and a launcher share.
func (c *Config) EveryNode(f *pflag.FlagSet) {
	c.Size = 3
	f.Func("size", "number `N` of voting members (default 3; with local, the value of --nodes)", number(&c.Size, 1, maxSize))
	f.Func("bucket", "start these `BUCKET,...` in addition to PaxosKV; use the same list on all nodes", bucketNames(&c.Buckets))
	f.Func("emptiable-bucket", "start these `BUCKET,...` and allow the empty command on them", bucketNames(&c.Emptiable))
	f.Func("limits", "set limits as `NAME=SIZE,...`, where NAME is one of "+strings.Join(limitNames, ", ")+
		"; stored is the quota for the data, and cache the memory for values on disk; see docs/reference/limits.md", c.setLimits)
	f.Func("data-dir", "store data in `DIR`; see docs/operating/persistence.md", path(&c.DataDir))
	f.BoolVar(&c.InMemory, "in-memory", false, "keep data only in memory, and lose it when a majority of the members is down (default with local, and for a NUMBER on loopback)")
	f.BoolVar(&c.Plaintext, "plaintext", false, "listen beyond loopback without TLS, for nodes and for --http; only for a private network; see docs/operating/security.md")
	Duration(f, &c.ScrubInterval, "scrub-interval", driver.DefaultScrubInterval,
		"verify all data in --data-dir at least once per `TIME`, such as 1d; see docs/operating/disk-failure.md")
	f.Func("log-level", "log `LEVEL`: debug, info, warn or error (default info; with local, warn)", c.setLevel)
	f.Func("http", "serve the status page, metrics and HTTP API at `HOST:PORT` (with local, on consecutive ports); see docs/operating/monitoring.md", c.setHTTP)
	f.Func("http-token", "`SECRET` access token for HTTP reads; keys and values need a token or a client certificate", secret(&c.Web.Token))
	f.Func("http-write-token", "allow HTTP writes and /v1/watch with this `SECRET` as the access token; see docs/guides/http.md (default off)", secret(&c.Web.WriteToken))
	f.Func("http-access-file", "accept the access tokens in `FILE`, which is reloaded, with their rights; see docs/operating/http-access.md", path(&c.Web.AccessFile))
	f.Func("http-tls-cert", "serve HTTPS with the certificate in `FILE`, which is reloaded; see docs/operating/http-access.md", path(&c.Web.Cert))
	f.Func("http-tls-key", "`FILE` with the private key of that certificate", path(&c.Web.Key))
	f.BoolVar(&c.Web.Pprof, "pprof", false, "serve Go profiles at /debug/pprof/ on the --http address")
	f.BoolVar(&c.NoShell, "no-shell", false, "run without a shell, until a signal arrives")
	f.BoolFunc("stop-on-error", "", func(string) error { return ErrStopOnError })
	f.Lookup("stop-on-error").Hidden = true
}

// OneNode defines the flags that apply only to a single node.
func (c *Config) OneNode(f *pflag.FlagSet) {
	f.Func("join", "connect to these `NODE,...`, each NAME@HOST or NAME@HOST:PORT", c.setJoin)
	f.Func("connect", "", c.setJoin)
	f.Var(&discoverFlag{to: &c.Discover}, "discover",
		"discover nodes through DNS or EPMD, with a `URL` such as dns://node1@kv.example; see docs/operating/discovery.md")
	f.BoolVar(&c.NoBootstrap, "no-bootstrap", false, "only join an existing cluster, and never bootstrap one")
	f.BoolVar(&c.Standby, "standby", false, "copy the data already as a spare, and be ready only with it; use it for deploys with new names")
	f.BoolVar(&c.NoSeat, "no-seat", false, "never become a member, and only serve requests through the members")
	f.BoolVar(&c.IgnoreRefusals, "ignore-refusals", false, "bootstrap an empty cluster even if peers that reject this node or do not reply may have the keys")
	f.Func("allow", "accept only these `NODE,...`; node*@HOST matches every name that begins with node (default all)", c.setAllow)
	f.Func("allow-file", "like --allow, but read the nodes from `FILE`, and reload it when it changes; see docs/operating/security.md",
		path(&c.AllowFile))
	Duration(f, &c.HandoverTimeout, "handover-timeout", driver.DefaultHandoverTimeout,
		"longest `TIME` for which a stopping member waits while other nodes need it; see docs/operating/restart.md")
	setPort, setListenPort := c.portSetters()
	f.Func("port", "`PORT` to listen on (default any free port, published through EPMD)", setPort)
	f.Func("listen", "`ADDRESS`, ADDRESS:PORT or :PORT to listen on, 0.0.0.0 for all (default the addresses of HOST in the node's name)",
		func(s string) error { return c.setListen(s, setListenPort) })
	f.BoolVar(&c.NoEPMD, "no-epmd", false, "run without EPMD: peers listen on this node's --port, unless --join gives another")
	f.Func("routes", "", c.setRoutes)
	f.Lookup("connect").Hidden, f.Lookup("routes").Hidden = true, true // --connect is an older name of --join
}

// SeveralNodes defines the flags that apply only to a launcher.
func (c *Config) SeveralNodes(f *pflag.FlagSet) {
	c.Nodes = 3
	f.Func("nodes", "number `N` of nodes to start (default 3)", number(&c.Nodes, 1, maxNodes))
}

// Check validates combinations of flags. Call it after all flags are parsed.
func (c *Config) Check() error {
	if given := (c.TLS != TLS{}); given && (c.TLS.Cert == "" || c.TLS.Key == "" || c.TLS.CA == "") {
		return fmt.Errorf("%w: --tls-cert, --tls-key and --tls-ca must be used together, each with a file", ErrUsage)
	}
	if c.Standby && c.NoSeat {
		return fmt.Errorf("%w: --standby prepares the node for a seat, which --no-seat forbids; use only one of them", ErrUsage)
	}
	if (c.Web.Cert == "") != (c.Web.Key == "") {
		return fmt.Errorf("%w: --http-tls-cert and --http-tls-key must be used together, each with a file", ErrUsage)
	}
	return nil
}

// errorIf returns a formatted error if wrong is true, and otherwise nil.
func errorIf(wrong bool, format string, args ...any) error {
	if wrong {
		return fmt.Errorf(format, args...)
	}
	return nil
}

// number returns a flag parser for an integer in the range [from, to].
func number(into *int, from, to int) func(string) error {
	return func(s string) (err error) {
		*into, err = strconv.Atoi(typed.Value(s))
		return errorIf(err != nil || *into < from || *into > to, "it is not a number from %d to %d", from, to)
	}
}

// path returns a flag parser for a file or directory name, which must not be empty. It strips the
// quotes and spaces that environment files may leave, and expands ~/, which shells expand only at
// the start of a word. A name that exists is used verbatim, because older versions created
// directories with such names.
func path(into *string) func(string) error {
	return func(s string) error {
		*into = s
		if _, err := os.Lstat(s); err == nil {
			return nil
		}
		*into = typed.Value(s)
		below, inHome := strings.CutPrefix(*into, "~/")
		if home, err := os.UserHomeDir(); inHome && err == nil {
			*into = filepath.Join(home, below)
		}
		return errorIf(*into == "", "it is empty")
	}
}

func (c *Config) setHost(s string) error {
	c.Host = typed.Value(s)
	return errorIf(!isHost(c.Host), "it is not a host: expected letters, digits, dots and dashes")
}

func (c *Config) setJoin(s string) error {
	nodes := typed.List(s)
	for _, node := range nodes {
		if !strings.Contains(node, "@") { // no node numbers here: --host may not be parsed yet
			return fmt.Errorf("%q is not a node, such as node2@127.0.0.1", node)
		}
		name, err := c.Node(node)
		if err != nil {
			return err
		}
		c.Join = append(c.Join, name)
	}
	return errorIf(len(nodes) == 0, "it is empty")
}

func (c *Config) setAllow(s string) error {
	c.Allow = typed.List(s)
	for _, node := range c.Allow {
		if !IsNode(strings.Replace(node, "*@", "x@", 1)) {
			return fmt.Errorf("%q is not a node, such as node2@127.0.0.1 or node*@127.0.0.1", node)
		}
	}
	return errorIf(len(c.Allow) == 0, "it is empty") // an empty list would allow every node
}

// bucketNames returns a flag parser that appends bucket names to buckets, without duplicates.
func bucketNames(buckets *[]string) func(string) error {
	return func(s string) error {
		more := typed.List(s)
		for _, name := range more {
			if err := bucket.CheckBucket(name); err != nil {
				return err
			}
			if !slices.Contains(*buckets, name) {
				*buckets = append(*buckets, name)
			}
		}
		return errorIf(len(more) == 0, "it is empty")
	}
}

func (c *Config) setHTTP(s string) error {
	c.Web.Addr = typed.Value(s)
	_, _, err := net.SplitHostPort(c.Web.Addr)
	return errorIf(err != nil, "%q is not of the form HOST:PORT, such as localhost:8080", s)
}

func (c *Config) setRoutes(s string) error {
	c.Routed = true
	for _, route := range typed.List(s) {
		if _, err := c.Node(route); err != nil {
			return err
		}
	}
	return nil
}

func (c *Config) setLevel(s string) error {
	levels := map[string]slog.Level{"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "warning": slog.LevelWarn, "error": slog.LevelError}
	level, known := levels[strings.ToLower(typed.Value(s))]
	c.LogLevel = level
	return errorIf(!known, "it is not one of debug, info, warn and error")
}

// setListen parses ADDRESS, ADDRESS:PORT or :PORT, and passes the port to setPort.
func (c *Config) setListen(s string, setPort func(string) error) error {
	s = typed.Value(s)
	host, port, err := net.SplitHostPort(s)
	if err != nil {
		host = s
		if inner, ok := strings.CutPrefix(s, "["); ok && strings.HasSuffix(inner, "]") {
			host = strings.TrimSuffix(inner, "]")
		}
	} else if err := cmp.Or(number(new(int), 1, maxPort)(port), setPort(port)); err != nil {
		return fmt.Errorf("invalid port: %w", err)
	} else if host == "" {
		c.Listen = ""
		return nil
	}
	if _, err := strconv.Atoi(host); err == nil && host == s {
		return fmt.Errorf("it is not an address: for a port, write :%s", s)
	}
	c.Listen = host
	return errorIf(!isHost(host) && net.ParseIP(host) == nil, "it is not an address, such as 10.0.0.1, 10.0.0.1:9100 or :9100")
}

// portSetters returns the functions with which --port and --listen set the port. They reject
// conflicting ports, because one of the two may come from the environment.
func (c *Config) portSetters() (byPort, byListen func(string) error) {
	var ports [2]int
	setter := func(i int) func(string) error {
		return func(s string) error {
			if err := number(&ports[i], 0, maxPort)(s); err != nil {
				return err
			}
			c.Port = max(ports[0], ports[1])
			return errorIf(min(ports[0], ports[1]) != 0 && ports[0] != ports[1], "--port and --listen name different ports, %d and %d", ports[0], ports[1])
		}
	}
	return setter(0), setter(1)
}

// discoverFlag is the value of --discover. It keeps the URL, because a Discoverer may contain
// functions, and then cannot be compared.
type discoverFlag struct {
	to  *discover.Discoverer
	url string
}

func (d *discoverFlag) String() string { return d.url }

func (d *discoverFlag) Type() string { return "url" }

func (d *discoverFlag) Set(url string) (err error) {
	d.url = typed.Value(url)
	*d.to, err = discover.Parse(d.url)
	return err
}
