package paxos

// Envelope carries a message between nodes. Cluster and Epoch identify the sender's configuration;
// the receiver compares them with its own (Member.Admits).
type Envelope struct {
	From, To NodeID
	Cluster  ClusterID
	Epoch    Epoch
	Body     Body
	// Direct forbids sending the message through a relay. It is not encoded.
	Direct bool
}

// Body is a protocol message: a type that has a row in messagetable.go.
type Body interface{ spec() Spec }

// Vote reports the entry that an acceptor accepted last for a key, and the ballot at which it did.
// The zero Vote means that it has accepted nothing.
type Vote struct {
	Ballot Ballot
	Entry  *Entry
	// Omitted reports that Entry is nil although the acceptor stores an entry at Ballot: see
	// Query.BallotOnly and Promise.Voted.
	Omitted bool
	// Own reports that the acceptor cast this vote itself since Config.VotesSince, or that the
	// entry is Proven. It is false for a copy.
	Own bool
	// Tie is the acceptor's view of the ties of a live Entry.
	Tie TieState
	// Provisional is the acceptor's provisional vote, or nil. Its ballot is above Ballot.
	Provisional *ProvisionalVote
}

// Messages from a proposer to an acceptor.
type (
	// Prepare opens a round: phase 1a. On the fast path it also carries the Entry to vote for. Over
	// is then the ballot at which the proposer's node stores the entry being replaced, or zero.
	Prepare struct {
		Key    Key
		Ballot Ballot
		Entry  *Entry
		Over   Ballot
		// Suspects reports that the proposer only suspects a tie of the entry being replaced. A
		// member may then vote only if it shares the suspicion. It requires an Entry.
		Suspects bool
		// Provisional requests a provisional vote for Entry, whose Rev is then below Ballot.
		// Otherwise its Rev is Ballot.
		Provisional bool
		// AllowsStub allows a stub in the promise, if the member would have to read the value.
		AllowsStub bool
	}
	// Accept requests a vote for Entry at Ballot: phase 2a.
	Accept struct {
		Key    Key
		Ballot Ballot
		Entry  *Entry
	}
	// Query reads the vote for a key without requesting a promise. Round matches replies to
	// requests.
	Query struct {
		Key   Key
		Round uint64
		// BallotOnly allows the member to omit a live entry from its reply. The sender stores a
		// live entry itself, and can recognize it by its ballot. Members of release 0.1 send the
		// entry anyway.
		BallotOnly bool
		// ForCaller marks a request that the driver sends itself, for an inspection or a listing.
		// Its Round is from a separate sequence, and the driver takes the reply.
		ForCaller bool
		// AllowsStub is as in Prepare.
		AllowsStub bool
	}
	// Inspect requests an acceptor's view of the ties of the entry that a round has found. Round
	// matches replies to requests. It is a ballot counter that was drawn after the entry was found,
	// so it is above the entry's rev.
	Inspect struct {
		Key   Key
		Round uint64
		Ties  []Tie
	}
	// Collect deletes a tombstone that every member has accepted at Ballot.
	Collect struct {
		Key    Key
		Ballot Ballot
	}
	// Chosen reports that the entry accepted at Ballot was chosen.
	Chosen struct {
		Key    Key
		Ballot Ballot
	}
)

// Messages from an acceptor to a proposer.
type (
	// Promise is the reply to Prepare: phase 1b. Collected is the highest ballot of a tombstone
	// that the acceptor has collected in the key's slot.
	Promise struct {
		Key       Key
		Ballot    Ballot
		Vote      Vote
		Collected Ballot
		// Voted reports a provisional vote for the entry in the Prepare. Vote omits its entry if
		// its ballot is Over.
		Voted bool
	}
	// Accepted is the reply to Accept: phase 2b. It is also the reply to a Prepare with an entry,
	// if the member promised and voted in one step.
	Accepted struct {
		Key    Key
		Ballot Ballot
	}
	// Nack rejects a Prepare or an Accept at Ballot because of the promise Promised.
	Nack struct {
		Key      Key
		Ballot   Ballot
		Promised Ballot
		// Unsupported reports that the member runs release 0.1, and has rejected a Prepare because
		// of Suspects. Ballot is then unknown and zero.
		Unsupported bool
	}
	// Answer is the reply to Query. Promised is the promise for the key, and Floor repeats it if
	// nothing is accepted. Record is always set, and is ignored. Without it, a collector that lacks
	// CapRepair would assume that the acceptor never stores an entry below its floor, as a pass
	// may.
	Answer struct {
		Key   Key
		Round uint64
		Vote  Vote
		// BallotOnly and ForCaller repeat those of the Query.
		BallotOnly, ForCaller bool
		Record                bool
		Promised              Ballot
		Floor                 Ballot
	}
	// Inspected is the reply to Inspect. Tie is the state of the worst tie.
	Inspected struct {
		Key   Key
		Round uint64
		Tie   TieState
	}
)

// Messages between proposers. The coordinator of a contended key grants permits, one at a time.
type (
	// PermitRequest requests a permit on Key for the operation Op.
	PermitRequest struct {
		Key Key
		Op  uint64
	}
	// PermitGrant grants the requested permit.
	PermitGrant struct {
		Key Key
		Op  uint64
	}
	// PermitDone returns the permit, or withdraws the request.
	PermitDone struct {
		Key Key
		Op  uint64
	}
)

// Messages about configurations. Their ballots belong to the instance that decides the successor of
// the envelope's epoch or, if the envelope has no cluster, to the bootstrap instance.
type (
	// Hello announces the identity and the state of a node. A node sends it to its peers on every
	// change and on request.
	Hello struct {
		// Size is the size with which this node was started.
		Size int
		// Incarnation is the node's current incarnation. The envelope's From is its member ID.
		Incarnation uint64
		// Creation is the node's Erlang creation.
		Creation uint32
		// Config is the configuration that the node has adopted; zero if it is uninitialized.
		Config Config
		// Refused lists the running peers with which the handshake of an uninitialized node was
		// rejected. They may have the data of a cluster, so they block a bootstrap.
		Refused []string
		// Done is the node's MemberState.Done.
		Done Epoch
		// Reply requests a Hello in return.
		Reply bool
	}
	// Links lists the members to which the sender can relay messages, including itself. It belongs
	// to no cluster and is never relayed. Nodes of release 0.1 ignore it.
	Links struct{ Members []NodeID }
	// ConfigPrepare is phase 1a of a configuration round. Recovery marks a round that recovers from
	// the loss of more members than the cluster tolerates. Former is the cluster whose survivors
	// are bootstrapping a new one.
	ConfigPrepare struct {
		Ballot   Ballot
		Recovery bool
		Former   ClusterID
	}
	// ConfigPromise is the reply to ConfigPrepare: phase 1b. It has the member's last vote, and the
	// IDs of the nodes to which the member is connected.
	ConfigPromise struct {
		Ballot    Ballot
		Vote      ConfigVote
		Connected []NodeID
	}
	// ConfigNack rejects a ConfigPrepare or a ConfigAccept at Ballot because of the promise
	// Promised.
	ConfigNack struct {
		Ballot   Ballot
		Promised Ballot
	}
	// ConfigAccept requests a vote for a configuration: phase 2a.
	ConfigAccept struct{ Vote ConfigVote }
	// ConfigAccepted is the reply to ConfigAccept: phase 2b.
	ConfigAccepted struct{ Ballot Ballot }
	// ConfigChosen reports a configuration that was chosen.
	ConfigChosen struct{ Config *Config }
	// ConfigRequest requests a ConfigChosen, because the sender has seen an unknown epoch.
	ConfigRequest struct{}
)

// ConfigVote is a vote on a configuration; Config is nil if there is none.
type ConfigVote struct {
	Ballot   Ballot
	Config   *Config
	Recovery bool
}

// Messages of a full merge, which reads the whole state of members that lack CapRepair.
type (
	// MergeRequest requests the acceptor state from the position From up to, but excluding, the
	// slot Until.
	MergeRequest struct {
		From  Place
		Until int
	}
	// MergeState is the reply to MergeRequest: one chunk, from From up to, but excluding, Next.
	// Empty slots are omitted. Voting reports whether the source has merged and may vote.
	MergeState struct {
		From, Next Place
		Voting     bool
		States     []SlotState
	}
)

// Place is a position in the state of an acceptor, which is ordered by slot and then by key. A slot
// starts at the empty key.
type Place struct {
	Slot int
	Key  Key
}

// SlotState is an atomic snapshot of an acceptor's state in one slot, for the keys from From up to,
// but excluding, To. An empty To means the end of the slot.
type SlotState struct {
	Slot     int
	From, To Key
	// Floor is the promise for the keys of the slot that have no record. It is zero if Reserved is
	// set.
	Floor Ballot
	// Reserved is set if the source may have made promises that it did not record. The receiver
	// must then promise, for every key, all ballots with a lower counter. It is above the counter
	// of the source's floor.
	Reserved uint64
	// Collected is the highest ballot of a tombstone collected in the slot.
	Collected Ballot
	// Records are sorted by key.
	Records []KeyRecord
}

// KeyRecord is an acceptor's promise and vote for one key.
type KeyRecord struct {
	Key      Key
	Promised Ballot
	Held     Held
	// Provisional is the provisional vote, or nil.
	Provisional *ProvisionalVote
}

// KeyOf reports whether a message is about keys or their ties, and returns its key or key prefix,
// if it has one.
func KeyOf(b Body) (Key, bool) {
	switch b := b.(type) {
	case Prepare:
		return b.Key, true
	case Accept:
		return b.Key, true
	case Query:
		return b.Key, true
	case Inspect:
		return b.Key, true
	case Collect:
		return b.Key, true
	case Chosen:
		return b.Key, true
	case Commit:
		return b.Key, true
	case ValueRequest:
		return b.Ref.Key, true
	case InventoryRequest:
		return b.Prefix, true
	case Inventory:
		return b.Prefix, true
	case PrefixRequest:
		return b.Request.Prefix, true
	case RangeRequest:
		return b.Prefix, true
	case CountRequest:
		return b.Prefix, true
	case Promise:
		return b.Key, true
	case Accepted:
		return b.Key, true
	case Nack:
		return b.Key, true
	case Answer:
		return b.Key, true
	case Inspected:
		return b.Key, true
	case PermitRequest:
		return b.Key, true
	case PermitGrant:
		return b.Key, true
	case PermitDone:
		return b.Key, true
	case Heartbeat, HeartbeatReply, Survey, Surveyed, Range, Counted:
		return "", true
	}
	return "", false
}
