package remote

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// maxNeighborWait is how long Neighbors waits for a node. A firewall may hide it from the command.
const maxNeighborWait = 2 * time.Second

// Neighbors returns the report of the first node that replies, followed by those of the nodes that
// are connected to it and reply promptly. Unlike Survey, it does not wait for nodes that are down.
func (c *Cluster) Neighbors(ctx context.Context) ([]status.Report, error) {
	own, err := c.Report(ctx)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, min(c.Timeout, maxNeighborWait))
	defer cancel()
	reports := make([]status.Report, len(own.Peers))
	var asking sync.WaitGroup
	for i, peer := range own.Peers {
		if !peer.Store || !peer.Connected {
			continue
		}
		if peer.Address != "" && !slices.Contains(c.Nodes(), peer.Node) && !c.Reaches(peer.Node) {
			c.learnAddress(peer.Node, peer.Address)
		}
		asking.Go(func() { reports[i], _ = c.ReportOf(ctx, peer.Node) })
	}
	asking.Wait()
	reports = slices.DeleteFunc(reports, func(r status.Report) bool { return r.Node == "" || r.Cluster != own.Cluster })
	return append([]status.Report{own}, reports...), nil
}

// DisksBlockWrites reports whether a result of Neighbors has a member that cannot write to its
// disk, and no quorum of members that can.
func DisksBlockWrites(reports []status.Report) bool {
	stalled, writing := 0, 0
	for _, r := range reports {
		switch {
		case !r.Member():
		case r.DiskStalled:
			stalled++
		default:
			writing++
		}
	}
	return stalled > 0 && writing < paxos.Quorum(reports[0].Size)
}
