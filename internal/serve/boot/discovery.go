package boot

import (
	"context"
	"slices"
	"sync"

	"github.com/paxoskv/paxoskv/discover"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// discovery is a discover.Discoverer for all nodes that one store should be connected to.
type discovery struct {
	store      *bucket.Store
	seeds      *seeds
	discoverer discover.Discoverer
	// searched reports that Discover has run before. markPeersKnown ends the store's wait for the
	// first result.
	searched       bool
	markPeersKnown func()
}

// newDiscovery changes the options of a store, so that it bootstraps no cluster before its initial
// peers are known. discoverer may be nil.
func newDiscovery(join []string, discoverer discover.Discoverer, store *driver.Options) *discovery {
	peersKnown := make(chan struct{})
	d := &discovery{seeds: &seeds{join: join}, discoverer: discoverer, markPeersKnown: sync.OnceFunc(func() { close(peersKnown) })}
	store.PeersKnown, store.Seeds = peersKnown, d.seeds.names
	return d
}

// start dials the join list. While the store runs, it also dials every member and the discovered
// nodes. A node therefore needs only one seed, and does not lose its quorum when that seed fails.
func (d *discovery) start(s *bucket.Store, links discover.Links) error {
	for _, name := range d.seeds.join {
		if name == s.Name() {
			continue
		}
		if err := links.Connect(name); err != nil {
			return err
		}
	}
	d.store = s
	if d.discoverer == nil {
		d.markPeersKnown()
	}
	go discover.Follow(s.Driver.Ended(), d, s.Name(), links, s.Driver.Logger())
	return nil
}

// Discover returns the discovered nodes, the join list and the current members.
func (d *discovery) Discover(ctx context.Context) (nodes []discover.Node, err error) {
	if d.searched {
		d.markPeersKnown() // the first result has been passed to Connect by now
	}
	d.searched = true
	if d.discoverer != nil {
		nodes, err = d.discoverer.Discover(ctx)
		nodes = slices.Clone(nodes)
		d.seeds.update(nodes, err)
	}
	var members []string
	d.store.Driver.View(func(m machine.View) { members = paxos.Names(m.Config().Members()) })
	for _, name := range slices.Concat(d.seeds.join, members) {
		if !slices.ContainsFunc(nodes, func(n discover.Node) bool { return n.Name == name }) {
			nodes = append(nodes, discover.Node{Name: name})
		}
	}
	return nodes, err
}
