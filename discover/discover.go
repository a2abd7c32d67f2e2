// Package discover finds the nodes of a cluster from a static list, DNS, or the EPMD of given
// hosts. Discovery is repeated while a node runs, so nodes may join and leave.
package discover

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/internal/base/typed"
)

// Node is a discovered node.
type Node struct {
	// Name is the node's name, NAME@HOST.
	Name string
	// Address is the node's listen address, HOST:PORT. If it is empty, the port is looked up in the
	// EPMD of the node's host.
	Address string
}

// Discoverer is a source of the cluster's current nodes.
type Discoverer interface {
	// Discover returns the nodes that exist now, possibly including the calling node. With an error
	// the list may be partial; the caller then keeps the nodes that it already knows.
	Discover(ctx context.Context) ([]Node, error)
}

// Static is a Discoverer for a fixed list of nodes.
type Static []Node

// Discover returns the list.
func (s Static) Discover(context.Context) ([]Node, error) { return s, nil }

// DNS discovers nodes from the DNS records of Name. If Name starts with an underscore, each SRV
// record gives the host and port of a node. Otherwise each IPv4 address is one node, as with a
// Kubernetes headless service. IPv6 requires SRV records: AAAA records are ignored.
type DNS struct {
	// Node is the part before the @ in every node's name.
	Node string
	Name string
	// Resolver is the DNS resolver; nil means the system's.
	Resolver *net.Resolver
}

// Discover looks up the records and returns one node for each.
func (d DNS) Discover(ctx context.Context) (nodes []Node, err error) {
	r := d.Resolver
	if r == nil {
		r = net.DefaultResolver
	}
	if !strings.HasPrefix(d.Name, "_") {
		addresses, err := r.LookupNetIP(ctx, "ip4", d.Name)
		for _, a := range addresses {
			nodes = append(nodes, Node{Name: d.Node + "@" + a.Unmap().String()})
		}
		return nodes, err
	}
	_, records, err := r.LookupSRV(ctx, "", "", d.Name)
	for _, s := range records {
		host := strings.TrimSuffix(s.Target, ".")
		if host == "" { // the target "." means that the service is unavailable (RFC 2782)
			continue
		}
		nodes = append(nodes, Node{Name: d.Node + "@" + host, Address: net.JoinHostPort(host, strconv.Itoa(int(s.Port)))})
	}
	return nodes, err
}

// Mappers discovers the nodes that are registered with EPMD, the Erlang port mapper, on a list of
// hosts.
type Mappers struct {
	// Node is the part before the @ in the nodes' names. A trailing * matches any suffix.
	Node  string
	Hosts []string
	// Port is the EPMD port on those hosts; 0 means the same as on this machine.
	Port uint16
}

// Discover queries EPMD on every host. It fails only if none replies.
func (m Mappers) Discover(ctx context.Context) (nodes []Node, err error) {
	port := m.Port
	if port == 0 {
		port = epmd.Port()
	}
	answered := false
	for _, host := range m.Hosts {
		entries, failed := epmd.Names(ctx, net.JoinHostPort(host, strconv.Itoa(int(port))))
		answered, err = answered || failed == nil, errors.Join(err, failed)
		for _, e := range entries {
			if begin, any := strings.CutSuffix(m.Node, "*"); e.Name == m.Node || any && strings.HasPrefix(e.Name, begin) {
				nodes = append(nodes, Node{Name: e.Name + "@" + host}) // no address: the port changes on restart
			}
		}
	}
	if answered {
		err = nil
	}
	return nodes, err
}

// Parse returns the Discoverer that a URL describes:
//
//	dns://node1@kv.example          DNS: node1 at each address of kv.example
//	dns://node1@_kv._tcp.example    DNS: the hosts and ports of SRV records
//	dns://10.0.0.2:53/node1@kv...   the same, with the DNS server 10.0.0.2
//	epmd://node*@10.0.0.1,10.0.0.2  Mappers: the nodes on these hosts whose names begin with node
func Parse(text string) (Discoverer, error) {
	wrong := fmt.Errorf("%q is not of the form dns://NODE@NAME, dns://SERVER/NODE@NAME or epmd://NODE@HOST,HOST", text)
	scheme, rest, _ := strings.Cut(text, "://")
	scheme = strings.ToLower(scheme)
	server, what, served := strings.Cut(rest, "/")
	if !served {
		server, what = "", rest
	}
	node, name, _ := strings.Cut(what, "@")
	if node == "" || name == "" || strings.ContainsAny(name, "/@") {
		return nil, wrong
	}
	switch {
	case scheme == "dns" && !served:
		return DNS{Node: node, Name: name}, nil
	case scheme == "dns" && server != "":
		address, ok := serverAddress(server)
		if !ok {
			return nil, wrong
		}
		return DNS{Node: node, Name: name, Resolver: resolver(address)}, nil
	case scheme == "epmd" && !served:
		return Mappers{Node: node, Hosts: typed.List(name)}, nil
	}
	return nil, wrong
}

// serverAddress normalizes HOST or HOST:PORT to HOST:PORT, with port 53 as the default. An IPv6
// address may be in brackets.
func serverAddress(server string) (address string, ok bool) {
	host, port, err := net.SplitHostPort(server)
	if err != nil {
		host, port = server, "53"
		if inner, bracket := strings.CutPrefix(server, "["); bracket && strings.HasSuffix(inner, "]") {
			host = strings.TrimSuffix(inner, "]")
		}
	}
	_, wrong := strconv.ParseUint(port, 10, 16)
	_, notIP := netip.ParseAddr(host)
	return net.JoinHostPort(host, port), wrong == nil && host != "" && (notIP == nil || !strings.ContainsAny(host, "[]:"))
}

// resolver returns a resolver that sends all queries to server.
func resolver(server string) *net.Resolver {
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, server)
	}}
}
