package driver

import (
	"fmt"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/status"
)

// ReadCacheBytes returns the part of Limits.Cache for the long entries in the buckets' read caches,
// which serve reads without the lock of the state machine. The acceptor has the rest.
func (l *Limits) ReadCacheBytes() int { return l.Cache / 4 }

// readValues runs a read of the state machine, which limits their number. It holds no lock of the
// driver, and waits for no commit. A member that cannot reproduce its vote must not go on voting,
// so an error stops the driver.
func (d *Driver) readValues(r paxos.ValueRead) {
	began := status.Monotonic()
	values, err := d.disk.disk.ReadValues(r.Refs)
	if err != nil {
		d.Fail(fmt.Errorf("cannot read from the disk: %w", err))
		return
	}
	d.Stats.ValueReadTime.Since(began)
	d.Stats.ValueReads.Add(uint64(len(values)))
	d.step(func(n *machine.Node, out *paxos.Output) { n.ValuesRead(now(), r.ID, values, out) })
}
