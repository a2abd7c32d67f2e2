package agent

import "github.com/paxoskv/paxoskv/internal/store/bucket"

// Connect dials a node and redials it whenever the connection is lost.
func (n *Node) Connect(name string, _ *struct{}) error { return n.wire.Connect(name) }

// Disconnect closes the connection to a node and stops dialling it.
func (n *Node) Disconnect(name string, _ *struct{}) error {
	n.wire.Disconnect(name)
	return nil
}

// Creation returns the creation of a peer, or 0 unless the store considers it connected. The store
// learns of connects and disconnects later than package dist.
func (n *Node) Creation(name string, creation *uint32) error {
	if h := bucket.Any(""); h != nil {
		*creation = h.Driver.Creation(name)
	}
	return nil
}

// Peers lists the connected nodes.
func (n *Node) Peers(_ struct{}, names *[]string) error {
	*names = []string{}
	if n.wire == nil {
		*names = append(*names, n.node.Nodes()...)
		return nil
	}
	for _, p := range n.wire.Peers() {
		*names = append(*names, p.Name)
	}
	return nil
}
