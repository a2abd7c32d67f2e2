package machine

// Counter returns the highest ballot counter that this node has drawn or observed. Clients derive
// the windows of their puts from it: see paxos.Window.
func (n *Node) Counter() uint64 { return n.counter.Highest() }
