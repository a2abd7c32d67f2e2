package driver

import (
	"os"
	"sync"

	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/node/memory"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

const (
	// measureInterval is the time between two measurements of a node whose data does not change, in
	// milliseconds. It is below the interval of the idle ticks, which start them.
	measureInterval = 900
	// measureDivisor is the ratio of the room to the change of the data that causes a measurement.
	measureDivisor = 32
	// minMeasureBytes is the smallest such change.
	minMeasureBytes = 16 << 10
)

// measuring is the state of the measurements of the disk and the memory. Between two of them, the
// state machine extrapolates from its entries.
type measuring struct {
	// Driver.mu protects the following fields. The next measurement is due when the time of day or
	// the footprint is far enough from at or footprint. None is while isArmed is false.
	isArmed             bool
	at, footprint, step int64
	refusals            uint64
	// room is read without a lock.
	room publishedRoom

	// mu serializes the measurements, and protects the following fields. It precedes Driver.mu.
	mu     sync.Mutex
	memory memory.Share
	log    capacityLog
}

// expectData prepares the runtime for loading the data directory, whose garbage could otherwise
// exhaust a memory that suffices for the data.
func (d *Driver) expectData(o *Options) {
	var bytes int64
	if o.DataDir != "" {
		bytes = directoryBytes(o.DataDir)
	} else if o.Storage != nil {
		bytes = o.Storage.Space().Used
	}
	d.measuring.mu.Lock()
	defer d.measuring.mu.Unlock()
	d.measuring.memory.Expect(bytes)
}

// directoryBytes returns the size of the files in a directory, as far as they are accessible.
func directoryBytes(dir string) (bytes int64) {
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil {
			bytes += info.Size()
		}
	}
	return bytes
}

// measureIfDue starts a measurement in the background, because it can hang with the file system.
func (b *batch) measureIfDue(v machine.View) {
	m := &b.driver.measuring
	m.room.update(v)
	elapsed, change := b.at-m.at, v.Footprint()-m.footprint
	if m.isArmed && (max(elapsed, -elapsed) >= measureInterval || max(change, -change) >= m.step) {
		m.isArmed = false
		go b.driver.measure()
	}
}

// measure passes the limits of the node to the state machine, and logs changes of its capacity.
func (d *Driver) measure() {
	m := &d.measuring
	m.mu.Lock()
	defer m.mu.Unlock()
	limits := d.readLimits()
	d.stepAndWait(func(n *machine.Node, out *paxos.Output) {
		n.SetLimits(now(), limits, out)
		own := n.View().Space(d.name)
		m.isArmed, m.at, m.footprint = true, now(), n.View().Footprint()
		m.step = max(capacity.HeadroomOf(own)[paxos.ClassData]/measureDivisor, minMeasureBytes)
	})
	c := d.Capacity()
	if d.IsStopped() {
		return
	}
	m.log.update(d.Logger(), monotonic(), &c)
	if c.Full && c.Cause == paxos.Memory.String() && c.Stored > 0 {
		m.memory.Refresh()
	}
}

// readLimits measures the disk and the memory.
func (d *Driver) readLimits() capacity.Limits {
	limits := capacity.Limits{Quota: int64(d.Limits().Stored)}
	var heapBytes int64
	var storage disk.Store
	d.View(func(v machine.View) {
		heapBytes, limits.Durable, storage = v.HeapBytes(), v.DurableBytes(), d.opts.Storage
	})
	limits.Memory = d.measuring.memory.Measure(heapBytes)
	limits.MemoryReserve = d.measuring.memory.Reserve()
	if storage == nil {
		return limits
	}
	if space := storage.Space(); space.Volume > 0 {
		limits.Disk, limits.DiskUsed = max(space.Used+space.Room, 1), space.Used
	}
	return limits
}
