package probe

import (
	"context"
	"errors"
	"net"
	"strconv"
	"strings"

	"github.com/paxoskv/paxoskv/internal/doctor"
)

// one asks one node.
func (p *prober) probeNode(ctx context.Context, name string) *doctor.Node {
	n := &doctor.Node{Name: name}
	if !p.resolveAddress(ctx, n) {
		return n
	}
	p.Wire.SetAddress(name, n.Address)
	dialing, cancel := context.WithTimeout(ctx, p.o.Patience)
	defer cancel()
	if err := p.Connect(dialing, name); err != nil {
		n.Reach, n.Why = doctor.ReachOf(err)
		return n
	}
	n.Name = p.Wire.Called(name)
	p.fetchReport(ctx, n)
	return n
}

// find finds out where a node listens, or why that is not known. If no port mapper knows,
// it uses the address at which another node has reached it.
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
		n.Address = reported // a cluster without port mappers
		return true
	}
	m := p.queryEPMD(ctx, host)
	switch port := m.ports[n.Name]; {
	case port != 0:
		n.Address = net.JoinHostPort(host, strconv.Itoa(port))
	case reported != "":
		n.Address = reported
	case m.err != nil:
		n.Reach, n.Why = doctor.Unmapped, strings.TrimPrefix(m.err.Error(), "epmd: names: ")
	default:
		n.Reach = doctor.Unregistered
	}
	return n.Address != ""
}

// Unreachable is a node that could not be reached.
func Unreachable(name string, err error) doctor.Node {
	n := doctor.Node{Name: name, Asked: true}
	if dial := (*net.OpError)(nil); errors.As(err, &dial) && dial.Addr != nil {
		n.Address = dial.Addr.String()
	}
	n.Reach, n.Why = doctor.ReachOf(err)
	return n
}
