package remote

import (
	"context"
	"fmt"
	"strings"

	"github.com/paxoskv/paxoskv/cmd/node/probe"
	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// Bucket describes a bucket of the cluster: its kind, and where to send its requests.
type Bucket struct {
	// Kind is permanent, emptiable or undecided.
	Kind string
	// Nodes are the nodes that can serve it.
	Nodes []string
	// Reported is set if the bucket was found in the reports of nodes up to release 0.2, which
	// serve only the buckets that they run.
	Reported bool
}

// undecided is the Kind of a bucket that has none yet, or whose nodes do not report it.
const undecided = "undecided"

// Buckets returns the buckets of the cluster by name, and selects the default one. c.Timeout
// applies to each request.
func (c *Cluster) Buckets(ctx context.Context) (map[string]Bucket, error) {
	c.Bucket = bucket.DefaultBucket
	kinds, err := request.BucketsOf(c.Request(ctx, request.BucketsCall()))
	if request.Unsupported(err) {
		return c.reportedBuckets(ctx)
	} else if err != nil {
		return nil, err
	}
	all := make(map[string]Bucket)
	for name, kind := range kinds {
		all[name] = Bucket{kind, c.Nodes(), false}
	}
	return all, nil
}

// reportedBuckets collects the buckets from the reports of all nodes. It replaces the request
// buckets for nodes up to release 0.2.
func (c *Cluster) reportedBuckets(ctx context.Context) (map[string]Bucket, error) {
	nodes, err := c.Survey(ctx)
	if err != nil {
		return nil, err
	}
	all := make(map[string]Bucket)
	for _, n := range nodes {
		for _, count := range n.Report.Keys { // a bucket may have keys although no node runs it
			if _, known := all[count.Name]; !known && count.Name != "" {
				all[count.Name] = Bucket{Kind: undecided, Reported: true}
			}
		}
		for _, name := range n.Report.Buckets {
			all[name] = Bucket{undecided, append(all[name].Nodes, n.Name), true}
		}
	}
	all[bucket.DefaultBucket] = Bucket{undecided, c.Nodes(), true}
	return all, nil
}

// Survey returns the reachable nodes of the cluster with their reports, and gives the client their
// addresses.
func (c *Cluster) Survey(ctx context.Context) ([]doctor.Node, error) {
	options, err := c.Options()
	if err != nil {
		return nil, err
	}
	facts, err := probe.Look(ctx, probe.Options{Options: options, Nodes: c.Nodes(), Ports: c.Ports, Addresses: c.learnedAddresses()})
	if err != nil {
		return nil, err
	}
	own, err := c.Report(ctx)
	if err != nil {
		return nil, err
	}
	var nodes []doctor.Node
	for _, n := range facts.Nodes {
		if n.Report == nil || n.Report.Cluster != own.Cluster {
			continue
		}
		if !c.Reaches(n.Name) {
			c.Wire.SetAddress(n.Name, n.Address)
		}
		nodes = append(nodes, n)
	}
	return nodes, nil
}

// ResolveBucket resolves a bucket name as the nodes do: Elixir.Name means Name unless a bucket has
// the full name.
func ResolveBucket(name string, all map[string]Bucket) string {
	if _, exists := all[name]; exists {
		return name
	}
	return strings.TrimPrefix(name, "Elixir.")
}

// UseBucket directs subsequent requests to a bucket and to the nodes that serve it.
func (c *Cluster) UseBucket(name string, b Bucket) error {
	if len(b.Nodes) == 0 {
		return fmt.Errorf("no reachable node runs the bucket %q: start it with \"%s bucket\", or name another with --bucket", name, progname.Name)
	}
	c.Bucket = name
	c.SetNodes(b.Nodes)
	return nil
}
