package paxos

// ConfirmID identifies a request to confirm holders. The reply repeats it, so the sender keeps no
// state per request.
type ConfirmID struct {
	// Group is the number of the sender's group of holders, below MaxConfirmGroups.
	Group uint64
	// Sent is when the request was sent, in milliseconds of the sender's monotonic clock.
	Sent int64
}

// MaxConfirmGroups is where the numbers of groups wrap around.
const MaxConfirmGroups = 1 << 23

// Messages between the node that serves a holder and a member of any version.
type (
	// Heartbeat lets a member receive data from the sender, and requests its view of Ties. It is
	// sent instead of Confirm if the member may lack CapConfirm, or if there is no node to confirm.
	// It belongs to no round, so a suspicion in the reply never counts towards an erasure.
	Heartbeat struct {
		ID   ConfirmID
		Ties []Tie
	}
	// HeartbeatReply is the reply to Heartbeat. Tie is the state of the worst tie.
	HeartbeatReply struct {
		ID  ConfirmID
		Tie TieState
	}
)

// Messages between the node that serves a holder and a member. They require CapConfirm; package
// confirm has the rule.
type (
	// Confirm asks a member to confirm that it will not suspect a node soon.
	Confirm struct {
		ID ConfirmID
		// Node is a tie to the holder's node, with its creation.
		Node Tie
	}
	// Confirmed is the reply. A member that is not connected to the node sends one at once, and a
	// second one if it can connect.
	Confirmed struct {
		ID ConfirmID
		// Heard reports whether the member received data from the node after it received the
		// request.
		Heard bool
		// Suspected is at least the rev counter of each entry for which the member reported a
		// suspicion of the node that a round may still count; 0 if there is none.
		Suspected uint64
		// Next is the successor configuration that the member has accepted, or nil. It may be
		// chosen.
		Next *Config
	}
)
