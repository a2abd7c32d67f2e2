package confirm

import (
	"cmp"
	"math"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// Responder confirms nodes on behalf of this member.
//
// A connection that exists now may time out in the next millisecond. So a member confirms a node
// only after it has received data from it. For the requester's own node that is the request. Any
// other node is probed first.
type Responder struct {
	// CanProbe reports whether the driver carries out paxos.Output.Probes. Without it the member
	// confirms each connected node, and has no handover.
	CanProbe bool

	node *machine.Node
	// validity is how long a confirmation counts, in milliseconds.
	validity int64
	// probing has the requests that wait for the reply to a probe: the last one of each requester
	// for each node.
	probing map[string][]probedRequest
	// pruned is when expired requests were last removed from probing, in milliseconds.
	pruned int64
	// cluster and mergeEpoch identify the last configuration change that started a handover.
	cluster    paxos.ClusterID
	mergeEpoch paxos.Epoch
	// handoverDue is when to check the handover next, in milliseconds; 0 if there is none. merged
	// reports whether this member has merged since it began.
	handoverDue int64
	merged      bool
}

// NewResponder returns the responder of a node. validity is half of the silence timeout, in
// milliseconds.
func NewResponder(n *machine.Node, validity int64) *Responder {
	return &Responder{node: n, validity: validity}
}

// probedRequest is a request that waits for the reply to a probe.
type probedRequest struct {
	paxos.Confirm
	from, to paxos.NodeID
	received int64
}

// OnConfirm replies to a request, or probes the node that it names.
func (p *Responder) OnConfirm(now int64, env *paxos.Envelope, m paxos.Confirm, out *paxos.Output) {
	member := p.node.Member
	if env.To.Name != p.node.ProposerID().Name || !member.Connected(env.To) || !member.Admits(env, out) || !member.Confirms() {
		return
	}
	r := probedRequest{Confirm: m, from: env.From, to: env.To, received: now}
	node := m.Node.Node
	direct := node == env.From.Name || node == env.To.Name || !p.CanProbe
	if direct || p.node.Acceptor.Ties.Creation(node) != m.Node.Creation {
		p.reply(r, out)
	}
	if direct {
		return
	}
	p.pruneProbing(now)
	others := slices.DeleteFunc(p.probing[node], func(x probedRequest) bool {
		return x.from.Name == r.from.Name && x.ID.Group == r.ID.Group
	})
	p.probing[node] = append(others, r)
	out.Probes = append(out.Probes, node)
}

// pruneProbing forgets requests whose replies would be too late to count.
func (p *Responder) pruneProbing(now int64) {
	if p.probing == nil {
		p.probing = make(map[string][]probedRequest)
	}
	if now-p.pruned < p.validity {
		return
	}
	p.pruned = now
	for node, rs := range p.probing {
		p.probing[node] = slices.DeleteFunc(rs, func(r probedRequest) bool { return now-r.received >= p.validity })
		if len(p.probing[node]) == 0 {
			delete(p.probing, node)
		}
	}
}

// OnProbeReply records that a node has just replied to a probe, and replies to the requests that
// waited for that.
func (p *Responder) OnProbeReply(node string, out *paxos.Output) {
	p.node.Acceptor.Ties.NodeHeard(node)
	for _, r := range p.probing[node] {
		if p.node.Member.Confirms() {
			p.reply(r, out)
		}
	}
	delete(p.probing, node)
}

// reply confirms the node of a request if it is connected.
func (p *Responder) reply(r probedRequest, out *paxos.Output) {
	out.Send(p.node.Member.Config(), r.to, r.from,
		paxos.Confirmed{ID: r.ID, Heard: p.node.Acceptor.Ties.Creation(r.Node.Node) == r.Node.Creation, Next: acceptedConfig(p.node),
			Suspected: p.node.Acceptor.Ties.Suspected(p.node.ClockOf(r.to.Name), r.Node.Node)})
}

// acceptedConfig returns the successor configuration that a member has accepted, or nil.
func acceptedConfig(n *machine.Node) *paxos.Config { return n.Member.State().Next.Vote.Config }

// OnAdopted starts a handover if this member has just replaced another one, or the size has
// changed.
//
// A partitioned holder does not learn of the new epoch. It relies on confirmations of the old
// members, which are too few in the new configuration. Until these have expired, this member
// suspects only nodes from which it has received data in the new epoch: their connections cannot
// time out sooner, and the keys of a node that is killed are still erased at once.
func (p *Responder) OnAdopted(now int64, out *paxos.Output) {
	cfg, i := p.node.Member.Config(), p.seat()
	if i < 0 || !p.CanProbe {
		return
	}
	mergeEpoch := cfg.MergeEpoch(cfg.Seats[i].Node)
	if mergeEpoch == 0 || mergeEpoch == p.mergeEpoch && cfg.Cluster == p.cluster {
		return
	}
	p.cluster, p.mergeEpoch, p.handoverDue, p.merged = cfg.Cluster, mergeEpoch, now+mergePoll, false
	out.Probes = append(out.Probes, p.node.Acceptor.Ties.BeginHandover()...)
}

// seat returns the index of the seat with this node's name, or -1.
func (p *Responder) seat() int {
	return slices.IndexFunc(p.node.Member.Config().Seats, func(s paxos.Seat) bool { return s.Node.Name == p.node.ProposerID().Name })
}

// mergePoll is how often a handover checks whether the merge has finished, in milliseconds.
const mergePoll = 50

// Due returns when Tick next has work, or math.MaxInt64.
func (p *Responder) Due() int64 { return cmp.Or(p.handoverDue, math.MaxInt64) }

// Tick ends the handover earliestTimeout after the merge, because the old members may serve puts
// until then. The next sweep finds the entries that have become erasable.
func (p *Responder) Tick(now int64) {
	switch {
	case p.handoverDue == 0 || now < p.handoverDue:
	case p.merged:
		p.handoverDue = 0
		p.node.Acceptor.Ties.EndHandover()
	case p.node.Member.IsEstablished() || p.seat() < 0:
		p.handoverDue, p.merged = now+p.earliestTimeout(), true
	default:
		p.handoverDue = now + mergePoll
	}
}

// earliestTimeout is how long a connection lasts at least after data has arrived, in milliseconds:
// two thirds of the silence timeout.
func (p *Responder) earliestTimeout() int64 { return p.validity*4/3 + 1 }
