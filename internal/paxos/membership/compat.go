package membership

import "github.com/paxoskv/paxoskv/internal/paxos"

// supportsRelays reports whether a connected member has sent Links. Members of release 0.1 send
// none, and cannot reply through a relay.
func (m *Member) supportsRelays(n paxos.NodeID) bool { return m.peers[n.Name].links != nil }
