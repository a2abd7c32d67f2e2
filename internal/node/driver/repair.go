package driver

import (
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// The state machine repairs the damage that its own reads find. This file passes it the damage that
// the disk finds: in a scrub, while cleaning, or in a record that it replaces.

const (
	// damageCheckInterval is the time between two checks for new damage.
	damageCheckInterval = 200 * time.Millisecond
	// repairPollInterval is the time between two checks of the progress of a repair.
	repairPollInterval = 5 * time.Millisecond
	// maxUnwrittenRecords is the number of lost records from which no further ones are looked up.
	maxUnwrittenRecords = 4096
	// maxDamagedPerStep is the number of damaged values in one input.
	maxDamagedPerStep = 256
)

// repairerOf returns nil if a store does not report damage.
func repairerOf(s disk.Store) disk.Repairer {
	repairer, _ := unwrap(s).(disk.Repairer)
	return repairer
}

// followDamage makes the state machine of a loaded store repair its damage. It is called with mu
// held.
func (d *Driver) followDamage(s disk.Store, n *machine.Node) {
	repairer := repairerOf(s)
	if repairer == nil {
		return
	}
	if cause := repairer.LostState(); cause != nil {
		d.Logger().Error("the data directory may have lost promises or votes, so this node does not vote; it keeps its intact records, "+
			"and rejoins once enough other members are intact; if they are not, run the doctor", "err", cause)
		n.LoadLostState()
	}
	go func() {
		for sleep.For(d.ctx, damageCheckInterval) {
			d.repairNewDamage(repairer)
		}
	}()
}

// repairNewDamage returns once repair has returned for all damage that the disk has found so far.
func (d *Driver) repairNewDamage(repairer disk.Repairer) {
	d.repairing.Lock()
	defer d.repairing.Unlock()
	if damage := repairer.TakeDamage(); damage != nil {
		d.repair(damage)
	}
}

// repair returns when the lost records of some damage are durable again, or the driver has stopped.
func (d *Driver) repair(damage disk.Damage) {
	for keys := range slices.Chunk(damage.Values(), maxDamagedPerStep) {
		d.stepAndWait(func(n *machine.Node, out *paxos.Output) { n.RepairValues(now(), keys, out) })
	}
	if !damage.HasLostRecords() {
		return
	}
	for slot := range paxos.Slots {
		d.stepAndWait(func(n *machine.Node, out *paxos.Output) {
			n.RepairRecords(now(), slot, damage.MayHaveLostSlot(slot), damage.MayHaveLost, out)
		})
		if !d.awaitView(func(v machine.View) bool { return v.Damage().Unwritten < maxUnwrittenRecords }) {
			return
		}
	}
	var last uint64
	isOutput := func(v machine.View) bool {
		last, _ = v.Steps()
		return v.Damage().Unwritten == 0
	}
	isDurable := func(v machine.View) bool {
		_, durable := v.Steps()
		return durable >= last
	}
	if d.awaitView(isOutput) && d.awaitView(isDurable) {
		damage.MarkRestored()
		wakeUp(d.disk.reclaims)
	}
}

// awaitView waits until the state machine satisfies a condition. It returns false if the driver
// stops first.
func (d *Driver) awaitView(condition func(machine.View) bool) (holds bool) {
	for {
		d.View(func(v machine.View) { holds = condition(v) })
		if holds || !sleep.For(d.ctx, repairPollInterval) {
			return holds
		}
	}
}
