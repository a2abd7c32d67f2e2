package main

import (
	"fmt"
	"slices"
	"strings"
)

// The scenarios with one client in each of three regions. A region is one node, and all are equally
// far apart.
var (
	regionalPut  = scenario{put, nodes, spread, far}
	regionalRead = scenario{read, nodes, spread, far}
)

// regionNames describes the regions in the order of their figures.
var regionNames = [nodes]string{"the leader's region", "the second region", "the third region"}

func (s scenario) isRegional() bool { return s == regionalPut || s == regionalRead }

// recordRegions records the latencies and the rate of each node's client, starting with the
// leader's.
func recordRegions(f *figures, leader int, all []answer) {
	for place := range nodes {
		region := newFigures(all[(leader+place)%nodes].Measured)
		f[byPlace+place], f[regionP99+place], f[regionRate+place] = region[p50ms], region[p99]/1000, region[rate]
	}
	f[slowestRegion] = slices.Max(f[byPlace : byPlace+nodes])
}

// regionRows writes one row of the wide-area table for each region.
func (s summary) regionRows(b *strings.Builder, of scenario, c contender) {
	for place, region := range regionNames {
		value := func(metric int) string { return short(s.results.value(c.name, of, metric+place)) }
		fmt.Fprintf(b, "| %d ms | %d | %s, all regions: the client in %s | %s | %s | %s | %s |\n", of.over.trip.Milliseconds(),
			of.over.members, of.operation, region, c.name, value(byPlace), value(regionP99), value(regionRate))
	}
}
