package paxos

// Output collects what a step asks its caller to do. A caller may pass the same Output to
// many steps and carry all of it out at once. It must send the messages of a step only
// after the step's writes are safe: at once if records are in memory, after the write if
// they are on disk.
type Output struct {
	// Writes are the changes that must survive a restart.
	Writes []Write
	// Messages have to be sent; they may be lost, duplicated and reordered.
	Messages []Envelope
	// Watches change the set of processes to observe, in this order.
	Watches []MonitorChange
	// Away are nodes that entries are tied to, and that are not connected, as a sweep found.
	Away []string
	// Losses are for those who rely on something.
	Losses []LossNotice
	// Results are the results of operations that ended.
	Results []Result
	// Timers have to be returned to Proposer.Fire after their pause.
	Timers []Timer
	// Learned are entries that this node has learned to be chosen.
	Learned []Learned
	// Missed are entries that were chosen although this node has not accepted them. It does not have
	// them, and may never get them.
	Missed []Chosen
	// Reads are gets to run for those who watch.
	Reads []Read
	// Adopted is the configuration that was adopted last; nil if it did not change.
	Adopted *Config
	// Resized are the results of resizes.
	Resized []Resized
	// Notes are for the log.
	Notes []Note
}

// Reset empties o but keeps its memory.
func (o *Output) Reset() {
	*o = Output{Writes: o.Writes[:0], Messages: o.Messages[:0], Watches: o.Watches[:0], Away: o.Away[:0],
		Losses: o.Losses[:0], Results: o.Results[:0], Timers: o.Timers[:0], Learned: o.Learned[:0], Notes: o.Notes[:0], Missed: o.Missed[:0], Reads: o.Reads[:0]}
}

// Since returns what was added since before.
func (o *Output) Since(before *Output) *Output {
	return &Output{Writes: o.Writes[len(before.Writes):], Messages: o.Messages[len(before.Messages):],
		Watches: o.Watches[len(before.Watches):],
		Results: o.Results[len(before.Results):], Timers: o.Timers[len(before.Timers):],
		Learned: o.Learned[len(before.Learned):], Notes: o.Notes[len(before.Notes):], Missed: o.Missed[len(before.Missed):], Reads: o.Reads[len(before.Reads):], Losses: o.Losses[len(before.Losses):],
		Resized: o.Resized[len(before.Resized):], Adopted: o.Adopted}
}

// MonitorChange asks to observe a process that entries are tied to, or to stop that.
type MonitorChange struct {
	Tie Tie
	// Off ends the watch.
	Off bool
}

// Learned is an entry known to be chosen.
type Learned struct {
	// Cluster is the cluster that chose it; another one may not have kept it.
	Cluster ClusterID
	Key     Key
	Entry   *Entry
	// Collected says that Entry is a tombstone that is not held here any more.
	Collected bool
	// Final says that the node's acceptor holds it for ever: see Acceptor.Final.
	Final bool
	// Found says that an operation found it: it may have been chosen long ago.
	Found bool
}

// LossNotice tells an owner, once, that this node is not certain any more that what he relies on holds.
type LossNotice struct {
	Told func(erased bool)
	// Erased says that the entry is over, or that its deadline has passed on the clocks of a quorum. Otherwise too
	// few members are connected to what it is tied to, so that others may erase it from now on.
	Erased bool
}

// Resized is the result of a resize to Size. With a disk, another one may have begun since.
type Resized struct {
	// Number is what Resize returned.
	Number uint64
	Size   int
	// Refused is why it ended before that; "" if the size was reached.
	Refused string
	// May is the size that may still come, because it was put to the vote; 0 if nothing more
	// happens.
	May int
}

// Note is something for the log, such as a meeting with another cluster. Warn marks notes
// that an operator has to see.
type Note struct {
	Warn bool
	Text string
}

// Read asks for a get of a key that is watched. The observer takes its result, and knows by Serial to
// which Read it belongs.
type Read struct {
	Key    Key
	Serial uint64
}

// Write is one change of what a replica must not forget: what it promised and accepted, and
// where it is in the chain of configurations. It finds out everything else again (peers,
// watches, a running merge).
//
// The writes of a step belong together: store all of them, or none.
type Write struct {
	Kind WriteKind
	// Record is for WriteRecord. For WritePromise only its Key and Promised count, for
	// WriteDrop only its Key.
	Record KeyRecord
	// Slot is for WriteSlot, without records.
	Slot *SlotState
	// Member is for WriteMember.
	Member *MemberState
	// Self is for WriteSelf.
	Self *NodeID
}

// WriteKind is the kind of change.
type WriteKind uint8

// The kinds.
const (
	WritePromise WriteKind = iota + 1 // the promise of a key, which makes its record
	WriteRecord                       // the record of a key
	WriteDrop                         // no record of a key any more
	WriteSlot                         // floor and collected of a slot
	WriteDisown                       // every vote is a copy from now on
	WriteWipe                         // no record, floor or collected of any slot any more
	WriteMember                       // all that a member must not forget
	WriteSelf                         // a new member ID, after a rollback
)

// MemberState is what a member must not forget.
type MemberState struct {
	// Config is the configuration that was adopted last.
	Config *Config
	// Done is the highest epoch in its cluster for which the merge was completed.
	Done Epoch
	// Next and Founding are the member's acceptors of two instances: the one that
	// decides the successor of Config, and the one that founds a cluster.
	Next, Founding ConfigAcceptor
	// Reserved is above the counters of all ballots that were promised without a write: see
	// Acceptor.Reserves.
	Reserved uint64
}
