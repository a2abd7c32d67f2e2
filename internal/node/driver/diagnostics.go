package driver

import (
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// Diagnostics is a snapshot of the driver's state outside the state machine.
type Diagnostics struct {
	// Uptime is in milliseconds.
	Uptime int64
	// UnderWay is the size of the admitted requests, in bytes.
	UnderWay int64
	// Clocks are the clock offsets of the other members.
	Clocks machine.Clocks

	// The remaining fields are zero unless the driver is running. Size and Timing are those of its
	// Options.
	Size   int
	Timing paxos.Timing
	// BootstrapBlocked explains why the nodes do not bootstrap a cluster although there are enough;
	// it is usually empty. BootstrapAdvice is the remedy.
	BootstrapBlocked, BootstrapAdvice string
	// Contacts are the nodes that this node should be connected to.
	Contacts map[string]Contact
	// OlderSeeds lists nodes of an older cluster that this node's cluster has met.
	OlderSeeds []string
	// Persistent reports whether the node has a data directory.
	Persistent bool
	// DiskStalled reports whether the disk has stopped responding. DiskWait is for how many
	// milliseconds the pending operation has run, or 0 if the disk is known to work.
	DiskStalled bool
	DiskWait    int64
	// DiskMissing describes the missing file for which a stalled disk waits; it is usually empty.
	DiskMissing string
	// DiskNoSpace is the error of the write for which a stalled disk lacks space; it is usually
	// empty.
	DiskNoSpace string
}

// Diagnostics returns the current snapshot. It starts a probe of an idle disk, but does not wait
// for it.
func (d *Driver) Diagnostics() Diagnostics {
	diag := Diagnostics{Uptime: d.uptime(), UnderWay: int64(d.inFlight.Used())}
	diag.Clocks, _ = d.Clocks.Offsets()
	d.View(func(v machine.View) {
		diag.Size, diag.Timing, diag.Contacts = d.opts.Size, d.opts.Timing, d.contacts()
		blocked := d.bootstrapBlockage(v)
		diag.BootstrapBlocked, diag.BootstrapAdvice = blocked.String(), blocked.advice
		diag.OlderSeeds = v.InOlderCluster()
		diag.Persistent = d.disk != nil
		if diag.Persistent {
			diag.DiskStalled, diag.DiskWait, diag.DiskMissing = d.disk.condition()
			diag.DiskNoSpace = d.disk.lackOfSpace()
		}
	})
	return diag
}
