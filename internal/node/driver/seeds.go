package driver

import (
	"maps"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// olderSeeds returns the seed nodes that belong to an older cluster. Other peers do not count, so
// that a node which merely connects to this one cannot make it unready.
func (d *Driver) olderSeeds(v machine.View) []string {
	if len(v.Foreign()) == 0 {
		return nil
	}
	return v.InOlderCluster(now(), d.seeds())
}

// seeds returns the nodes that this node is configured to join or has discovered, under the names
// that they use themselves.
func (d *Driver) seeds() []string {
	transport := d.peers.Transport()
	names := slices.Clone(d.opts.Join)
	if d.opts.Seeds != nil {
		names = append(names, d.opts.Seeds()...)
	} else {
		names = slices.AppendSeq(names, maps.Keys(transport.Contacts()))
	}
	for i, name := range names {
		names[i] = transport.Called(name)
	}
	return names
}
