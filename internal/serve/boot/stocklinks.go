package boot

import (
	"context"
	"net"
	"strconv"
	"time"

	"github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// stockRedialDelay is the mean time between two attempts to connect to a discovered node.
const stockRedialDelay = 500 * time.Millisecond

// stockLinks is the discover.Links of a node on ergo's own network stack, which does not redial. It
// is not safe for concurrent use.
type stockLinks struct {
	store     *bucket.Store
	addresses map[string]string
	// stop ends the goroutine that dials a node.
	stop map[string]context.CancelFunc
}

func newStockLinks(s *bucket.Store) *stockLinks {
	return &stockLinks{store: s, addresses: make(map[string]string), stop: make(map[string]context.CancelFunc)}
}

// SetAddress sets the address for the next Connect.
func (l *stockLinks) SetAddress(name, address string) {
	if address == "" {
		delete(l.addresses, name)
	} else {
		l.addresses[name] = address
	}
}

// Connect dials a node whenever it is disconnected, until Disconnect or the stop of the store.
func (l *stockLinks) Connect(name string) error {
	route, err := routeTo(name, l.addresses[name])
	if err != nil {
		return err
	}
	l.Disconnect(name)
	ctx, stop := context.WithCancel(l.store.Driver.Context())
	l.stop[name] = stop
	go l.keepConnected(ctx, route)
	return nil
}

// routeTo returns the route to a node. Without an address its port is 0.
func routeTo(name, address string) (node.Route, error) {
	if address == "" {
		return node.Route{Node: name}, nil
	}
	host, digits, err := net.SplitHostPort(address)
	if err != nil {
		return node.Route{}, err
	}
	port, err := strconv.ParseUint(digits, 10, 16)
	return node.Route{Node: name, Host: host, Port: uint16(port)}, err
}

// keepConnected dials a node until ctx is canceled. It adds the route whenever the node has none,
// because the host may not resolve yet, and an earlier call may still have to remove its own.
func (l *stockLinks) keepConnected(ctx context.Context, to node.Route) {
	n, hasAddedRoute := l.store.Node(), false
	for ctx.Err() == nil {
		if _, exists := n.StaticRoute(to.Node); !exists && to.Port != 0 {
			hasAddedRoute = n.AddStaticRoute(to.Node, to.Host, to.Port, node.RouteOptions{}) == nil
		}
		l.store.Driver.Dial(to.Node, 0)
		sleep.Jittered(ctx, stockRedialDelay)
	}
	if hasAddedRoute {
		n.RemoveStaticRoute(to.Node)
	}
}

// Disconnect stops dialing a node. It closes no connection, which the program may be using.
func (l *stockLinks) Disconnect(name string) {
	if stop := l.stop[name]; stop != nil {
		stop()
		delete(l.stop, name)
	}
}

// Link identifies the connection to a node.
func (l *stockLinks) Link(name string) (creation uint32, serial uint64) {
	return l.store.Driver.Peers().Transport().Link(name)
}
