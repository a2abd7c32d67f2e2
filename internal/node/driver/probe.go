package driver

import (
	"context"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// startProbe probes a node for the state machine, unless a probe of it is in flight. It is called
// with mu held.
func (d *Driver) startProbe(node string) {
	if d.probing[node] {
		return
	}
	if d.probing == nil {
		d.probing = make(map[string]bool)
	}
	d.probing[node] = true
	go d.runProbe(node)
}

// runProbe dials a node if necessary, probes it, and reports the reply to the state machine.
func (d *Driver) runProbe(node string) {
	d.Reach(d.ctx, node, 0)
	ctx, cancel := context.WithTimeout(d.ctx, d.Silence())
	defer cancel()
	replied := d.peers.Transport().Probe(ctx, node)
	d.step(func(_ *machine.Node, out *paxos.Output) {
		delete(d.probing, node)
		if replied {
			d.observer.OnProbeReply(now(), node, out)
		}
	})
}
