package dist

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/status/logqueue"
)

// Options configure a Wire. Cookie is required, and beyond loopback also TLS or Plaintext.
type Options struct {
	// Cookie is the shared secret of the cluster.
	Cookie string
	// FormerCookies are also accepted, and are tried with peers that reject Cookie. They allow a
	// running cluster to rotate its cookie; see docs/operating/security.md.
	FormerCookies []string
	// Creation is Erlang's 32-bit number that distinguishes incarnations of a node; 0 picks a
	// random one.
	Creation uint32
	// Listen is the "host:port" on which the node accepts peers. An empty host means every local
	// address that the host in the node name resolves to. If that host is the machine's own name
	// and resolves only to loopback, as in Debian's /etc/hosts, an empty host means all interfaces.
	// Port 0, or an empty Listen, picks a free port. The node also listens as
	// node.Options.Listeners specify; if there are any, an empty Listen adds no listener.
	Listen string
	// Addresses maps node names to "host:port" and takes precedence over EPMD. SetAddress updates
	// the mapping at run time.
	Addresses map[string]string
	// Connect lists the nodes for which Start calls Wire.Connect.
	Connect []string
	// EPMD configures name registration and lookup.
	EPMD EPMD
	// TLS, if set, enables mutual TLS 1.3 or later on every connection. It needs Certificates or
	// GetCertificate, RootCAs and ClientCAs. Each side must present a certificate for the host in
	// its node name, or for ServerName if that is set. Callbacks may select certificates and CAs
	// and add checks, but cannot weaken verification. LoadTLS builds a configuration from files.
	TLS *tls.Config
	// Plaintext lets the node listen beyond loopback without TLS. An attacker on that network can
	// then read all messages, and take over a connection.
	Plaintext bool
	// AllowNodes lists the node names that may connect. Without it and AllowFile, any node with the
	// cookie may. "db*@host" matches every name on host that starts with db.
	AllowNodes []string
	// AllowFile is a file with further entries of AllowNodes, separated by commas, spaces or lines;
	// # starts a comment. A change takes effect within about two seconds, and disconnects the nodes
	// that are no longer listed, even if that costs the quorum. An invalid line and an unreadable
	// file admit no node, and the cause is logged.
	AllowFile string
	// GiveWay makes a connection attempt fail with ErrNameTaken if the peer is already connected to
	// a node with this node's name. By default, the peer closes the existing connection if it is
	// unresponsive, treating it as left over from an earlier incarnation of this node.
	GiveWay bool
	// Silence is the silence timeout: how long a peer may send nothing before it is disconnected
	// (compare OTP's net_ticktime). It also bounds a write that makes no progress. The default is
	// 5 s, the minimum 1 s. Ease extends it for connections that no process depends on.
	Silence time.Duration
	// HandshakeTimeout bounds a whole handshake, TLS included; default 3 s.
	HandshakeTimeout time.Duration
	// RedialMax is the maximum backoff between attempts to reach a peer passed to Connect; default
	// 1 s.
	RedialMax time.Duration
	// QueueBytes limits the send queue of each peer. A peer whose queue overflows is disconnected;
	// default 128 MiB.
	QueueBytes int
	// MaxFrame is the maximum message size in bytes, in either direction; default 128 MiB.
	MaxFrame int
	// ParkBytes limits the messages buffered for full mailboxes, across all processes of the node;
	// default 64 MiB. Messages beyond the limit are dropped, except DOWN and EXIT.
	ParkBytes int
	// Plain converts each incoming message other than a gen_server call, cast or reply to the value
	// that the process receives. By default a binary becomes []byte and any other term stays Raw.
	// If Plain returns an error, the message is dropped.
	Plain func(Raw) (any, error)
	// DropIn makes the node behave as on ergo's own network stack, as StartNode does. Processes
	// send and receive the Go values of package etf, including registered types, instead of Raw.
	// The first send, link or monitor dials a node and waits for the result, and a sender waits
	// while a peer has a backlog. Exit signals and reasons follow ergo's rules. The store's
	// processes are not affected. DropIn cannot be combined with Plain.
	DropIn bool
	// Log is the logger of this package; default slog.Default(). If it blocks, lines are dropped.
	Log *slog.Logger
}

// EPMD configures the use of EPMD, the Erlang port mapper.
type EPMD struct {
	// Off disables EPMD: every address comes from Options.Addresses.
	Off bool
	// Fixed disables EPMD and assumes that all nodes listen on the port in Options.Listen.
	// Options.Addresses lists the exceptions.
	Fixed bool
	// Port is the EPMD port on all hosts; default ERL_EPMD_PORT, or 4369.
	Port uint16
	// NoServe disables the embedded EPMD. By default, the first node on a host without EPMD runs
	// one, on loopback and on the addresses of that host's nodes. Another node takes over when that
	// node stops.
	NoServe bool
	// Unlisted skips registering this node with EPMD. Other nodes are still looked up there.
	Unlisted bool
}

// The minimum of Options.Silence, and the defaults of HandshakeTimeout, RedialMax, QueueBytes,
// MaxFrame and ParkBytes. Sizes are in bytes.
const (
	minSilence       = time.Second
	defaultHandshake = 3 * time.Second
	defaultRedialMax = time.Second
	defaultQueue     = 128 << 20
	defaultFrame     = 128 << 20
	defaultPark      = 64 << 20
)

// checkProtection rejects the empty values that an unset variable produces, which would admit any
// node.
func (o Options) checkProtection() error {
	isBlank := func(cookie string) bool { return strings.TrimSpace(cookie) == "" }
	switch {
	case isBlank(o.Cookie):
		return fmt.Errorf("%w: the cookie is empty, so anyone could connect; give all nodes the same random cookie", ErrOptions)
	case slices.ContainsFunc(o.FormerCookies, isBlank):
		return fmt.Errorf("%w: FormerCookies has an empty cookie, so anyone could connect; omit it", ErrOptions)
	case o.AllowNodes != nil && len(o.AllowNodes) == 0 && o.AllowFile == "":
		return fmt.Errorf("%w: AllowNodes is an empty list; list the nodes, or leave it nil to allow all nodes with the cookie", ErrOptions)
	}
	return nil
}

// withDefaults fills in defaults and validates the options.
func (o Options) withDefaults() (Options, error) {
	if err := o.checkProtection(); err != nil {
		return o, err
	}
	if o.DropIn && o.Plain != nil {
		return o, fmt.Errorf("%w: Plain has no effect with DropIn, which decodes every message; set only one of them", ErrOptions)
	}
	o.Silence = cmp.Or(o.Silence, ergoext.DefaultSilence)
	o.HandshakeTimeout = cmp.Or(o.HandshakeTimeout, defaultHandshake)
	o.RedialMax = cmp.Or(o.RedialMax, defaultRedialMax)
	o.QueueBytes = cmp.Or(o.QueueBytes, defaultQueue)
	o.MaxFrame = min(cmp.Or(o.MaxFrame, defaultFrame), math.MaxInt32)
	o.ParkBytes = cmp.Or(o.ParkBytes, defaultPark)
	o.EPMD.Port = cmp.Or(o.EPMD.Port, epmd.Port())
	o.AllowNodes = slices.Clone(o.AllowNodes)
	for o.Creation == 0 {
		o.Creation = rand.Uint32()
	}
	if o.Log == nil {
		o.Log = slog.Default()
	}
	o.Log = logqueue.Wrap(o.Log)
	if o.Silence < minSilence {
		return o, fmt.Errorf("%w: Silence is %v; the minimum is %v", ErrOptions, o.Silence, minSilence)
	}
	if o.EPMD.Fixed {
		if _, port, _ := net.SplitHostPort(o.Listen); port == "" || port == "0" {
			return o, fmt.Errorf("%w: without EPMD, all nodes need the same fixed port; "+
				"set it with Options.Listen (--port)", ErrOptions)
		}
		o.EPMD.Off = true
	}
	if o.TLS != nil {
		return o.withTLS()
	}
	return o, nil
}
