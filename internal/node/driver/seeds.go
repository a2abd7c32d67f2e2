package driver

import (
	"maps"
	"slices"
)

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
