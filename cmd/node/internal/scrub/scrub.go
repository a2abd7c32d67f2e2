// Package scrub makes nodes verify their data directories, and waits for the scrubs and for the
// repairs that follow them.
package scrub

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
)

const (
	// pollInterval is the delay between two requests for the reports of the nodes.
	pollInterval = 250 * time.Millisecond
	// pollTimeout limits these requests, so that a node that hangs does not hide the others.
	pollTimeout = 3 * time.Second
	// printInterval is the shortest time before a line of progress.
	printInterval = 2 * time.Second
)

// Cluster is the part of remote.Cluster that a scrub uses.
type Cluster interface {
	Neighbors(ctx context.Context) ([]status.Report, error)
	ReportOf(ctx context.Context, node string) (status.Report, error)
	Scrub(ctx context.Context, node string) error
}

// Outcome classifies the result of a node.
type Outcome string

// The outcomes.
const (
	Clean       Outcome = "clean"       // The scrub has found no damage.
	Repaired    Outcome = "repaired"    // It has found damage, and no record is unrepaired.
	Unrepaired  Outcome = "unrepaired"  // Records are unrepaired, or the node waits to rejoin.
	InMemory    Outcome = "in_memory"   // The node has no data directory.
	Unsupported Outcome = "unsupported" // The node runs a release that does not scrub.
	Unverified  Outcome = "unverified"  // The node does not respond, or its scrub makes no progress.
)

// IsSuccess reports whether the node is known to have no damage.
func (o Outcome) IsSuccess() bool { return o == Clean || o == Repaired || o == InMemory }

// Result is the result of one node.
type Result struct {
	Node    string
	Outcome Outcome
	// Problem explains an outcome that is no success, with the next step.
	Problem string
	// Verified is in bytes, and Found counts the damaged places.
	Verified int64
	Found    int
	// Repaired and Unrepaired count records. No reachable node has the value of Lost unrepaired
	// ones, of which LostKeys names the first.
	Repaired         uint64
	Unrepaired, Lost int
	LostKeys         []string
}

// Run scrubs the named nodes, or else all nodes of the cluster, and passes its progress to log.
// timeout limits each node's time without progress.
func Run(ctx context.Context, c Cluster, names []string, timeout time.Duration, log func(line string)) ([]Result, error) {
	nodes, err := findNodes(ctx, c, names, timeout)
	if err != nil {
		return nil, err
	}
	printed, printedAt := "", time.Now()
	for pending := slices.Clone(nodes); ; {
		pollAll(ctx, c, pending)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		pending = slices.DeleteFunc(pending, func(n *node) bool { return n.Outcome != "" })
		if len(pending) == 0 {
			break
		}
		for _, n := range pending {
			if n.hasRestarted {
				log(n.Node + " has restarted, so its scrub begins again")
				n.hasRestarted = false
			}
		}
		if line := progressOf(pending); line != printed && time.Since(printedAt) >= printInterval {
			log(line)
			printed, printedAt = line, time.Now()
		}
		sleep.For(ctx, pollInterval)
	}
	results := make([]Result, len(nodes))
	for i, n := range nodes {
		results[i] = n.Result
	}
	return results, nil
}

// findNodes returns the nodes to scrub, sorted by name. It requests the reports even for given
// names, because that also finds their addresses.
func findNodes(ctx context.Context, c Cluster, names []string, timeout time.Duration) (nodes []*node, _ error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	reports, err := c.Neighbors(ctx)
	if err != nil {
		return nil, err
	}
	if len(names) == 0 {
		for i := range reports {
			names = append(names, storeNodes(&reports[i])...)
		}
	}
	for _, name := range slices.Compact(slices.SortedFunc(slices.Values(names), doctor.Compare)) {
		nodes = append(nodes, &node{Result: Result{Node: name}, timeout: timeout, advancedAt: time.Now()})
	}
	return nodes, nil
}

// storeNodes returns the node of a report, its members, and the other connected nodes of the store.
func storeNodes(r *status.Report) []string {
	names := []string{r.Node}
	for _, s := range r.Seats {
		names = append(names, s.Node)
	}
	for _, p := range r.Peers {
		if p.Store && p.Connected {
			names = append(names, p.Node)
		}
	}
	return names
}

func pollAll(ctx context.Context, c Cluster, nodes []*node) {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	var polling sync.WaitGroup
	for _, n := range nodes {
		polling.Go(func() { n.poll(ctx, c) })
	}
	polling.Wait()
}

func progressOf(nodes []*node) string {
	parts := make([]string, len(nodes))
	for i, n := range nodes {
		parts[i] = n.Node + " " + n.progress
	}
	return status.OneLine(strings.Join(parts, "; "))
}
