package driver

import (
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// Capacity returns how much of its room for data the node uses. It does no I/O.
func (d *Driver) Capacity() (c status.Capacity) {
	d.View(func(v machine.View) {
		own := new(*v.Space(d.name))
		own.Gauges[paxos.Memory].Used = v.HeapBytes() // the gauge omits some lineages and tombstones
		c = status.Capacity{Stored: capacity.Stored(own), Quota: usageOf(own, paxos.Quota), Disk: usageOf(own, paxos.Disk),
			Memory: usageOf(own, paxos.Memory), Refusing: v.RefusesGrowth(), Refusals: d.measuring.refusals}
		c.Memory.Limit = v.MemoryLimit()
		if capacity.IsNearlyFull(own) {
			cause, _ := capacity.Fullest(own)
			c.NearlyFull, c.Full, c.Cause = true, own.Full, cause.String()
		}
		if cause, lacks := v.Shortage(); lacks && v.Role() != paxos.Seatless {
			c.NearlyFull, c.Full, c.Cause = true, true, cause.String()
		}
		for _, seat := range v.Config().Seats {
			if s := v.Space(seat.Node.Name); s != nil && s.Full {
				c.FullMembers = append(c.FullMembers, seat.Node.Name)
			}
		}
	})
	return c
}

func usageOf(s *paxos.Space, r paxos.Resource) status.Usage {
	return status.Usage{Used: s.Gauges[r].Used, Limit: s.Gauges[r].Limit}
}

// shortRoomBytes is the room for data below which even a small write may need another class.
const shortRoomBytes = 2 * capacity.MaxUpkeepBytes

// publishedRoom is what the requests need to know about the room of a quorum before they begin.
type publishedRoom struct{ isShort, refusesOverwrites atomic.Bool }

func (r *publishedRoom) update(v machine.View) {
	r.isShort.Store(v.Room(paxos.ClassData) < shortRoomBytes)
	r.refusesOverwrites.Store(v.Room(paxos.ClassOverwrite) == 0)
}

// IsShortOfRoom reports whether a small write of paxos.ClassData would probably be refused.
func (d *Driver) IsShortOfRoom() bool { return d.measuring.room.isShort.Load() }

// HasOverwriteRoom reports whether a quorum has room for paxos.ClassOverwrite.
func (d *Driver) HasOverwriteRoom() bool { return !d.measuring.room.refusesOverwrites.Load() }

// shortages has the name of each resource in an error, and the remedy for its lack.
var shortages = [paxos.Resources]struct{ name, remedy string }{
	paxos.Quota:  {"the limit stored", "raise that limit"},
	paxos.Disk:   {"the disk", "add disk space"},
	paxos.Memory: {"the memory", "add memory"},
}

// refuse counts a write that has ended as paxos.Full, and returns its error. It is called with mu
// held.
func (d *Driver) refuse() error {
	d.measuring.refusals++
	if d.core == nil {
		return status.ErrFull
	}
	members, cause := tightestMembers(d.core.View())
	return fmt.Errorf("%w: %s of %s leaves no room for this write; delete keys, or %s",
		status.ErrFull, shortages[cause].name, strings.Join(members, ", "), shortages[cause].remedy)
}

// timeoutError returns the error of a call whose deadline has passed, possibly during a wait for
// room. It is called with mu held.
func (d *Driver) timeoutError(wait capacity.Wait, reason error) error {
	switch wait {
	case capacity.WaitUncertain:
		return fmt.Errorf("%w (%w)", d.refuse(), reason)
	case capacity.WaitForCollection:
		return fmt.Errorf("%w: the write needs the room of deleted keys, whose collection waits for every member; "+
			"retry, and run paxoskv doctor if that lasts", reason)
	}
	return reason
}

// tightestMembers returns the members that have the least room, and the resource that they lack.
func tightestMembers(v machine.View) (names []string, cause paxos.Resource) {
	least := int64(capacity.Unlimited)
	for _, seat := range v.Config().Seats {
		s := v.Space(seat.Node.Name)
		if s == nil {
			continue
		}
		room := capacity.HeadroomOf(s)[paxos.ClassData]
		if room < least {
			least, names, cause = room, nil, capacity.Scarcest(s)
		}
		if room == least && capacity.Scarcest(s) == cause {
			names = append(names, seat.Node.Name)
		}
	}
	return names, cause
}
