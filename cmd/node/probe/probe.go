// Package probe collects the facts about a cluster for package doctor. It queries EPMD, connects to
// the given nodes and to every node that their reports mention, and requests a status report from
// each. It does so from a temporary hidden node that never becomes a member and does not register
// with EPMD.
package probe

import (
	"context"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/cmd/node/client"
	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
)

// Options configures which nodes to probe and how to connect to them.
type Options struct {
	client.Options
	// Nodes lists the node names to start from.
	Nodes []string
	// Registered reports that Nodes came from EPMD rather than from the user, so their host parts
	// may be aliases.
	Registered bool
	// Ports maps node names to ports. EPMD is not queried for these nodes.
	Ports map[string]int
	// Addresses maps node names to addresses that other nodes have reported.
	Addresses map[string]string
	// AwaitCensus makes the probe wait, for up to Patience, until the members have counted their
	// keys.
	AwaitCensus bool
}

// maxNodes bounds the number of nodes in one probe, so that a faulty report cannot make it endless.
const maxNodes = 1000

// maxNameAttempts bounds the number of client names that Look tries, because all may be taken.
const maxNameAttempts = 32

// prober is the state of one probe.
type prober struct {
	o     Options
	began time.Time
	*client.Client

	mu      sync.Mutex
	nodes   map[string]*doctor.Node
	mappers map[string]*epmdQuery
	// addresses has the node addresses that peers reported, for nodes that EPMD does not know.
	addresses map[string]string
}

// Look probes every node that it can find from o.Nodes and returns the results. If a node is
// connected to another client with the probe's random name, Look starts again with a new name.
func Look(ctx context.Context, o Options) (doctor.Facts, error) {
	nameTaken := func(n doctor.Node) bool { return n.Reach == doctor.Taken }
	for attempt := 1; ; attempt++ {
		facts, err := lookOnce(ctx, o)
		if err != nil || attempt == maxNameAttempts || !slices.ContainsFunc(facts.Nodes, nameTaken) {
			return facts, err
		}
	}
}

// lookOnce probes the nodes from one client.
func lookOnce(ctx context.Context, o Options) (doctor.Facts, error) {
	p := &prober{o: o, began: time.Now(), nodes: make(map[string]*doctor.Node), mappers: make(map[string]*epmdQuery),
		addresses: make(map[string]string)}
	maps.Copy(p.addresses, o.Addresses)
	var err error
	p.Client, err = client.Start(ctx, o.Options)
	if err != nil {
		return doctor.Facts{}, err
	}
	defer p.Stop()
	for _, name := range o.Nodes {
		p.nodes[name] = &doctor.Node{Name: name, Asked: true}
	}
	for names := p.unvisited(); len(names) > 0; names = p.unvisited() {
		p.visit(ctx, names)
	}
	if o.AwaitCensus {
		p.awaitCensuses(ctx)
	}
	if err := ctx.Err(); err != nil {
		return doctor.Facts{}, err
	}
	return p.facts(), nil
}

// visit probes the named nodes concurrently.
func (p *prober) visit(ctx context.Context, names []string) {
	var all sync.WaitGroup
	for _, name := range names {
		all.Go(func() {
			n := p.probeNode(ctx, name)
			p.mu.Lock()
			defer p.mu.Unlock()
			n.Asked = p.nodes[name].Asked
			if known := p.nodes[n.Name]; n.Name != name { // the host has several names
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

// correctName replaces a name that was derived from EPMD with the node's real name. EPMD stores
// only the part before the @, and a host may have several names, such as localhost and 127.0.0.1.
func (p *prober) correctName(n *doctor.Node) {
	if n.Reach != doctor.Misnamed || !p.o.Registered {
		return
	}
	name := doctor.PeerName(n.Err)
	if !strings.HasPrefix(name, n.Name[:strings.Index(n.Name, "@")+1]) {
		return
	}
	delete(p.nodes, n.Name)
	p.addresses[name] = n.Address
	if p.nodes[name] == nil {
		p.nodes[name] = &doctor.Node{Name: name, Asked: true}
	}
}

// addPeers queues the nodes that a report mentions and records their addresses. It skips clients,
// including this probe, because they could use up maxNodes.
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

// unvisited returns the known nodes that have not been probed yet.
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

// epmdQuery caches the result of querying one host's EPMD, which a probe does only once.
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
