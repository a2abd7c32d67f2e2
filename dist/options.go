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
	"time"

	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/internal/status/logqueue"
)

// Options configure a Wire. Only Cookie must be set.
type Options struct {
	// Cookie is the shared secret of the cluster.
	Cookie string
	// FormerCookies are taken too, and shown to peers that refuse Cookie. With them the
	// secret of a running cluster is changed: see docs/operations.md.
	FormerCookies []string
	// Creation tells one start of the node from the next; 0 draws one at random.
	Creation uint32
	// Listen is the address for the peers, "host:port". An empty host means all addresses
	// that the host part of the node's name has here. If that is the name of this machine,
	// and only an address of the loopback, as Debian has it in /etc/hosts, it means all
	// addresses of the machine. Port 0 or an empty string means any free port.
	Listen string
	// Addresses maps node names to "host:port". It is used before the port mapper is
	// asked. SetAddress changes it later.
	Addresses map[string]string
	// Connect are nodes to connect to from the start, as by the method Connect of the Wire.
	Connect []string
	// EPMD is how the port mapper is used.
	EPMD EPMD
	// TLS, if set, encrypts every connection. It needs Certificates or GetCertificate, and
	// RootCAs and ClientCAs: both sides must show a certificate for the host in their name,
	// or for ServerName if that is set. At least TLS 1.3 is used. Callbacks may choose
	// certificates and authorities, and refuse more, but not ask for less. LoadTLS makes it
	// from files.
	TLS *tls.Config
	// AllowNodes are the names of the nodes that may connect; empty means all that know
	// the cookie. "db*@host" allows all names on a host that begin with db.
	AllowNodes []string
	// GiveWay makes an attempt to connect fail with ErrNameTaken where the peer has a
	// connection with a node of this name. By default the peer ends that one, if nobody
	// answers there: it takes it for what is left of an earlier start of this node.
	GiveWay bool
	// Silence is how long a peer may be silent before it is disconnected; default 5 s, at
	// least 1 s. A write that makes no progress has the same time. Ease gives more time
	// to connections that no process depends on.
	Silence time.Duration
	// HandshakeTimeout bounds a whole handshake, TLS included; default 3 s.
	HandshakeTimeout time.Duration
	// RedialMax is the longest pause between two attempts to reach a peer that Connect
	// was called for; default 1 s.
	RedialMax time.Duration
	// QueueBytes is how much may wait to be written to one peer before it is
	// disconnected; default 128 MiB.
	QueueBytes int
	// MaxFrame is the longest message, in bytes, in either direction; default
	// 128 MiB.
	MaxFrame int
	// ParkBytes is how much may wait for room in full mailboxes, over all processes of
	// this node, before messages are dropped; default 64 MiB. DOWN and EXIT messages are
	// never dropped.
	ParkBytes int
	// Plain converts a message that is no gen_server call, cast or reply into what the
	// process gets. The default gives []byte for a binary, else the Raw itself. If Plain
	// returns an error, the message is dropped.
	Plain func(Raw) (any, error)
	// Log is for the log lines of this package; default slog.Default(). If it blocks, lines are dropped.
	Log *slog.Logger
}

// EPMD says how the Erlang port mapper is used.
type EPMD struct {
	// Off never uses the port mapper: every address comes from Addresses.
	Off bool
	// Fixed goes without the port mapper where all nodes listen at the same port, the one in
	// Options.Listen. Addresses has those that do not.
	Fixed bool
	// Port is where port mappers listen; the default is that of ERL_EPMD_PORT, or 4369.
	Port uint16
	// NoServe never serves the port mapper. By default the first node of a host without
	// one serves it, on the loopback and where the nodes of that host are reached, and when that
	// node stops another one takes over.
	NoServe bool
	// Unlisted does not register this node. Addresses of other nodes are still looked up.
	Unlisted bool
}

const (
	defaultSilence   = 5 * time.Second
	minSilence       = time.Second
	defaultHandshake = 3 * time.Second
	defaultRedialMax = time.Second
	defaultQueue     = 128 << 20
	defaultFrame     = 128 << 20
	defaultPark      = 64 << 20
)

// withDefaults fills in defaults and refuses options that cannot work.
func (o Options) withDefaults() (Options, error) {
	if o.Cookie == "" || slices.Contains(o.FormerCookies, "") {
		return o, fmt.Errorf("%w: no cookie", ErrOptions)
	}
	o.Silence = cmp.Or(o.Silence, defaultSilence)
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
		return o, fmt.Errorf("%w: Silence under %v", ErrOptions, minSilence)
	}
	if o.EPMD.Fixed {
		if _, port, _ := net.SplitHostPort(o.Listen); port == "" || port == "0" {
			return o, fmt.Errorf("%w: without a port mapper (EPMD) the node needs a fixed port, the same as the others: "+
				"give one with the option Listen (--port)", ErrOptions)
		}
		o.EPMD.Off = true
	}
	if o.TLS != nil {
		return o.withTLS()
	}
	return o, nil
}
