package disk

import (
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A Repairer is a Store that finds damage, and continues in spite of it. Its methods are valid once
// Load has returned, and may be called concurrently with any other.
type Repairer interface {
	// LostState returns the damage because of which the loaded state may lack promises and votes,
	// or have outdated ones. It is nil if there is none. Otherwise the store changes no file until
	// an Append has a paxos.WriteSelf, and refuses any other Append before that one.
	LostState() error
	// TakeDamage returns what the node has to write again, and that no earlier call has returned.
	// It returns nil if there is nothing.
	TakeDamage() Damage
	// BeginScrub begins a scrub, in the place of any running one.
	BeginScrub()
	// Scrub verifies the next megabyte or so of the running scrub, if there is one. Only one
	// goroutine may call it.
	Scrub() error
	// Condition returns what the store knows about the damage to its disk. It does no I/O.
	Condition() Condition
	// DamagedSegments returns the number of damaged parts of the log whose content has not been
	// written again yet. It does no I/O.
	DamagedSegments() int
}

// Damage is what a running store has found unreadable.
type Damage interface {
	// Values returns the keys that have an intact record with a damaged value.
	Values() []paxos.Key
	// HasLostRecords reports whether whole records are lost. The store knows only the hashes of
	// their names, so MayHaveLost and MayHaveLostSlot also report a few intact ones.
	HasLostRecords() bool
	MayHaveLost(paxos.Key) bool
	MayHaveLostSlot(slot int) bool
	// MarkRestored records that the node has durably written all those records again. Until the
	// next commit or Reclaim after that, a start finds a LostState.
	MarkRestored()
}

// Condition is the record of the scrubs and of the damage of a directory. It outlasts restarts.
type Condition struct {
	// Since is when the record began: at the first start that has kept one.
	Since time.Time
	// Running is zero unless a scrub is running, and Completed is the last complete one, or zero.
	Running, Completed Scrub
	// Incidents has the latest times at which damage was found, oldest first. All damage that is
	// found within an hour is one incident.
	Incidents []time.Time
}

// Scrub describes one verification of all stored data.
type Scrub struct {
	// Began is never zero. Ended is zero while the scrub is running.
	Began, Ended time.Time
	// Verified and Remaining are in bytes.
	Verified, Remaining int64
	// Found counts the damaged places, including those in garbage.
	Found int
}
