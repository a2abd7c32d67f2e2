package dist

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/paxoskv/paxoskv/dist/internal/shake"
)

// checkOwnName validates this node's name.
func (w *Wire) checkOwnName(name string) error {
	host, _, _ := net.SplitHostPort(w.opts.Listen)
	return checkName(name, host != "")
}

// checkName validates a node name. If hasAddress is set, the host is never resolved and need not be
// a valid host name.
func checkName(name string, hasAddress bool) error {
	alive, host, _ := strings.Cut(name, "@")
	bare, port, _ := net.SplitHostPort(host)
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		bare, port = strings.Trim(host, "[]"), ""
	}
	switch {
	case !shake.ValidName(name):
		return fmt.Errorf("%w: %q; use the form NAME@HOST, such as a@10.0.0.1", ErrName, name)
	case isAddress(host):
	case port != "":
		return fmt.Errorf("%w: %q; write %s@%s, and put the port in Options.Listen, or in Options.Addresses for a peer", ErrName, name, alive, bare)
	case isAddress(bare):
		return fmt.Errorf("%w: %q; write %s@%s", ErrName, name, alive, bare)
	case !hasAddress && strings.ContainsAny(host, "!\"#$%&'()*+,/:;<=>?[\\]^`{|}~"):
		return fmt.Errorf("%w: %q; %s is not a valid host name", ErrName, name, host)
	}
	return nil
}

// hostOf returns the part of a node's name after the @.
func hostOf(name string) string {
	_, host, _ := strings.Cut(name, "@")
	return host
}

// isLoopbackHost reports whether host is a loopback address or a conventional name for one. It does
// not query DNS.
func isLoopbackHost(host string) bool {
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	return isAddress(host) && !isExternal(host) || host == "localhost" || strings.HasSuffix(host, ".localhost") ||
		strings.HasPrefix(host, "localhost.") || slices.Contains([]string{"localhost4", "localhost6", "ip6-localhost", "ip6-loopback"}, host)
}

func isAddress(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil
}

// isExternal reports whether address is an IP address other than loopback.
func isExternal(address string) bool {
	a, err := netip.ParseAddr(address)
	return err == nil && !a.Unmap().IsLoopback()
}

// Address returns a node's listen address: the configured one, the one dialed, or the one that the
// node announced. It returns "" if none is known, and does not query EPMD.
func (w *Wire) Address(name string) string {
	s := w.table.get(name)
	if c := s.connection; s.address == "" && c != nil && (c.peer.Dialed || c.identity.Port != 0) {
		return c.listenAddress()
	}
	return s.address
}

// SetAddress sets a node's static address, as "host:port". An empty address removes the entry, so
// that the node is looked up in EPMD again.
func (w *Wire) SetAddress(name, address string) {
	w.table.change(name, func(s *peerState) { s.address = address })
}

// A host can have several names: ALPHA and alpha, the short alpha and alpha.example, and its IP
// addresses. To Erlang and to the store, each spelling gives a different node name. A node that is
// requested by such an alias is therefore connected under its real name.

// misnamedError reports that the node at an address has a different name from the one dialed.
type misnamedError struct {
	asked, real string
	at          net.Addr
}

func (e misnamedError) Error() string {
	return fmt.Sprintf("%v: dialed %s, but the peer is named %q", ErrWrongName, e.asked, e.real)
}

func (misnamedError) Unwrap() error { return ErrWrongName }

// PeerName returns the peer's real name. Other packages find the method with errors.As.
func (e misnamedError) PeerName() string { return e.real }

// isAlias reports whether the two node names differ only in the spelling of the host.
func (e misnamedError) isAlias() bool {
	alive, asked, _ := strings.Cut(e.asked, "@")
	same, real, _ := strings.Cut(e.real, "@")
	at, _ := e.at.(*net.TCPAddr)
	return alive == same && (isShortFormOf(asked, real) || isShortFormOf(real, asked) || isLoopbackHost(asked) ||
		at != nil && (at.IP.Equal(net.ParseIP(asked)) || at.IP.Equal(net.ParseIP(real))))
}

// isShortFormOf reports whether host equals of, or is of without its domain, ignoring case. IP
// addresses match only if equal.
func isShortFormOf(host, of string) bool {
	host, of = strings.ToLower(strings.TrimSuffix(host, ".")), strings.ToLower(strings.TrimSuffix(of, "."))
	return host == of || !isAddress(host) && !isAddress(of) && strings.HasPrefix(of, host+".")
}

// errSelf reports that a node dialed itself through an alias of its host. It wraps ErrCrossed so
// that the attempt is treated as redundant, not as failed.
var errSelf = fmt.Errorf("%w: the address belongs to this node", ErrCrossed)

// selfDialDetector detects a node dialing itself. It maps the local address of each outbound
// handshake to whether this node also accepted that connection.
type selfDialDetector struct{ sync.Map }

func (d *selfDialDetector) begin(conn net.Conn) (end func()) {
	d.Store(conn.LocalAddr().String(), false)
	return func() { d.Delete(conn.LocalAddr().String()) }
}

// markIfOwn reports whether an accepted connection is one of this node's outbound connections, and
// records that.
func (d *selfDialDetector) markIfOwn(conn net.Conn) bool {
	return d.CompareAndSwap(conn.RemoteAddr().String(), false, true)
}

// reachedSelf reports whether this node accepted its own outbound connection.
func (d *selfDialDetector) reachedSelf(conn net.Conn) bool {
	self, _ := d.Load(conn.LocalAddr().String())
	return self == true
}

// connectOnce resolves a node and makes one connection attempt. If name turns out to be an alias,
// it connects under the real name.
func (w *Wire) connectOnce(ctx context.Context, name string) (*connection, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, w.opts.HandshakeTimeout, errHandshakeTimeout)
	defer cancel()
	to, err := w.resolve(ctx, name)
	if err != nil {
		return nil, err
	}
	c, err := w.connectAt(ctx, name, to)
	var other misnamedError
	switch {
	case errors.Is(err, errSelf):
		w.recordAlias(name, w.name)
	case errors.As(err, &other) && other.isAlias():
		w.recordAlias(name, other.real)
		c, err = w.connectRealName(ctx, name, other.real, to.address)
	}
	return c, err
}

// recordAlias records the real name of a node that was requested by an alias.
func (w *Wire) recordAlias(asked, real string) {
	changed := false
	w.table.change(asked, func(s *peerState) { changed, s.alias = s.alias != real, real })
	if changed && real != w.name {
		w.log.Info("node name is an alias; connecting under the real name", "alias", asked, "peer", real,
			"hint", "Erlang nodes must use the real name")
	}
}

// connectRealName waits for a connection to the node name, which was found at address under the
// alias asked. It starts a dialer if none is running.
func (w *Wire) connectRealName(ctx context.Context, asked, name, address string) (c *connection, err error) {
	requested := w.isRequested(asked)
	w.table.change(name, func(s *peerState) {
		if ctx.Err() != nil { // canceled, for example by Disconnect
			return
		}
		s.aliasAddress, s.failed, s.dialBlocked = address, nil, s.dialBlocked && !requested
		if s.connection == nil && !s.dialBlocked {
			w.startDialer(name, s)
		}
	})
	var failed error
	err = w.table.wait(ctx, name, func(s *peerState) bool {
		c, failed = s.connection, s.failed
		return c != nil || failed != nil || s.dialer == nil
	})
	switch {
	case c != nil:
		return c, nil
	case failed != nil:
		return nil, failed
	case err != nil:
		return nil, err
	}
	return nil, fmt.Errorf("%w: %s", ErrNoLink, name)
}

// Called returns the real name of this node or of a connected one, if it was requested by an alias
// of its host. It returns any other name unchanged.
func (w *Wire) Called(name string) string {
	w.table.mu.Lock()
	defer w.table.mu.Unlock()
	if s := w.table.entries[name]; s != nil && s.connection == nil && (s.alias == w.name || w.table.aliased(s) != nil) {
		return s.alias
	}
	return name
}

// allNames returns the aliases by which a node was requested, followed by its real name.
func (w *Wire) allNames(node string) (all []string) {
	own := cmp.Or(w.table.get(node).alias, node)
	if w.table.connection(own) == nil {
		for _, c := range w.table.connections() {
			if c.matchesName(own) {
				own = c.peer.Name
			}
		}
	}
	w.table.mu.Lock()
	defer w.table.mu.Unlock()
	for name, s := range w.table.entries {
		if s.alias == own && name != own {
			all = append(all, name)
		}
	}
	return append(all, own)
}

// matchesName reports whether name refers to the peer under any spelling of its host, as far as
// that can be determined without DNS.
func (c *connection) matchesName(name string) bool {
	alive, host, _ := strings.Cut(name, "@")
	same, own, _ := strings.Cut(c.peer.Name, "@")
	at := own
	if !isAddress(own) {
		at, _, _ = net.SplitHostPort(c.peer.Address)
	}
	if isLoopbackHost(host) && !isAddress(host) {
		host = "127.0.0.1"
	}
	ip := net.ParseIP(host)
	return alive == same && (isShortFormOf(host, own) || isShortFormOf(own, host) || ip != nil && ip.Equal(net.ParseIP(at)))
}

// aliased returns the connection to the node for which s is an alias, or nil. The mutex must be
// held.
func (t *peerTable) aliased(s *peerState) *connection {
	if other := t.entries[s.alias]; s.alias != "" && other != nil {
		return other.connection
	}
	return nil
}

// checkNotConnectedAt returns a misnamedError if the node at an address is already connected under
// another spelling of its host. A second handshake would make that node treat this one as a
// duplicate.
func (w *Wire) checkNotConnectedAt(at net.Addr, name string) error {
	for _, c := range w.table.connections() {
		e := misnamedError{name, c.peer.Name, at}
		if c.peer.Name != name && c.listenAddress() == at.String() && e.isAlias() {
			return e
		}
	}
	return nil
}
