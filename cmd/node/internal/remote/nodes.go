package remote

import (
	"maps"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// This file has the list of nodes to try. A request works on a copy, so the list may change while
// requests are in flight.

// Nodes returns a copy of the nodes, in the order in which they are tried.
func (c *Cluster) Nodes() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.nodes)
}

// SetNodes replaces the nodes of later requests.
func (c *Cluster) SetNodes(nodes []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes = slices.Clone(nodes)
}

// AddNodes lets requests move to the nodes of some reports when the others stop.
func (c *Cluster) AddNodes(reports []status.Report) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range reports {
		if !slices.Contains(c.nodes, r.Node) {
			c.nodes = append(c.nodes, r.Node)
		}
	}
}

// prefer moves the nodes that respond to the front. responds must not use the list.
func (c *Cluster) prefer(responds func(node string) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var first, last []string
	for _, node := range c.nodes {
		if responds(node) {
			first = append(first, node)
		} else {
			last = append(last, node)
		}
	}
	c.nodes = slices.Concat(first, last)
}

// withSlowLast returns nodes, rotated so that the slow node is last.
func (c *Cluster) withSlowLast(nodes []string) []string {
	slow, _ := c.slow.Load().(string)
	next := slices.Index(nodes, slow) + 1
	return slices.Concat(nodes[next:], nodes[:next])
}

// learnAddress sets the address of a node, also for the client that Survey starts.
func (c *Cluster) learnAddress(node, address string) {
	c.Wire.SetAddress(node, address)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.addresses == nil {
		c.addresses = make(map[string]string)
	}
	c.addresses[node] = address
}

// learnedAddresses returns a copy of the addresses that learnAddress has set.
func (c *Cluster) learnedAddresses() map[string]string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.addresses)
}
