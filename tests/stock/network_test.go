package stock

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"testing"

	"github.com/ergo-services/ergo"
	"github.com/ergo-services/ergo/lib"
	"github.com/ergo-services/ergo/node"
	ergodist "github.com/ergo-services/ergo/proto/dist"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

const (
	cookie   = "secret"
	loopback = "127.0.0.1"

	a, b, c, d = "a@" + loopback, "b@" + loopback, "c@" + loopback, "d@" + loopback
)

var names = []string{a, b, c, d}

// network connects the in-process nodes of one test through relays, so that the test can partition
// them.
type network struct {
	t      *testing.T
	ports  map[string]uint16
	relays map[[2]string]*relay // by dialer and listener
}

func newNetwork(t *testing.T) *network {
	parts.Long(t)
	t.Parallel()
	n := &network{t: t, ports: make(map[string]uint16), relays: make(map[[2]string]*relay)}
	for i, port := range ports.Free(t, len(names)) {
		to := names[i]
		n.ports[to] = uint16(port)
		for _, from := range names {
			n.relays[[2]string{from, to}] = newRelay(t, n.address(to))
		}
	}
	return n
}

func (n *network) address(name string) string { return fmt.Sprint(loopback, ":", n.ports[name]) }

// isolate stops all traffic of a node without closing its connections. heal resets them.
func (n *network) isolate(name string) (heal func()) {
	each := func(f func(*relay)) {
		for ends, r := range n.relays {
			if slices.Contains(ends[:], name) {
				f(r)
			}
		}
	}
	each((*relay).freeze)
	return func() { each((*relay).reset) }
}

// host is a node of either kind. wire is nil if ergo.StartNode started it.
type host struct {
	node.Node
	wire *dist.Wire
}

func (h host) isConnectedTo(name string) bool { return slices.Contains(h.Nodes(), name) }

func (h host) stop() {
	h.Stop()
	if h.wire != nil {
		h.wire.Stop()
	}
}

// stock starts a node with ergo.StartNode.
func (n *network) stock(name string, change ...func(*node.Options)) host {
	n.t.Helper()
	o := node.Options{Registrar: directory{network: n, from: name}, Listeners: []node.Listener{{Listen: n.ports[name]}},
		Handshake: apptest.ErgoHandshake(ergodist.DefaultHandshakeVersion, false), Creation: 1 + rand.Uint32N(1<<30),
		System: node.System{DisableAnonMetrics: true}}
	for _, f := range change {
		f(&o)
	}
	started, err := ergo.StartNode(name, cookie, o)
	require.NoError(n.t, err)
	n.t.Cleanup(started.Stop)
	return host{Node: started}
}

// dist starts a node of package dist that behaves like one of dist.StartNode.
func (n *network) dist(name string, change ...func(*node.Options, *dist.Options)) host {
	n.t.Helper()
	o := node.Options{System: node.System{DisableAnonMetrics: true}}
	links := dist.Options{Cookie: cookie, DropIn: true, Listen: n.address(name), EPMD: dist.EPMD{Off: true},
		Addresses: make(map[string]string), Silence: expect.Silence, Log: slog.New(slog.DiscardHandler)}
	for _, to := range names {
		links.Addresses[to] = n.relays[[2]string{name, to}].Addr().String()
	}
	for _, f := range change {
		f(&o, &links)
	}
	wire, started, err := dist.Start(context.Background(), name, o, links)
	require.NoError(n.t, err)
	h := host{started, wire}
	n.t.Cleanup(h.stop)
	return h
}

// connect connects two nodes, and waits until both know it.
func connect(t *testing.T, from, to host) {
	t.Helper()
	require.NoError(t, from.Connect(to.Name()))
	expect.Eventually(t, "the connection", func() bool { return from.isConnectedTo(to.Name()) && to.isConnectedTo(from.Name()) })
}

// directory is a registrar that resolves every node to its relay.
type directory struct {
	node.Registrar
	network *network
	from    string
}

func (directory) Register(context.Context, string, node.RegisterOptions) error { return nil }

func (directory) ResolveProxy(string) (node.ProxyRoute, error) {
	return node.ProxyRoute{}, lib.ErrProxyNoRoute
}

func (r directory) Resolve(name string) (node.Route, error) {
	via := r.network.relays[[2]string{r.from, name}]
	if via == nil {
		return node.Route{}, lib.ErrNoRoute
	}
	return node.Route{Node: name, Host: loopback, Port: uint16(via.Addr().(*net.TCPAddr).Port)}, nil
}

// relay forwards TCP connections to one address.
type relay struct {
	net.Listener
	mu     sync.Mutex
	conns  []net.Conn
	frozen chan struct{} // closed by reset; nil while the relay forwards
}

func newRelay(t *testing.T, to string) *relay {
	l, err := net.Listen("tcp", loopback+":0")
	require.NoError(t, err)
	r := &relay{Listener: l}
	t.Cleanup(func() {
		l.Close()
		r.reset()
	})
	go func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			r.serve(in, to)
		}
	}()
	return r
}

func (r *relay) serve(in net.Conn, to string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.frozen != nil {
		in.Close()
		return
	}
	out, err := net.Dial("tcp", to)
	if err != nil {
		in.Close()
		return
	}
	r.conns = append(r.conns, in, out)
	go r.forward(in, out)
	go r.forward(out, in)
}

func (r *relay) forward(to net.Conn, from io.Reader) {
	defer to.Close()
	for buffer := make([]byte, 32<<10); ; {
		n, err := from.Read(buffer)
		r.mu.Lock()
		frozen := r.frozen
		r.mu.Unlock()
		if frozen != nil {
			<-frozen
			return
		}
		if _, failed := to.Write(buffer[:n]); err != nil || failed != nil {
			return
		}
	}
}

func (r *relay) freeze() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.frozen = make(chan struct{})
}

func (r *relay) reset() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, conn := range r.conns {
		conn.Close()
	}
	if r.frozen != nil {
		close(r.frozen)
	}
	r.conns, r.frozen = nil, nil
}
