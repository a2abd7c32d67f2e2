package paxos

// Output collects the effects of state machine steps, which the caller carries out. One Output may
// batch many steps. A persistent node must send the messages of a step only after the step's writes
// are durable.
type Output struct {
	// Writes are the changes that must survive a restart.
	Writes []Write
	// Messages are to be sent. They may be lost, duplicated and reordered.
	Messages []Envelope
	// Monitors starts and stops process monitors, in this order.
	Monitors []MonitorChange
	// Disconnected lists the disconnected nodes to which a sweep found entries tied.
	Disconnected []string
	// Notices are for holders, waiters and subscribers. They must be delivered before Losses, and
	// before the Losses of later steps.
	Notices []Notice
	// Losses are notifications for holders.
	Losses []LossNotice
	// Probes lists the nodes from which to request a reply, which is then an input.
	Probes []string
	// Results are the results of completed operations.
	Results []Result
	// Direct lists the operations that have turned out to need a direct quorum: see
	// Request.NeedsDirectQuorum.
	Direct []OpID
	// Timers are to be passed to Proposer.Fire after their delays.
	Timers []Timer
	// Learned are entries that this node has learned to be chosen.
	Learned []Learned
	// Missed identifies chosen entries that this node has not accepted and may never receive.
	Missed []Chosen
	// Reads are the gets that watches need.
	Reads []Read
	// ValueReads are to be run concurrently, with each other and with writes.
	ValueReads []ValueRead
	// Unshared are the entries of View.Share that have left the value cache.
	Unshared []ValueRef
	// Adopted is the configuration that was adopted last; nil if it did not change.
	Adopted *Config
	// Resized are the results of resizes.
	Resized []Resized
	// Notes are log messages.
	Notes []Note
}

// Send outputs a message of the epoch of cfg. The result is valid until the next message is output.
func (o *Output) Send(cfg *Config, from, to NodeID, body Body) *Envelope {
	o.Messages = append(o.Messages, Envelope{})
	env := &o.Messages[len(o.Messages)-1] // a literal would be built on the stack, and copied
	env.From, env.To, env.Cluster, env.Epoch, env.Body = from, to, cfg.Cluster, cfg.Epoch, body
	return env
}

// Reset empties o but keeps its memory.
func (o *Output) Reset() {
	clear(o.Notices) // the arrays would keep the clients
	clear(o.Losses)
	o.Writes, o.Messages, o.Monitors = o.Writes[:0], o.Messages[:0], o.Monitors[:0]
	o.Disconnected, o.Losses, o.Results = o.Disconnected[:0], o.Losses[:0], o.Results[:0]
	o.Timers, o.Learned, o.Notes = o.Timers[:0], o.Learned[:0], o.Notes[:0]
	o.Missed, o.Reads, o.ValueReads = o.Missed[:0], o.Reads[:0], o.ValueReads[:0]
	o.Direct, o.Notices, o.Probes = o.Direct[:0], o.Notices[:0], o.Probes[:0]
	o.Adopted, o.Resized, o.Unshared = nil, nil, nil
}

// Since returns the effects that were appended after the copy before was taken.
func (o *Output) Since(before *Output) *Output {
	return &Output{Writes: o.Writes[len(before.Writes):], Messages: o.Messages[len(before.Messages):],
		Monitors: o.Monitors[len(before.Monitors):],
		Results:  o.Results[len(before.Results):], Timers: o.Timers[len(before.Timers):],
		Learned: o.Learned[len(before.Learned):], Notes: o.Notes[len(before.Notes):], Missed: o.Missed[len(before.Missed):], Reads: o.Reads[len(before.Reads):], Losses: o.Losses[len(before.Losses):],
		Resized: o.Resized[len(before.Resized):], Direct: o.Direct[len(before.Direct):], Adopted: o.Adopted,
		Notices: o.Notices[len(before.Notices):], Probes: o.Probes[len(before.Probes):], ValueReads: o.ValueReads[len(before.ValueReads):],
		Unshared: o.Unshared[len(before.Unshared):]}
}

// MonitorChange starts or stops the monitor of a process to which entries are tied.
type MonitorChange struct {
	Tie Tie
	// Off stops the monitor.
	Off bool
}

// Learned is an entry known to be chosen.
type Learned struct {
	// Cluster is the cluster that chose the entry. A successor cluster may have lost it.
	Cluster ClusterID
	Key     Key
	// Entry may be a stub.
	Entry *Entry
	// Collected reports that Entry is a tombstone that this node has just collected.
	Collected bool
	// Final reports that the entry is permanent and stored by the local acceptor: see
	// Acceptor.Final.
	Final bool
	// Remembered reports that the local acceptor remembers this entry or a later one: see
	// Acceptor.Remember.
	Remembered bool
	// Found reports that an operation found the entry, so it may have been chosen long ago.
	Found bool
}

// Resized is the result of a resize to Size. On a persistent node another resize may have started
// since.
type Resized struct {
	// Number is what Resize returned.
	Number uint64
	Size   int
	// Refused is the reason why the resize stopped early; "" if it reached Size.
	Refused string
	// PossibleSize is a size that was proposed and may still be chosen; 0 if there is none.
	PossibleSize int
}

// Note is a log message. Warn marks those that need an operator's attention.
type Note struct {
	Warn bool
	Text string
}

// Read requests a get of a watched key. The observer matches the result to the request by Serial.
type Read struct {
	Key    Key
	Serial uint64
	// WithoutValue allows a stub as the result, because no subscriber waits for the value yet.
	WithoutValue bool
}

// Write is one change to the persistent state of a replica: its promises, votes and configuration.
// Peers, monitors and a running merge are rebuilt after a restart.
//
// The writes of one step must be stored atomically.
type Write struct {
	Kind WriteKind
	// Record is for WriteRecord. WritePromise uses only its Key and Promised, WriteProvisional its
	// Key and Provisional, and WriteDrop only its Key.
	Record KeyRecord
	// Slot is for WriteSlot, without records.
	Slot *SlotState
	// Member is for WriteMember.
	Member *MemberState
	// Self is for WriteSelf.
	Self *NodeID
}

// WriteKind is the kind of a Write.
type WriteKind uint8

// The kinds of writes.
const (
	WritePromise     WriteKind = iota + 1 // sets the promise of a key, and creates its record if necessary
	WriteRecord                           // sets the promise and the vote of a key
	WriteDrop                             // deletes the record of a key
	WriteSlot                             // sets the floor and the collected ballot of a slot
	WriteDemoteVotes                      // turns all votes into copies
	WriteWipe                             // deletes all records and slots
	WriteMember                           // sets the MemberState
	WriteSelf                             // sets a new member ID, after a rollback
	WriteProvisional                      // sets or removes the provisional vote of a key
)

// MemberState is the persistent state of a member, apart from its keys.
type MemberState struct {
	// Config is the configuration that was adopted last.
	Config *Config
	// Done is the highest epoch in its cluster for which the merge was completed. For a spare that
	// retains the state of its former seat, it is the last epoch that it adopted in that seat.
	Done Epoch
	// Incremental is set during a merge that a release without CapRepair must not continue: the
	// member votes meanwhile, or has records from before it took its seat.
	Incremental bool
	// Next is the acceptor state of the instance that decides the successor of Config. Bootstrap is
	// that of the instance that bootstraps a cluster.
	Next, Bootstrap ConfigAcceptor
	// Reserved is above the counters of all ballots that were promised without a write: see
	// Acceptor.Reserves.
	Reserved uint64
	// CaughtUp is the last epoch in which the node has completed a pass of anti-entropy in its
	// current seat, and then had every key of its sources, or 0. Only a salvage relies on it.
	CaughtUp Epoch
}
