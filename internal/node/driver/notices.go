package driver

import "github.com/paxoskv/paxoskv/internal/paxos"

// deliverNotices passes the notices of the steps so far to their clients, and starts the probes. It
// runs under Driver.mu, because batches may finish out of order, and a holder's confirmation must
// not follow its loss. So nothing here blocks.
func (b *batch) deliverNotices() {
	for _, n := range b.out.Notices {
		switch n.Kind {
		case paxos.HolderConfirmed:
			n.Client.(*Reliance).onConfirmed()
		case paxos.TurnStarted:
			n.Client.(*Waiter).OnTurn()
		case paxos.EventsReady:
			n.Client.(watchClient).onEventsReady()
		}
	}
	for _, node := range b.out.Probes {
		b.driver.startProbe(node)
	}
	clear(b.out.Notices)
	b.out.Notices, b.out.Probes = b.out.Notices[:0], b.out.Probes[:0]
}
