package page

import (
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
)

// view is the cluster state that is sent to the browser. Times are in Unix milliseconds.
type view struct {
	Self    string `json:"self"`
	Cluster string `json:"cluster"`
	Epoch   uint64 `json:"epoch"`
	Size    int    `json:"size"`
	Quorum  bool   `json:"quorum"`
	Nodes   []node `json:"nodes"`
	// Clients has the client nodes with the most tied keys. MoreClients is the number of the
	// others.
	Clients     []client `json:"clients"`
	MoreClients int      `json:"moreClients"`
	// Kinds has the first kinds of entities. MoreHosts is the number of hosts of the others.
	Kinds     []kind `json:"kinds"`
	MoreHosts int    `json:"moreHosts"`
	// Singletons has the first singletons. MoreSingletons is the number of the others.
	Singletons     []status.Singleton `json:"singletons"`
	MoreSingletons int                `json:"moreSingletons"`
	// Replacement is the last replacement of a member.
	Replacement status.Replacement `json:"replacement"`
	// PartialActivity reports that the failure rate of some host is unknown.
	PartialActivity bool `json:"partialActivity"`
	// Names maps node names to display names.
	Names    map[string]string `json:"names"`
	Findings []doctor.Finding  `json:"findings"`
	Buckets  []status.Number   `json:"buckets"`
	Marks    []mark            `json:"marks"`
	// Counting reports that Buckets has no counts yet, because the first census is running.
	Counting bool          `json:"counting"`
	Usage    status.Census `json:"usage"`
	// NeedsToken reports that this is the result of withoutKeys.
	NeedsToken bool `json:"needsToken"`
}

// node is the displayed state of one store node.
type node struct {
	Name string `json:"name"`
	Seat bool   `json:"seat"`
	// State is a result of doctor.State, or one of the state constants below.
	State string `json:"state"`
	// Behind reports that a member votes although it may lack entries.
	Behind bool `json:"behind,omitempty"`
	// Merged is the progress of the state merge, from 0 to 1.
	Merged float64 `json:"merged"`
	// Lacks lists the displayed nodes to which this node reports no connection.
	Lacks []string `json:"lacks"`
	// Tied is the number of keys that are tied to the node.
	Tied int64 `json:"tied"`
	// Disk reports that the node is persistent. Sync is its median disk write latency in
	// microseconds; 0 without recent writes.
	Disk bool  `json:"disk"`
	Sync int64 `json:"sync"`
	// Scrubs is nil unless the node scrubs a data directory.
	Scrubs *scrubs `json:"scrubs,omitempty"`
	// Since is when the node started or, if it is unreachable, when contact was lost; 0 if unknown.
	Since int64 `json:"since"`
}

const (
	stateVoting      = "votes" // A member whose vote counts.
	stateUnreachable = "away"
	stateConnecting  = "comes" // Connected, but has not replied yet.
)

// buildView builds the view from the local report and the facts. since returns when a node became
// unreachable.
func buildView(self status.Report, f doctor.Facts, since func(string) time.Time) view {
	v := view{Self: self.Node, Cluster: self.Cluster, Epoch: self.Epoch, Size: self.Size, Quorum: self.Quorum,
		Nodes: []node{}, Findings: doctor.Diagnose(f), Replacement: f.LastReplacement()}
	if v.Findings == nil {
		v.Findings = []doctor.Finding{}
	}
	fullest := fullestReport(self, f)
	v.Buckets, v.Usage = buckets(self, fullest), usageOf(&f, self)
	v.Counting = self.Quorum && !v.Usage.Counted && total(fullest.Keys) == 0
	for i := range f.Nodes {
		v.Nodes = append(v.Nodes, nodeOf(&f, &f.Nodes[i], self, fullest, since(f.Nodes[i].Name)))
	}
	for _, s := range self.Seats {
		if f.Node(s.Node) == nil {
			v.Nodes = append(v.Nodes, node{Name: s.Node, Seat: true, State: stateConnecting, Lacks: []string{}})
		}
	}
	clients := clientsOf(&f, v.Nodes, fullest.Tied)
	v.Clients, v.MoreClients = clients[:min(len(clients), maxClients)], max(0, len(clients)-maxClients)
	names := make([]string, len(v.Nodes))
	for i, n := range v.Nodes {
		names[i] = n.Name
	}
	v.Names = Names(names)
	return v
}

// fullestReport returns the report of this cluster that has the most keys.
func fullestReport(self status.Report, f doctor.Facts) *status.Report {
	fullest := &self
	for i := range f.Nodes {
		if r := f.Nodes[i].Report; r != nil && r.Cluster == self.Cluster && total(r.Keys) > total(fullest.Keys) {
			fullest = r // a spare reports no keys
		}
	}
	return fullest
}

func nodeOf(f *doctor.Facts, n *doctor.Node, self status.Report, fullest *status.Report, since time.Time) node {
	d := node{Name: n.Name, Seat: self.IsSeated(n.Name), State: stateUnreachable, Merged: 1, Lacks: []string{}}
	for _, t := range fullest.Tied {
		if t.Name == n.Name {
			d.Tied = t.Value
		}
	}
	r := n.Report
	if r == nil {
		if !since.IsZero() {
			d.Since = since.UnixMilli()
		}
		return d
	}
	d.State, d.Disk, d.Sync, d.Scrubs = doctor.State(r), r.Disk, r.Sync, scrubsOf(r)
	if d.State == "member" || d.State == "behind" {
		d.State, d.Behind = stateVoting, r.LacksData()
	}
	d.Since = r.Now/1000 - r.Up // by the node's own clock, so that the value is stable
	if d.State == "merging" && r.ToMerge > 0 {
		d.Merged = float64(r.Merged) / float64(r.ToMerge)
	}
	for i := range f.Nodes {
		if o := f.Nodes[i].Name; o != n.Name && !r.Connected(o) {
			d.Lacks = append(d.Lacks, o)
		}
	}
	return d
}

// buckets returns the local node's buckets with the key counts from fullest.
func buckets(self status.Report, fullest *status.Report) []status.Number {
	bs := make([]status.Number, len(self.Buckets))
	for i, name := range self.Buckets {
		bs[i].Name = name
		for _, k := range fullest.Keys {
			if k.Name == name {
				bs[i].Value = k.Value
			}
		}
	}
	return bs
}

// usageOf returns the latest census of a voting member, without its age, which always changes.
func usageOf(f *doctor.Facts, self status.Report) (latest status.Census) {
	for _, n := range f.Nodes {
		if r := n.Report; r != nil && r.Cluster == self.Cluster && r.Voting && r.Usage.IsNewerThan(&latest) {
			latest = r.Usage
		}
	}
	latest.Age = 0
	return latest
}

func total(ns []status.Number) (n int64) {
	for _, number := range ns {
		n += number.Value
	}
	return n
}
