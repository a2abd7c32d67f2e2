package membership

import "github.com/paxoskv/paxoskv/internal/paxos"

// New nodes that cannot reach their cluster yet would bootstrap a second one, because they cannot
// distinguish an unreachable cluster from none. A node on which DisableBootstrap was called only
// joins: it neither proposes nor accepts a cluster that starts empty.
//
// It does take part in a re-bootstrap with survivors. That continues the state of its own cluster
// and needs the vote of every seat, so a refusal would leave the survivors without a quorum until
// they are restarted, which destroys the last copy of an in-memory cluster.

// DisableBootstrap restricts this node to joining an existing cluster. Call it before any input.
func (m *Member) DisableBootstrap() { m.noBootstrap = true }

// awaitsCluster reports whether this node may only join or has lost its state, and has no
// configuration yet. Such a node sends no Hello. Its peers would otherwise count it among the nodes
// of which a bootstrap needs a majority, and never get its vote.
func (m *Member) awaitsCluster() bool { return (m.noBootstrap || m.HasLostState()) && m.cfg.Epoch == 0 }

// DeclinesBootstrap reports whether this node is without a cluster because of DisableBootstrap: it
// has not found one yet, or every member of its cluster has lost its state.
func (m *Member) DeclinesBootstrap() bool {
	if !m.noBootstrap {
		return false
	}
	s, wants := m.wantRecovery()
	return m.awaitsCluster() || wants && s.startsEmpty()
}

// onConfigRequest sends this node's configuration. A sender without one may be a node that only
// joins, which sends no Hello to show that it has no cluster.
func (m *Member) onConfigRequest(env paxos.Envelope, out *paxos.Output) {
	if p := m.peers[env.From.Name]; p != nil && p.connected {
		p.awaitsCluster = env.Cluster == 0
	}
	m.send(env.From, paxos.ConfigChosen{Config: m.cfg}, out)
}

// greeting returns the message with which this node announces its state. That is its Hello, or a
// request for the peer's configuration while it awaits a cluster.
func (m *Member) greeting(reply bool) paxos.Body {
	if m.awaitsCluster() {
		return paxos.ConfigRequest{}
	}
	return m.hello(reply)
}
