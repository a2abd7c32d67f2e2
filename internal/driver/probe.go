package driver

import (
	"context"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// newProbe returns the function for watch.Options.Probe, or nil if the distribution cannot probe. The function dials a
// node if necessary, probes it, and reports the reply to the watches. One probe for each node is in flight at a time.
func (s *Driver) newProbe() func(node string) {
	wire := s.peers.Transport()
	if !wire.Features().Probes {
		return nil
	}
	inFlight := make(map[string]bool) // used only in steps of the node
	probe := func(node string) {
		s.Reach(s.over, node, 0)
		ctx, cancel := context.WithTimeout(s.over, s.Silence())
		defer cancel()
		heard := wire.Probe(ctx, node)
		s.step(func(_ *machine.Node, out *paxos.Output) {
			if delete(inFlight, node); heard {
				s.watches.OnProbeReply(now(), node, out)
			}
		})
	}
	return func(node string) {
		if !inFlight[node] {
			inFlight[node] = true
			go probe(node)
		}
	}
}
