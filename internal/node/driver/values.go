package driver

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// ReadCacheBytes returns the part of Limits.Cache for the long entries that only the buckets' read
// caches have. The acceptor has the rest.
func (l *Limits) ReadCacheBytes() int { return l.Cache / 4 }

// foundBytes returns the budget for the values that operations find, which is in addition to
// Limits.UnderWay.
func (l *Limits) foundBytes() int { return l.UnderWay / 8 }

// readValues runs a read of the state machine, which limits their number. It holds no lock of the
// driver, and waits for no commit. Damage is no error, so an error stops the driver.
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

// maxReplacedLookups is the number of keys that keepReplaced looks up before it releases mu.
const maxReplacedLookups = 256

// keepReplaced passes the values that stale reads need to the state machine, before the disk
// overwrites them. It bypasses the combiner, whose callbacks may wait for the disk.
func (d *Driver) keepReplaced(all []disk.Replaced) {
	var needed []disk.Replaced
	for some := range slices.Chunk(all, maxReplacedLookups) {
		d.View(func(v machine.View) {
			for _, r := range some {
				if v.LacksReplaced(r.Key) {
					needed = append(needed, r)
				}
			}
		})
	}
	for _, r := range needed {
		e := r.Entry()
		d.mu.Lock()
		if d.core != nil && e != nil {
			d.core.KeepReplaced(r.Key, e)
		}
		d.mu.Unlock()
	}
}
