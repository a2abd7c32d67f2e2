package bucket

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// ClusterInfo is a node's view of the cluster. paxoskv.ClusterInfo documents the fields. The tags
// are the keys in the reply to the request cluster_info.
type ClusterInfo struct {
	Size        int      `etf:"size"`
	Nodes       []string `etf:"nodes"`
	Members     []string `etf:"members"`
	Seats       []string `etf:"seats"`
	Quorum      bool     `etf:"quorum"`
	DiskStalled bool     `etf:"disk_stalled"`
}

// ClusterInfo returns this node's view of the cluster.
func (s *Store) ClusterInfo() (i ClusterInfo) {
	s.Driver.View(func(m machine.View) {
		i = ClusterInfo{Size: m.Size(), Nodes: paxos.Names(m.Nodes()), Members: paxos.Names(m.Up()),
			Seats: paxos.Names(m.Config().Members()), Quorum: m.Quorum()}
	})
	slices.Sort(i.Nodes)
	i.DiskStalled = s.Driver.DiskStalled()
	return i
}
