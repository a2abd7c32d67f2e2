// Package probe gathers the facts about a cluster for package doctor. It asks port
// mappers, connects to every node that it is given or hears about, and asks each for its
// status. For that it runs a hidden node of its own, which takes no seat, is registered
// with no port mapper, and ends with the probe.
package probe

import (
	"context"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/paxoskv/paxoskv/cmd/node/client"
	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/internal/doctor"
	"github.com/paxoskv/paxoskv/internal/status"
)

// Options say which nodes to ask, and how.
type Options struct {
	client.Options
	// Nodes are the names to begin with.
	Nodes []string
	// Registered says that they are from a port mapper, and not from somebody who knows them.
	Registered bool
	// Ports are the ports of nodes for which no port mapper should be asked.
	Ports map[string]int
}

// most bounds the nodes of one probe, so that a wrong report cannot make it endless.
const maxNodes = 1000

// looking is a running probe.
type prober struct {
	o Options
	*client.Client

	mu      sync.Mutex
	nodes   map[string]*doctor.Node
	mappers map[string]*epmdQuery
	// ways are the addresses at which other nodes have reached nodes that no port mapper
	// knows.
	addresses map[string]string
}

// Look asks all nodes that it can find.
func Look(ctx context.Context, o Options) (doctor.Facts, error) {
	p := &prober{o: o, nodes: make(map[string]*doctor.Node), mappers: make(map[string]*epmdQuery), addresses: make(map[string]string)}
	var err error
	if p.Client, err = client.Start(ctx, o.Options); err != nil {
		return doctor.Facts{}, err
	}
	defer p.Stop()
	for _, name := range o.Nodes {
		p.nodes[name] = &doctor.Node{Name: name, Asked: true}
	}
	for names := p.unvisited(); len(names) > 0; names = p.unvisited() {
		p.visit(ctx, names)
	}
	if err := ctx.Err(); err != nil {
		return doctor.Facts{}, err
	}
	return p.facts(), nil
}

// visit asks several nodes at the same time.
func (p *prober) visit(ctx context.Context, names []string) {
	var all sync.WaitGroup
	for _, name := range names {
		all.Go(func() {
			n := p.probeNode(ctx, name)
			p.mu.Lock()
			defer p.mu.Unlock()
			n.Asked = p.nodes[name].Asked
			if known := p.nodes[n.Name]; n.Name != name { // its host has several names
				delete(p.nodes, name)
				if known != nil && known.Report != nil {
					known.Asked = known.Asked || n.Asked
					return
				}
			}
			p.nodes[n.Name] = n
			p.correctName(n)
			if n.Report != nil {
				p.addPeers(n.Report)
			}
		})
	}
	all.Wait()
}

// rename finds the real name of a node. A port mapper knows only the part before the @,
// and a host may have several names, such as localhost and 127.0.0.1.
func (p *prober) correctName(n *doctor.Node) {
	if n.Reach != doctor.Misnamed || !p.o.Registered {
		return
	}
	_, quoted, _ := strings.Cut(n.Why, doctor.CallsItself)
	name, err := strconv.Unquote(quoted)
	if err != nil || !strings.HasPrefix(name, n.Name[:strings.Index(n.Name, "@")+1]) {
		return
	}
	delete(p.nodes, n.Name)
	p.addresses[name] = n.Address
	if p.nodes[name] == nil {
		p.nodes[name] = &doctor.Node{Name: name, Asked: true}
	}
}

// hear records the nodes in a report, and where they were reached. It leaves out clients:
// this probe is one, and there may be so many that no room is left for others.
func (p *prober) addPeers(r *status.Report) {
	names := make([]string, 0, len(r.Peers)+len(r.Seats))
	for _, peer := range r.Peers {
		if !peer.Store && client.Is(peer.Node) {
			continue
		}
		names = append(names, peer.Node)
		if peer.Address != "" {
			p.addresses[peer.Node] = peer.Address
		}
	}
	for _, s := range r.Seats {
		names = append(names, s.Node)
	}
	for _, name := range names {
		if p.nodes[name] == nil && len(p.nodes) < maxNodes {
			p.nodes[name] = &doctor.Node{Name: name}
		}
	}
}

// unvisited are the nodes that are known and have not been asked yet.
func (p *prober) unvisited() (names []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for name, n := range p.nodes {
		if n.Reach == "" {
			names = append(names, name)
		}
	}
	return names
}

func (p *prober) facts() (f doctor.Facts) {
	for _, n := range p.nodes {
		f.Nodes = append(f.Nodes, *n)
	}
	f.Sort()
	for host, m := range p.mappers {
		seen := doctor.Mapper{Host: host, Ports: m.ports}
		if m.err != nil {
			seen.Err = m.err.Error()
		}
		f.Mappers = append(f.Mappers, seen)
	}
	slices.SortFunc(f.Mappers, func(a, b doctor.Mapper) int { return doctor.Compare(a.Host, b.Host) })
	return f
}

// mapper is the port mapper of a host. It is asked once in a probe.
type epmdQuery struct {
	once  sync.Once
	ports map[string]int
	err   error
}

func (p *prober) queryEPMD(ctx context.Context, host string) *epmdQuery {
	p.mu.Lock()
	m := p.mappers[host]
	if m == nil {
		m = &epmdQuery{}
		p.mappers[host] = m
	}
	p.mu.Unlock()
	m.once.Do(func() {
		entries, err := epmd.Names(ctx, net.JoinHostPort(host, strconv.Itoa(int(epmd.Port()))))
		m.err, m.ports = err, make(map[string]int)
		for _, e := range entries {
			m.ports[e.Name+"@"+host] = int(e.Port)
		}
	})
	return m
}
