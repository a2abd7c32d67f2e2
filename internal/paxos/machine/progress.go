package machine

import "github.com/paxoskv/paxoskv/internal/paxos"

// Resume is Continue for a persistent node: the member checks its data directory against the marks
// of the other members before it votes. See membership.Member.Resume.
func (n *Node) Resume(now int64, id paxos.NodeID, earlier []paxos.Run, saved paxos.SavedMarks, out *paxos.Output) {
	n.begin(now, out)
	n.runReplica(out, func(w *paxos.Output) { n.Member.Resume(id.Incarnation, earlier, saved, w) })
	n.Continue(now, id, out)
}
