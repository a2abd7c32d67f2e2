package dist

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/paxoskv/paxoskv/dist/epmd"

	"github.com/ergo-services/ergo/node"
)

// target is the address of a node and the settings for dialing it.
type target struct {
	address string
	policy
}

// resolve returns where and how to dial a node. A static address takes precedence over the port of
// a static route, and that over a lookup.
func (w *Wire) resolve(ctx context.Context, name string) (t target, err error) {
	route, static := w.node.StaticRoute(name)
	t.address = addressOf(route.Host, route.Port)
	if route.Port == 0 || w.table.get(name).address != "" {
		var found node.RouteOptions
		t.address, found, err = w.lookup(ctx, name)
		if err != nil {
			return t, err
		}
		if !static {
			route.Options = found
		}
	}
	t.policy, err = w.policyFor(name, t.address, route.Options)
	return t, err
}

func addressOf(host string, port uint16) string {
	return net.JoinHostPort(host, strconv.Itoa(int(port)))
}

// lookup returns a node's listen address, ignoring static routes. If the query fails, it falls back
// to the address at which the node was found under an alias.
func (w *Wire) lookup(ctx context.Context, name string) (address string, o node.RouteOptions, err error) {
	s := w.table.get(name)
	found, host := s.aliasAddress, hostOf(name)
	var route node.Route
	switch {
	case s.address != "":
		return s.address, o, nil
	case w.given.Registrar != nil && !w.given.StaticRoutesOnly:
		route, err = w.queryRegistrar(ctx, name)
	case !w.opts.EPMD.Off:
		route, err = w.queryEPMD(ctx, name)
	case w.opts.EPMD.Fixed && found == "" && host != hostOf(w.name): // on this host, the fixed port is this node's own
		return addressOf(host, w.port), o, nil
	default:
		err = fmt.Errorf("%w: %s", ErrNoAddress, name)
	}
	if err != nil && found != "" {
		return found, o, nil
	}
	return addressOf(route.Host, route.Port), route.Options, err
}

func (w *Wire) queryEPMD(ctx context.Context, name string) (node.Route, error) {
	alive, host, _ := strings.Cut(name, "@")
	e, err := epmd.LookupEntry(ctx, addressOf(host, w.opts.EPMD.Port), alive)
	if errors.Is(err, epmd.ErrUnknownNode) {
		err = fmt.Errorf("%w: %w", ErrNoAddress, err)
	}
	route := node.Route{Host: host, Port: e.Port, Options: node.RouteOptions{IsErgo: e.Ergo}}
	if e.TLS {
		route.Options.TLS = new(tls.Config)
	}
	return route, err
}

// queryRegistrar resolves a name with node.Options.Registrar. The call has its own goroutine,
// because ergo's EPMD client has no timeout and panics on an empty reply.
func (w *Wire) queryRegistrar(ctx context.Context, name string) (node.Route, error) {
	var route node.Route
	done := make(chan error, 1)
	go func() {
		defer func() {
			if r := recover(); r != nil {
				done <- fmt.Errorf("the registrar panicked: %v", r)
			}
		}()
		var err error
		route, err = w.given.Registrar.Resolve(name)
		done <- err
	}()
	select {
	case err := <-done:
		if err != nil {
			err = fmt.Errorf("%w: %s: %w", ErrNoAddress, name, err)
		}
		return route, err
	case <-ctx.Done():
		return node.Route{}, context.Cause(ctx)
	}
}

// policyFor returns the settings for dialing a node over a route.
func (w *Wire) policyFor(name, address string, o node.RouteOptions) (policy, error) {
	p := w.outbound
	s, err := readStack("RouteOptions", o.Handshake, o.Proto)
	if o.Proto != nil {
		p.maxMessage = s.maxMessage
	}
	if o.Cookie != w.opts.Cookie {
		p.cookie = o.Cookie
	}
	p.tls = w.routeTLS(name, o).Clone()
	if p.tls != nil && p.tls.ServerName == "" {
		p.tls.ServerName, _, _ = net.SplitHostPort(address)
	}
	return p, err
}

// routeTLS returns the configuration for dialing over a route, or nil for plain TCP and for
// Options.TLS.
func (w *Wire) routeTLS(name string, o node.RouteOptions) *tls.Config {
	own := w.outbound.tls
	switch {
	case w.opts.TLS != nil:
		return nil
	case o.TLS != nil && own != nil && isBlank(o.TLS): // the registrar only reports that the peer uses TLS
		return own
	case o.TLS != nil && own != nil && o.IsErgo:
		config := o.TLS.Clone()
		config.InsecureSkipVerify = own.InsecureSkipVerify // as in ergo
		return config
	case o.TLS != nil:
		return o.TLS
	case o.IsErgo && w.opts.DropIn && own != nil: // as in ergo, which lets a cluster enable TLS node by node
		w.limited.Warn("dialing without TLS: the peer is registered as an ergo node without TLS", "peer", name,
			"hint", "enable TLS on the peer, or require it with dist.Options.TLS")
		return nil
	}
	return own
}

// isBlank reports whether a client configuration has no settings for authentication.
func isBlank(c *tls.Config) bool {
	return c.RootCAs == nil && c.ServerName == "" && !c.InsecureSkipVerify && len(c.Certificates) == 0 &&
		c.GetClientCertificate == nil && c.VerifyConnection == nil && c.VerifyPeerCertificate == nil
}
