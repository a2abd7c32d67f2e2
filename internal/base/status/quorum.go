package status

import (
	"cmp"
	"fmt"
	"strings"
)

// Unite is the advice for a node whose bootstrap is blocked by a rejected handshake.
const Unite = "To keep the keys, match the nodes' cookies, certificates and --allow lists. " +
	"Do not restart a node that may have the keys. To bootstrap an empty cluster instead, start with --ignore-refusals (paxoskv.IgnoreRefusals)"

// AdviceForUnaccounted is the advice for a node whose bootstrap is blocked by peers that have not
// replied.
const AdviceForUnaccounted = "Start those nodes, or repair the network to them. If they do not exist, remove them from --join or " +
	"--discover (paxoskv.Join, paxoskv.Discover), or number your nodes from 1. To bootstrap an empty cluster without them, " +
	"start all waiting nodes once with --ignore-refusals (paxoskv.IgnoreRefusals)"

// AdviceForMixedFounders is the advice if a bootstrap would need both persistent and in-memory
// nodes.
const AdviceForMixedFounders = "A cluster is persistent or in-memory as a whole. Start more nodes with --data-dir (paxoskv.DataDir), " +
	"or restart the in-memory nodes with it"

// AdviceForDisk is the advice for an in-memory node that should have a seat in a persistent
// cluster.
const AdviceForDisk = "Restart it with --data-dir (paxoskv.DataDir), and with its former directory if it had one"

// CauseWithoutState and AdviceWithoutState explain Report.WithoutState.
const (
	CauseWithoutState  = "an empty or missing data directory, or an unfinished merge"
	AdviceWithoutState = "Check the volumes and the --data-dir of these members, and restart them with their directories. " +
		"If those are lost, stop all nodes, including spares and application nodes, save the remaining keys with " +
		"paxoskv backup --from-dir, start all nodes with empty directories, and run paxoskv restore; " +
		"see \"Lost majority\" in docs/operating/no-quorum.md"
)

// AdviceForWithheld returns the remedy for Withheld. Release 0.7 reports none, and blocks a
// bootstrap only for a rejected handshake.
func (r *Report) AdviceForWithheld() string { return cmp.Or(r.WithheldAdvice, Unite) }

// AdviceForJoiner is the advice for a node that may only join a cluster, and has reached none.
const AdviceForJoiner = "Start the members of the existing cluster, or repair the network to them, and check --join. " +
	"To bootstrap a new, empty cluster instead, start without --no-bootstrap and --no-seat (paxoskv.NoBootstrap, paxoskv.NoSeat)"

// AdviceAfterTotalLoss is the advice for a node that may only join, if all members of an in-memory
// cluster have lost their state.
const AdviceAfterTotalLoss = "To bootstrap an empty cluster, restart without --no-bootstrap and --no-seat (paxoskv.NoBootstrap, paxoskv.NoSeat), " +
	"and then restore a backup"

// WithoutQuorum explains why the node has no quorum: how many members are connected, and why the
// others are not.
func (r *Report) WithoutQuorum() string {
	if r.Damage.LostState != "" {
		return "the data directory of this node is damaged, and " + AdviceForLostState
	}
	if r.Withheld != "" {
		return r.Withheld + ". " + r.AdviceForWithheld()
	}
	if len(r.WithoutState) > 0 {
		return fmt.Sprintf("too many members of this persistent cluster run without their state, because of %s: %s. %s",
			CauseWithoutState, strings.Join(r.WithoutState, ", "), AdviceWithoutState)
	}
	if r.DeclinesBootstrap && r.Cluster != "" {
		return "all members have lost their state, and this node may only join a cluster. " + AdviceAfterTotalLoss
	}
	var reasons []string
	add := func(node string) {
		if p, _ := r.Peer(node); node != r.Node && !p.Connected {
			why := p.Trouble
			if why == "" {
				why = "not connected"
			}
			reasons = append(reasons, node+": "+why)
		}
	}
	if r.Cluster == "" {
		for _, p := range r.Peers {
			add(p.Node)
		}
		if r.DeclinesBootstrap {
			return fmt.Sprintf("this node may only join a cluster, and has reached none (%s). %s",
				cmp.Or(strings.Join(reasons, "; "), "no connected node belongs to one"), AdviceForJoiner)
		}
		if len(reasons) == 0 {
			reasons = []string{"start more nodes that join this one, or start this one with size 1"}
		}
		return fmt.Sprintf("%d of %d nodes connected, and bootstrap needs %d (%s)",
			1+r.Others(), r.Size, r.Size/2+1, strings.Join(reasons, "; "))
	}
	for _, s := range r.Seats {
		if s.Vacated {
			reasons = append(reasons, s.Node+": its seat was vacated, so it can vote only after the others have had a quorum again")
			continue
		}
		add(s.Node)
	}
	if len(reasons) == 0 {
		reasons = []string{"members have not merged state yet, after a restart or a resize"}
	}
	return fmt.Sprintf("%d of %d members connected, and a quorum needs %d voting (%s)",
		len(r.Members()), r.Size, r.Size/2+1, strings.Join(reasons, "; "))
}

// Member reports whether this incarnation of the node is a member.
func (r *Report) Member() bool {
	s, named := r.Seat(r.Node)
	return named && s.Incarnation == r.Incarnation
}

// Members returns the names of the connected members, including this node if it is one.
func (r *Report) Members() (nodes []string) {
	for _, s := range r.Seats {
		if s.Node == r.Node && r.Member() || r.Connected(s.Node) && !s.Vacated {
			nodes = append(nodes, s.Node)
		}
	}
	return nodes
}

// Others returns the number of connected peers that run the store.
func (r *Report) Others() (n int) {
	for _, p := range r.Peers {
		if p.Connected && p.Store {
			n++
		}
	}
	return n
}
