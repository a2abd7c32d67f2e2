package machine

import "github.com/paxoskv/paxoskv/internal/paxos"

// Load applies one write of an earlier incarnation. Load all of them in order, and then call
// Resume.
func (n *Node) Load(w paxos.Write) {
	n.Replica.Load(w)
	n.stored.durable = n.Acceptor.Usage().Footprint
}

// KeepReplaced offers an entry that the disk is about to overwrite. It has no output.
func (n *Node) KeepReplaced(key paxos.Key, e *paxos.Entry) { n.Acceptor.KeepReplaced(key, e) }

// QueryLocal passes a query of the driver to the local acceptor, and outputs the reply as a message
// for this node. The reply does not wait for pending writes, so it is for diagnostics only. A node
// that does not vote does not reply.
func (n *Node) QueryLocal(now int64, q paxos.Query, out *paxos.Output) {
	n.begin(now, out)
	n.queryLocal(q, out)
	n.drain(out)
}

func (n *Node) queryLocal(q paxos.Query, out *paxos.Output) {
	if !n.Member.Voting() {
		return
	}
	if !n.Acceptor.RequireValue(q.Key) {
		n.parkMessage(queryInput, paxos.Envelope{Body: q}, n.Acceptor.TakeMissing())
		return
	}
	var reply paxos.Output
	n.Acceptor.Step(n.clock.now, n.Member.Config(), n.ProposerID(), q, &reply)
	out.Messages = append(out.Messages, reply.Messages...)
}

// StopResize abandons the resize that was requested on this node. It returns the size that members
// may already have voted for, or 0.
func (n *Node) StopResize() (possible int) { return n.Member.StopResize() }
