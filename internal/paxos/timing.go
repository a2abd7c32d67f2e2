package paxos

// Timing holds the delays and timeouts of a node, in milliseconds, and the limits of a merge.
type Timing struct {
	// BootstrapDelay is how long a quorum of uninitialized nodes waits for more nodes before it
	// bootstraps a cluster. Settle applies instead if there is a node for every seat.
	BootstrapDelay, Settle int64
	// Replace is how long a member must be disconnected before a spare replaces it.
	Replace int64
	// Recover is the delay before a recovery. It starts when all seats are accounted for and no
	// quorum of members has its state.
	Recover int64
	// Round is the timeout of a configuration round and of a merge request. It also staggers the
	// members that could start a configuration round.
	Round int64
	// StartupGrace is how long after startup a node does not suspect nodes that it has not yet
	// connected to; 0 means the default.
	StartupGrace int64
	// Reserve is how far ahead of the clock a persistent node reserves ballots; 0 means the
	// default.
	Reserve int64
	// Stall is how long a node waits for its disk before it serves requests through the other
	// members; 0 means the default.
	Stall int64
	// HelloInterval is how often a node requests a Hello from a peer whose known state must be
	// outdated.
	HelloInterval int64
	// Suspicion is how long after its start a round counts suspicions; 0 means MaxSuspicion. See
	// SuspicionFor.
	Suspicion int64
	// Retain is how long the tombstone of a name is kept for its holder; 0 means NameRetention.
	Retain int64
	// ChunkBytes is the approximate size of a merge reply; a longer record is sent alone. Streams
	// is the number of chunks that may be in flight from one source. A pass derives the sizes of
	// its replies from both. 0 means the default.
	ChunkBytes, Streams int
	// ShortReplies keeps a pass from requesting more than Streams chunks in one reply.
	ShortReplies bool
	// OpenRecords is the number of most recently changed mutable records that an acceptor does not
	// pack yet; 0 means the default, and a negative number none.
	OpenRecords int
	// InlineBytes is the length of the longest value that is never omitted from its entry, and
	// CacheBytes the memory of a persistent acceptor for the others. 0 means the default.
	InlineBytes, CacheBytes int
	// FoundBytes bounds the large values that the running operations have found; 0 means no limit.
	FoundBytes int
	// BatchWrites is the number of writes from which further steps go into the next batch; 0 means
	// the default.
	BatchWrites int
	// Delays configures the proposer; zero means the default.
	Delays Delays
}

// DefaultTiming suits a local network.
var DefaultTiming = Timing{BootstrapDelay: 2000, Settle: 200, Replace: 10000, Recover: 2000, Round: 1000, StartupGrace: 10000, Reserve: 10000, HelloInterval: 1000,
	Stall: 250, Suspicion: MaxSuspicion, ChunkBytes: 64 << 10, Streams: 4, OpenRecords: 4096,
	BatchWrites: 2048, InlineBytes: MaxInlineBytes, CacheBytes: 24 << 20, Delays: defaultDelays}

// Delays holds the base delays of the proposer's timers, in milliseconds. The proposer adds the
// measured round-trip time.
type Delays struct {
	// Resend is the delay before a request is resent to members that have not replied; it doubles
	// up to MaxResend. RelayAfter is how long one member may be unresponsive, while others reply,
	// before requests to it go through a relay.
	RelayAfter, Resend, MaxResend int64
	// Rest is how long a get waits for the members that it queried first before it queries the
	// others, and how long a round waits for a fast quorum once it has a quorum.
	Rest int64
	// Backoff is the mean of the random delay after a lost round; it doubles up to MaxBackoff.
	Backoff, MaxBackoff int64
	// Permit is how long an operation may keep a permit before the next one gets it.
	Permit int64
	// Erase is how long the other members leave the erasure of an entry to the key's coordinator.
	Erase int64
	// Collect is the delay before a tombstone is collected. It leaves time to put the key again, as
	// in a failover, because a put that races with the collection may be indeterminate.
	// CollectAgain is the delay before another attempt.
	Collect, CollectAgain int64
}

var defaultDelays = Delays{RelayAfter: 30, Resend: 60, MaxResend: 1000, Rest: 5, Backoff: 2, MaxBackoff: 500,
	Permit: 500, Erase: 150, Collect: 1000, CollectAgain: 3000}

// Micro is the number of microseconds in a millisecond. Round-trip estimates are in microseconds,
// because the mean of many samples is finer than the clock.
const Micro = 1000

// MaxSuspicion is the longest time for which any node counts suspicions in one round, in
// milliseconds.
const MaxSuspicion = 1500

// SuspicionFor returns how long a round may count suspicions, given the silence timeout. Both are
// in milliseconds. A member that accepts a put cannot suspect the proposer's node for at least 2/3
// of the timeout. The window must be shorter than that; otherwise a round could combine that
// member's suspicion with one raised before the put, which the holder cannot detect.
func SuspicionFor(silence int64) int64 { return min(MaxSuspicion, silence*2/5) }
