package probe

import (
	"context"
	"errors"
	"net"
	"strconv"
	"strings"

	"github.com/paxoskv/paxoskv/cmd/node/client"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
)

// probeNode connects to the named node and fetches its report.
func (p *prober) probeNode(ctx context.Context, name string) *doctor.Node {
	n := &doctor.Node{Name: name}
	if !p.resolveAddress(ctx, n) {
		return n
	}
	p.Wire.SetAddress(name, n.Address)
	dialing, cancel := context.WithTimeout(ctx, p.o.Patience)
	defer cancel()
	if err := p.Connect(dialing, name); err != nil {
		n.SetError(err)
		return n
	}
	n.Name = p.Wire.Called(name)
	p.fetchReport(ctx, n)
	return n
}

// resolveAddress sets n.Address and reports success, or records in n why the address is unknown. If
// EPMD does not know the node, it falls back to the address that a peer reported.
func (p *prober) resolveAddress(ctx context.Context, n *doctor.Node) bool {
	host := doctor.Host(n.Name)
	if port := p.o.Ports[n.Name]; port != 0 {
		n.Address = net.JoinHostPort(host, strconv.Itoa(port))
		return true
	}
	p.mu.Lock()
	reported := p.addresses[n.Name]
	p.mu.Unlock()
	if reported != "" && len(p.o.Ports) > 0 {
		n.Address = reported // a cluster without EPMD
		return true
	}
	m := p.queryEPMD(ctx, host)
	switch port := m.ports[n.Name]; {
	case port != 0:
		n.Address = net.JoinHostPort(host, strconv.Itoa(port))
	case reported != "":
		n.Address = reported
	case m.err != nil:
		n.Reach, n.Err, n.Why = doctor.Unmapped, m.err, strings.TrimPrefix(m.err.Error(), "epmd: names: ")
	default:
		n.Reach = doctor.Unregistered
	}
	return n.Address != ""
}

// Unreachable returns the facts for a node to which a connection attempt failed with err.
func Unreachable(name string, err error) doctor.Node {
	n := doctor.Node{Name: name, Asked: true}
	if dial := (*net.OpError)(nil); errors.As(err, &dial) && dial.Addr != nil {
		n.Address = dial.Addr.String()
	}
	n.SetError(err)
	switch {
	case errors.Is(err, client.ErrNoServer):
		n.Reach = doctor.NoStore
	case errors.Is(err, client.ErrMuteServer):
		n.Reach = doctor.Mute
	}
	return n
}
