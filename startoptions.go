package paxoskv

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/discover"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/typed"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/boot"
)

// StartOption is an option of Start.
type StartOption interface{ start(*startOptions) }

type startOptions struct {
	node  boot.Options
	kinds []EntityKind
	// buckets and emptiable name the buckets to start in addition to the default one.
	buckets, emptiable []string
	// inMemory is set by InMemory.
	inMemory bool
	// err has the errors of all invalid options.
	err error
}

// refuse makes Start fail with ErrRefused and this message, before it opens a file or a port.
func (o *startOptions) refuse(format string, args ...any) {
	o.err = errors.Join(o.err, fmt.Errorf("%w: %s", ErrRefused, fmt.Sprintf(format, args...)))
}

type startOption func(*startOptions)

func (f startOption) start(o *startOptions) { f(o) }

// Join lists seed nodes. The node connects to them at startup and reconnects whenever a connection
// is lost. One running seed is enough to discover the other members, and the list may include the
// node's own name. A name with a port, such as b@10.0.0.2:9100 or b@[fd00::2]:9100, needs no EPMD.
// An argument may also be a comma-separated list of names.
func Join(nodes ...string) StartOption {
	return startOption(func(o *startOptions) {
		for _, n := range splitNodeLists(nodes) {
			name, port, hasPort := ergoext.SplitPort(n)
			if hasPort {
				_, host, _ := strings.Cut(name, "@")
				o.node.Links.Addresses[name] = net.JoinHostPort(host, port)
			}
			o.node.Join = append(o.node.Join, name)
		}
	})
}

// splitNodeLists expands the lists of names in nodes. An argument without any name is kept, so that
// validation rejects it.
func splitNodeLists(nodes []string) (names []string) {
	for _, n := range nodes {
		if list := typed.List(n); len(list) > 0 {
			names = append(names, list...)
		} else {
			names = append(names, n)
		}
	}
	return names
}

// Discover connects the node to all nodes that d finds, at startup and while it runs. Package
// discover provides discovery through DNS (for example, a Kubernetes headless service) and EPMD.
func Discover(d discover.Discoverer) StartOption {
	return startOption(func(o *startOptions) { o.node.Discover = d })
}

// Buckets starts additional buckets on the node. Each is a separate key namespace; select one with
// [Store.Bucket].
func Buckets(names ...string) StartOption {
	return startOption(func(o *startOptions) { o.buckets = append(o.buckets, names...) })
}

// EmptiableBuckets is like Buckets, but starts buckets that support [Store.Empty]. Their permanent
// keys cannot be read from memory, so every Get queries the members, and a Put takes one more round
// trip. Configure all nodes alike: the first node to use a bucket determines for the whole cluster
// whether it is emptiable.
func EmptiableBuckets(names ...string) StartOption {
	return startOption(func(o *startOptions) { o.emptiable = append(o.emptiable, names...) })
}

// Size sets the number of members of a new cluster; the default is 3. A quorum is more than half of
// them. A node that joins an existing cluster adopts that cluster's size.
func Size(n int) StartOption { return startOption(func(o *startOptions) { o.node.Store.Size = n }) }

// IgnoreRefusals lets the node bootstrap a new, empty cluster although its configured or discovered
// peers may have one. By default the bootstrap is blocked while a quorum of them does not reply, or
// the handshake with one is rejected, in either direction, because of the cookie, a certificate or
// Allow. A quorum of the bootstrapping nodes must set the option.
func IgnoreRefusals() StartOption {
	return startOption(func(o *startOptions) { o.node.Store.IgnoreRefusals = true })
}

// NoBootstrap lets the node only join an existing cluster: it neither proposes nor votes for a new,
// empty one. Set it on nodes that you add to a cluster, if they join or discover fewer than a
// quorum of its members. Start then waits until the node has reached a member. The option takes
// precedence over IgnoreRefusals.
//
// A node whose data directory belongs to a cluster restarts as usual. If all members lose their
// state, the nodes with this option do not help to bootstrap an empty cluster.
func NoBootstrap() StartOption {
	return startOption(func(o *startOptions) { o.node.Store.NoBootstrap = true })
}

// Standby makes the node keep a copy of the data while it is a spare. It is preferred for a seat,
// and then merges only what has changed. Set it on all nodes of a deploy that gives them new names.
//
// Start returns, and /readyz passes, only once the node has the data. So give Start a context that
// outlasts the copy.
func Standby() StartOption {
	return startOption(func(o *startOptions) { o.node.Store.Standby = true })
}

// NoSeat keeps the node from becoming a member and from bootstrapping a cluster, so that it needs
// no memory or disk for the data. It serves requests through the members. A member that restarts
// with this option keeps its seat. Together with Standby, Start returns ErrRefused.
func NoSeat() StartOption {
	return startOption(func(o *startOptions) { o.node.Store.NoSeat = true })
}

// HandoverTimeout limits how long [Store.Close] waits while other nodes need this member, for the
// quorum or for their own clean stops; the default is 20 s. Keep it 25 s below the time after which
// your platform kills the program, for the other steps of the stop. With zero or less, Close does
// not wait for other nodes.
func HandoverTimeout(d time.Duration) StartOption {
	return startOption(func(o *startOptions) { o.node.Store.HandoverTimeout = cmp.Or(d, driver.NoHandover) })
}

// ScrubInterval sets the time within which a node with a [DataDir] verifies all its stored data, in
// the background, and repairs the damage that it finds. The default, which zero or less selects, is
// seven days. A restart does not postpone the scrub.
func ScrubInterval(d time.Duration) StartOption {
	return startOption(func(o *startOptions) { o.node.Store.ScrubInterval = d })
}

// Cookie sets the shared secret with which the nodes authenticate each other. Use a long random
// value. Start refuses an empty one.
func Cookie(secret string) StartOption {
	return startOption(func(o *startOptions) {
		if strings.TrimSpace(secret) == "" {
			o.refuse("Cookie is empty; pass the cluster's secret, or omit the option to use the file .erlang.cookie")
		}
		o.node.Links.Cookie = secret
	})
}

// TLS enables mutual TLS between nodes. Each side presents a certificate for the host in its node
// name, so c needs Certificates, RootCAs and ClientCAs. dist.LoadTLS loads them from files.
func TLS(c *tls.Config) StartOption {
	return startOption(func(o *startOptions) {
		if c == nil {
			o.refuse("TLS is nil; pass a configuration, such as that of dist.LoadTLS, or omit the option")
		}
		o.node.Links.TLS = c
	})
}

// Plaintext lets the node listen beyond loopback without TLS, for other nodes and for [HTTP].
// An attacker on that network can then read and change all keys, values and access tokens. Use it
// only on a network that is private or encrypted.
func Plaintext() StartOption {
	return startOption(func(o *startOptions) { o.node.Plaintext = true })
}

// Allow restricts connections to the listed nodes. The pattern "db*@host" matches every node on
// host whose name starts with db.
func Allow(nodes ...string) StartOption {
	return startOption(func(o *startOptions) {
		if len(nodes) == 0 || slices.ContainsFunc(nodes, func(list string) bool { return len(typed.List(list)) == 0 }) {
			o.refuse("Allow is empty or has an empty entry; list the nodes, or omit the option to allow all nodes with the cookie")
		}
		o.node.Links.AllowNodes = append(o.node.Links.AllowNodes, splitNodeLists(nodes)...)
	})
}

// AllowFile is like Allow, but reads the nodes from a file and reloads it when it changes, so that
// a member can be replaced without a restart. Nodes that are no longer listed are disconnected,
// even if that costs the quorum. An invalid line and an unreadable file admit no node.
// docs/operating/security.md describes the format.
func AllowFile(path string) StartOption {
	return startOption(func(o *startOptions) {
		if path == "" {
			o.refuse("AllowFile is empty; pass the path of the list, or omit the option to allow all nodes with the cookie")
		}
		o.node.Links.AllowFile = path
	})
}

// Listen sets the address, "host:port", for connections from other nodes. The default is the host
// in the node name and any free port. If that host is this machine's hostname and /etc/hosts maps
// it only to a loopback address, as on Debian, the node listens on all addresses. Any address but
// loopback needs [TLS] or [Plaintext].
func Listen(addr string) StartOption {
	return startOption(func(o *startOptions) { o.node.Links.Listen = addr })
}

// NoEPMD starts the node without EPMD. It requires a fixed port, as in Listen(":9100"). Other nodes
// are expected on the same port, unless Join or Discover gives a different one.
func NoEPMD() StartOption {
	return startOption(func(o *startOptions) { o.node.Links.EPMD.Fixed = true })
}

// DataDir sets the directory in which the node persists its records, and creates it if necessary.
// Use an absolute path, so that a start from another working directory finds the data.
//
// The directory belongs to one node name. Never start a member from an older copy of it, or two
// nodes from one directory: a member that forgets its votes can let a key change its value.
func DataDir(dir string) StartOption {
	return startOption(func(o *startOptions) {
		if strings.TrimSpace(dir) == "" {
			o.refuse("DataDir is empty; pass a directory, or replace the option with InMemory")
		}
		o.node.DataDir = dir
	})
}

// InMemory makes the node keep its records only in memory. A restarted node fetches them from the
// other members, so all data is lost when a majority of the members is down at the same time.
func InMemory() StartOption { return startOption(func(o *startOptions) { o.inMemory = true }) }

// Logger sets the logger; the default is slog.Default().
func Logger(l *slog.Logger) StartOption {
	return startOption(func(o *startOptions) { o.node.Store.Logger, o.node.Links.Log = l, l })
}

// Limits bounds the size of entries and a node's memory use. It is an option of Start. All fields
// except Ties are in bytes, and zero selects the default.
//
// Key, Value and Ties are enforced by the node that receives a request. A member with lower limits
// still stores entries that other nodes admitted.
type Limits struct {
	// Key is the maximum length of a key in canonical form (default 2 MiB). The same limit applies
	// to the total length of the keys that a key is tied to.
	Key int
	// Value is the maximum length of an encoded value (default 16 MiB).
	Value int
	// Ties is the maximum number of ties per key (default 64).
	Ties int
	// UnderWay is the memory budget of this node's requests in flight (default 256 MiB). Each
	// counts as 4 KiB plus its key, value and ties. Requests over the budget fail with ErrBusy.
	UnderWay int
	// Learned is the size of each bucket's cache of chosen entries, which serves reads from memory
	// (default 512 MiB).
	Learned int
	// Outbox is the maximum size of the send queue to one peer (default 64 MiB). Further messages
	// are dropped and retransmitted later.
	Outbox int
	// Subscriptions is the memory budget of this node's gen_server requests watch in all buckets,
	// and separately of its requests lost (default 1 GiB). Each counts as 9 KiB plus three times
	// its key. Requests over the budget fail with ErrBusy.
	Subscriptions int
	// Cache is the memory that a node with a data directory uses for values above 256 bytes
	// (default 32 MiB). It reads the others from its disk.
	Cache int
	// Stored is the quota for the data of a member. Beyond it, writes that grow the data fail with
	// ErrFull. By default, only the disk and the memory limit the data.
	Stored int
}

func (l Limits) start(o *startOptions) { o.node.Store.Limits = driver.Limits(l) }

// FormerCookies lists secrets that the node accepts in addition to Cookie, and tries with peers
// that reject Cookie. Use it to rotate the cookie of a running cluster; see
// docs/operating/security.md.
func FormerCookies(secrets ...string) StartOption {
	return startOption(func(o *startOptions) {
		if slices.ContainsFunc(secrets, func(secret string) bool { return strings.TrimSpace(secret) == "" }) {
			o.refuse("FormerCookies has an empty cookie; omit it")
		}
		o.node.Links.FormerCookies = append(o.node.Links.FormerCookies, secrets...)
	})
}
