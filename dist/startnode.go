package dist

import (
	"context"
	"fmt"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
)

// StartNode replaces ergo.StartNode. The node's processes behave as on ergo's own network stack;
// see Options.DropIn. Its Wire is in the environment, under EnvKey. To set further Options, call
// Start with Options.DropIn instead.
//
// Unlike ergo, it refuses an empty cookie, and a listener beyond loopback without TLS. On a private
// network, Start with Options.Plaintext permits such a listener.
func StartNode(name string, cookie string, options node.Options) (node.Node, error) {
	return StartNodeWithContext(context.Background(), name, cookie, options)
}

// StartNodeWithContext replaces ergo.StartNodeWithContext. It is StartNode for a node that stops
// when ctx is done.
func StartNodeWithContext(ctx context.Context, name string, cookie string, options node.Options) (node.Node, error) {
	_, n, err := Start(ctx, name, options, Options{Cookie: cookie, DropIn: true})
	return n, err
}

// startedNode is the node that Start returns. It overrides the methods that ergo would serve from
// its own network stack. The others reach the Wire through registrar.
type startedNode struct {
	node.Node
	node.CoreRouter // ergo's node has these methods too
	wire            *Wire
}

// Stop stops the node. As in ergo, its ports are free when Stop returns.
func (n *startedNode) Stop() {
	n.Node.Stop()
	n.wire.stop()
	n.wire.closeAll()
}

// Uptime returns the seconds since the start. ergo derives them from the creation, which is random
// here.
func (n *startedNode) Uptime() int64 { return int64(time.Since(n.wire.started) / time.Second) }

// Disconnect closes the connection to a node, and waits until ergo has removed it. Unlike
// Wire.Disconnect, it does not prevent the next dial.
func (n *startedNode) Disconnect(name string) error {
	c := n.wire.table.connection(name)
	if err := n.Node.Disconnect(name); err != nil || c == nil {
		return err
	}
	c.close(ErrDisconnected)
	select {
	case <-c.gone:
	case <-time.After(handoffTimeout):
	}
	return nil
}

// Registrar returns node.Options.Registrar if that was set.
func (n *startedNode) Registrar() node.Registrar {
	if given := n.wire.given.Registrar; given != nil {
		return given
	}
	return n.Node.Registrar()
}

func (n *startedNode) AddProxyRoute(node.ProxyRoute) error { return errProxy("AddProxyRoute") }

func (n *startedNode) AddStaticRoute(name, host string, port uint16, o node.RouteOptions) error {
	return n.addRoute(o, func() error { return n.Node.AddStaticRoute(name, host, port, o) })
}

func (n *startedNode) AddStaticRoutePort(name string, port uint16, o node.RouteOptions) error {
	return n.addRoute(o, func() error { return n.Node.AddStaticRoutePort(name, port, o) })
}

func (n *startedNode) AddStaticRouteOptions(name string, o node.RouteOptions) error {
	return n.addRoute(o, func() error { return n.Node.AddStaticRouteOptions(name, o) })
}

// addRoute calls add if the Wire can apply the options of a static route.
func (n *startedNode) addRoute(o node.RouteOptions, add func() error) error {
	if err := n.wire.checkTLSConflict("RouteOptions.TLS", o.TLS); err != nil {
		return err
	}
	s, err := readStack("RouteOptions", o.Handshake, o.Proto)
	if err != nil {
		return err
	}
	n.wire.logUnused(s.unusedPerPeer())
	return add()
}

func errProxy(option string) error {
	return fmt.Errorf("%w: %s: proxy connections are not supported; connect the nodes directly, for example with "+
		"AddStaticRoute, or start this node with ergo.StartNode", ErrOptions, option)
}

// standIn is an application without processes. It stands in for one that ergo.StartNode starts,
// because programs can list those and depend on them. ergo's own would send metrics to its authors
// and reply incorrectly to net_adm:ping.
type standIn struct {
	gen.Application
	name, description string
}

func (a *standIn) Load(...etf.Term) (gen.ApplicationSpec, error) {
	return gen.ApplicationSpec{Name: a.name, Description: a.description}, nil
}

func (*standIn) Start(gen.Process, ...etf.Term) {}

func standIns() []gen.ApplicationBehavior {
	return []gen.ApplicationBehavior{
		&standIn{name: "system_app", description: "stands in for ergo's system application"},
		&standIn{name: "erlang", description: "stands in for ergo's Erlang support"},
	}
}
