package paxos

// Between the node that serves a holder and a member. These messages require CapConfirm; docs/erasure.md has the rule.
type (
	// Confirm asks a member to confirm that it will not suspect a node soon. Round matches replies to requests.
	Confirm struct {
		Round uint64
		// Node is a tie to the holder's node, with its creation.
		Node Tie
	}
	// Confirmed is the reply. A member that is not connected to the node sends one at once, and a second one if it
	// can connect.
	Confirmed struct {
		Round uint64
		// Heard reports whether the member received data from the node after it received the request.
		Heard bool
		// Suspected is at least the rev counter of each entry for which the member reported a suspicion of the node that
		// a round may still count; 0 if there is none.
		Suspected uint64
		// Next is the successor configuration that the member has accepted, or nil. It may be chosen.
		Next *Config
	}
)

func (Confirm) body()   {}
func (Confirmed) body() {}
