package paxos

// Envelope carries a message between nodes. Cluster and Epoch are those of the sender's
// configuration when it sent the message; the receiver's gate compares them.
type Envelope struct {
	From, To NodeID
	Cluster  ClusterID
	Epoch    Epoch
	Body     Body
	// Direct says that it must not go through a relay. That is not sent along.
	Direct bool
}

// Body is one of the message types below.
type Body interface{ body() }

// Vote is what an acceptor holds for a key: the entry that it accepted last, and the
// ballot at which it accepted it. The zero Vote holds nothing.
type Vote struct {
	Ballot Ballot
	Entry  *Entry
	// Own says that this is the acceptor's own vote, cast since the last reset of the
	// configuration. A copy from a merge is not.
	Own bool
	// Tie is what the acceptor knows about the ties of a live Entry.
	Tie TieState
}

// From a proposer to an acceptor.
type (
	// Prepare opens a round: phase 1a. In a fast put it carries the put's Entry. Over is
	// then the ballot at which the putting node holds what Entry replaces, or zero.
	//
	// With an Entry but no Ballot it opens that of the Entry, and the putting node only
	// suspects that what Entry replaces is down: see Suspects. Members of earlier releases
	// refuse that, because no ballot is lower.
	Prepare struct {
		Key    Key
		Ballot Ballot
		Entry  *Entry
		Over   Ballot
	}
	// Accept asks for a vote: phase 2a.
	Accept struct {
		Key    Key
		Ballot Ballot
		Entry  *Entry
	}
	// Query reads without a promise. Round matches answers to questions; see also Brief.
	Query struct {
		Key   Key
		Round uint64
	}
	// Inspect asks an acceptor that did not hold an entry what it knows about the entry's
	// ties. Round is the counter of the ballot that asks.
	Inspect struct {
		Key   Key
		Round uint64
		Ties  []Tie
	}
	// Collect deletes a tombstone that every member holds at Ballot.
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

// Suspects says that a member may vote for the entry only if it suspects, too, that what the entry
// replaces is down.
func (m *Prepare) Suspects() bool { return m.Ballot.IsZero() && m.Entry != nil }

// Opens is the ballot that the prepare opens.
func (m *Prepare) Opens() Ballot {
	if m.Suspects() {
		return m.Entry.Rev
	}
	return m.Ballot
}

// From an acceptor to a proposer.
type (
	// Promise answers Prepare: phase 1b. Collected is the highest ballot of a
	// tombstone that this acceptor collected in the key's slot.
	Promise struct {
		Key       Key
		Ballot    Ballot
		Vote      Vote
		Collected Ballot
	}
	// Accepted answers Accept: phase 2b. It also answers a Prepare with an entry, if the
	// member promised the ballot and voted at once.
	Accepted struct {
		Key    Key
		Ballot Ballot
	}
	// Nack refuses Prepare or Accept at Ballot because Promised is higher.
	Nack struct {
		Key      Key
		Ballot   Ballot
		Promised Ballot
	}
	// Answer answers Query. Promised is the promise for the key. If nothing is accepted,
	// Floor is the same promise; without a record that is the slot's floor.
	Answer struct {
		Key      Key
		Round    uint64
		Vote     Vote
		Record   bool
		Promised Ballot
		Floor    Ballot
	}
	// Inspected answers Inspect.
	Inspected struct {
		Key   Key
		Round uint64
		Tie   TieState
	}
)

// Between proposers: turns at the primary of a contended key.
type (
	// TurnRequest asks for a turn on Key; Op is the operation that needs it.
	TurnRequest struct {
		Key Key
		Op  uint64
	}
	// TurnGrant gives it.
	TurnGrant struct {
		Key Key
		Op  uint64
	}
	// TurnDone returns the turn, or withdraws the request.
	TurnDone struct {
		Key Key
		Op  uint64
	}
)

// Between nodes: configurations. The ballots here belong to the instance that decides the
// successor of the configuration in the envelope's epoch. If the envelope has no cluster,
// they belong to the founding of one.
type (
	// Hello says who a node is and what state it is in. Each node sends it to all
	// connected nodes on every change, and when it is asked.
	Hello struct {
		// Size is the size with which this node was started.
		Size int
		// Incarnation is the incarnation of the node's current life; the sender of the envelope
		// is the member.
		Incarnation uint64
		// Creation is the node's Erlang creation.
		Creation uint32
		// Config is the configuration that the node has adopted. If it has none, Epoch is 0,
		// and the Seats are nodes that may have one: those that refuse it (see Refusal).
		Config Config
		// Done is the highest epoch for which it has completed its merge.
		Done Epoch
		// Reply asks for a Hello in return.
		Reply bool
	}
	// ConfigPrepare opens a round. Recovery says that it follows the rule for the loss of
	// more members than the cluster tolerates. Former is the cluster whose survivors
	// found a new one.
	ConfigPrepare struct {
		Ballot   Ballot
		Recovery bool
		Former   ClusterID
	}
	// ConfigPromise answers it with the member's last vote and the identities of the
	// nodes that it is connected to. Without a ballot it answers nothing, and says to which
	// members its sender is a relay: see relay.go.
	ConfigPromise struct {
		Ballot    Ballot
		Vote      ConfigVote
		Connected []NodeID
	}
	// ConfigNack refuses Ballot.
	ConfigNack struct {
		Ballot   Ballot
		Promised Ballot
	}
	// ConfigAccept asks for a vote.
	ConfigAccept struct{ Vote ConfigVote }
	// ConfigAccepted gives it.
	ConfigAccepted struct{ Ballot Ballot }
	// ConfigChosen reports a configuration that was chosen.
	ConfigChosen struct{ Config *Config }
	// ConfigRequest asks for it, because the sender has met an epoch that it does not
	// know.
	ConfigRequest struct{}
)

// ConfigVote is a vote on a configuration; Config is nil if there is none.
type ConfigVote struct {
	Ballot   Ballot
	Config   *Config
	Recovery bool
}

// Between members: state for a merge.
type (
	// MergeRequest asks for the state from the place From to before the slot Until.
	MergeRequest struct {
		From  Place
		Until int
	}
	// MergeState answers with a part of it, from From to before Next. Empty slots are
	// left out. Voting says whether the source may itself vote.
	MergeState struct {
		From, Next Place
		Voting     bool
		States     []SlotState
	}
)

// Place is a position in the order in which the state of an acceptor is read: by slot,
// and within a slot by key. A slot begins at the empty key.
type Place struct {
	Slot int
	Key  Key
}

// Between a node with watches and a member; see inventory.go.
type (
	// InventoryRequest asks which entries a member holds for keys with the prefix Prefix,
	// from a cursor on. If Only is not empty, it asks only for changes of these keys.
	// Round matches answers to questions; see also MayWait.
	InventoryRequest struct {
		Round  uint64
		Prefix Key
		Only   []Key
		From   Cursor
	}
	// Inventory answers with the entries from From to before Next. If Next is the
	// beginning of another sequence of changes, the reader has to start again.
	Inventory struct {
		Round  uint64
		Prefix Key
		From   Cursor
		Next   Cursor
		// End says that there is nothing more for now.
		End bool
		// Floor is the highest ballot of a tombstone collected in the listed slots: an entry below it may
		// be over.
		Floor Ballot
		Held  []HeldRev
	}
)

// SlotState is what an acceptor holds in a slot for the keys from From to before To, or
// to the end of the slot if To is empty. All of it was read at one moment.
type SlotState struct {
	Slot      int
	From, To  Key
	Floor     Ballot
	Collected Ballot
	// Records are sorted by key.
	Records []KeyRecord
}

// KeyRecord is the record of a key.
type KeyRecord struct {
	Key      Key
	Promised Ballot
	Held     Held
}

func (Prepare) body()        {}
func (Accept) body()         {}
func (Query) body()          {}
func (Inspect) body()        {}
func (Collect) body()        {}
func (Chosen) body()         {}
func (Promise) body()        {}
func (Accepted) body()       {}
func (Nack) body()           {}
func (Answer) body()         {}
func (Inspected) body()      {}
func (TurnRequest) body()    {}
func (TurnGrant) body()      {}
func (TurnDone) body()       {}
func (Hello) body()          {}
func (ConfigPrepare) body()  {}
func (ConfigPromise) body()  {}
func (ConfigNack) body()     {}
func (ConfigAccept) body()   {}
func (ConfigAccepted) body() {}
func (ConfigChosen) body()   {}
func (ConfigRequest) body()  {}
func (MergeRequest) body()   {}
func (MergeState) body()     {}

func (InventoryRequest) body() {}
func (Inventory) body()        {}

// BallotOnly is a bit in the Round of a Query. It says that whoever asks holds a live entry itself, and needs to hear only the
// ballot of one: a ballot carries one entry. Members of earlier releases tell the entry all the same.
const BallotOnly = 1 << 62

// LeftOut says that a vote is for a live entry that it does not tell: see Brief.
func (v *Vote) LeftOut() bool { return v.Entry == nil && !v.Ballot.IsZero() }

// KeyOf is the key of a message, or the prefix of its keys, if it is about keys.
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
	case InventoryRequest:
		return b.Prefix, true
	case Inventory:
		return b.Prefix, true
	}
	return ForProposer(b)
}

// ForProposer says whether a message is for a proposer, and returns its key.
func ForProposer(b Body) (Key, bool) {
	switch b := b.(type) {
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
	case TurnRequest:
		return b.Key, true
	case TurnGrant:
		return b.Key, true
	case TurnDone:
		return b.Key, true
	}
	return "", false
}

// An inventory tells a node with watches which entries a member holds, without their
// values: all of them, slot by slot, and from then on what has changed. It is a hint, not
// a vote: a watch reports an entry only after reading it.

// Cursor is a reader's position in the inventory of one member.
type Cursor struct {
	// Log identifies a sequence of changes of the member, and Seq is the first change
	// that the reader has not seen.
	Log, Seq uint64
	// Slot is the first slot that has not been listed completely, Slots if all have;
	// After is the last key in it that was listed. A key of another slot asks for keys in order;
	// see inventoryorder.go.
	Slot  int
	After Key
}

// HeldRev is the rev of the entry that a member holds for a key; zero if it holds none.
type HeldRev struct {
	Key       Key
	Rev       Rev
	Tombstone bool
}

// Weights are about how many bytes something takes on the network and, within a factor of
// two or three, in memory.
const (
	LeastWeight = 64
	tieWeight   = 48
)

// Weight is about how many bytes a message takes. It is used to limit queues.
func Weight(b Body) int {
	key, _ := KeyOf(b)
	w := LeastWeight + len(key)
	switch b := b.(type) {
	case Prepare:
		w += b.Entry.Weight()
	case Accept:
		w += b.Entry.Weight()
	case Promise:
		w += b.Vote.Entry.Weight()
	case Answer:
		w += b.Vote.Entry.Weight()
	case Inspect:
		w += (&Entry{Ties: b.Ties}).Weight()
	case MergeState:
		for i := range b.States {
			w += b.States[i].Weight()
		}
	case InventoryRequest:
		for _, key := range b.Only {
			w += LeastWeight + len(key)
		}
	case Inventory:
		for i := range b.Held {
			w += LeastWeight + len(b.Held[i].Key)
		}
	}
	return w
}

// Weight is about how many bytes an entry takes; 0 for nil.
func (e *Entry) Weight() int {
	if e == nil {
		return 0
	}
	w := LeastWeight + len(e.Value)
	for i := range e.Ties {
		w += tieWeight + len(e.Ties[i].Subject)
	}
	return w
}

// Weight is about how many bytes the state takes.
func (s *SlotState) Weight() int {
	w := LeastWeight
	for i := range s.Records {
		w += s.Records[i].Weight()
	}
	return w
}

// Weight is about how many bytes a record takes.
func (r *KeyRecord) Weight() int { return LeastWeight + len(r.Key) + r.Held.Entry.Weight() }

// Weight is the weight of an output, including its writes, which only the output refers
// to.
func (o *Output) Weight() int {
	w := LeastWeight * 8
	for i := range o.Writes {
		w += LeastWeight*2 + o.Writes[i].Record.Weight()
	}
	return w
}
