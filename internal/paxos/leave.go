package paxos

// Messages with which a member checks, before a clean stop, that a quorum remains. They belong to
// no epoch, and require CapLeave.
type (
	// Leave announces that the sender is about to stop, and asks whether the receiver stays.
	Leave struct {
		// Incarnation is the sender's current incarnation.
		Incarnation uint64
		// Persistent reports that the sender has a data directory.
		Persistent bool
	}
	// LeaveReply is the reply to Leave.
	LeaveReply struct {
		// Leaver is the Incarnation of the Leave, and Incarnation is that of the sender.
		Leaver, Incarnation uint64
		// Stays reports that the sender is not stopping, and is a member or can replace the
		// receiver.
		Stays bool
	}
)

// Departure is the progress of a node's clean stop.
type Departure uint8

const (
	// Staying means that the node was not asked to stop.
	Staying Departure = iota
	// Leaving means that the node is to stop, but the cluster may still need it for a quorum.
	Leaving
	// Left means that the node may stop: a quorum remains without it, or waiting would not preserve
	// one.
	Left
)
