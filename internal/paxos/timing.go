package paxos

// Timing holds the pauses of a Member, in milliseconds, and the limits of a merge.
type Timing struct {
	// BootstrapDelay is how long fresh nodes that are a quorum wait for the others before they
	// found a cluster. Settle is the same if there are enough for every seat.
	BootstrapDelay, Settle int64
	// Replace is how long a member has to be disconnected before a waiting node takes its
	// seat.
	Replace int64
	// Recover is how long all seats must be accounted for, without a quorum among them,
	// before a recovery.
	Recover int64
	// Round is how long a round on a configuration may take, how much longer each further
	// member waits before it starts one, and how long an answer to a merge request may
	// take.
	Round int64
	// StartupGrace is how long after its start a node treats nodes that it has not met as
	// connected; 0 means the default.
	StartupGrace int64
	// Reserve is for how long a node with a disk reserves ballots; 0 means the default.
	Reserve int64
	// Stall is how long a node waits for its disk before it serves requests through the other
	// members; 0 means the default.
	Stall int64
	// HelloInterval is how often a node asks a connected one for its state, while what it knows
	// of it cannot be up to date.
	HelloInterval int64
	// Suspicion is for how long after its beginning suspicions count in a round; 0 means
	// SuspicionMost. See SuspicionFor.
	Suspicion int64
	// ChunkBytes is about how many bytes of state go into one answer; a longer record goes
	// alone. Lanes is how many parts are requested from one source at the same time. 0
	// means the defaults.
	ChunkBytes, Streams int
	// Delays are those of requests; zero means the default.
	Delays Delays
}

// DefaultTiming is for a local network.
var DefaultTiming = Timing{BootstrapDelay: 2000, Settle: 200, Replace: 10000, Recover: 2000, Round: 1000, StartupGrace: 10000, Reserve: 10000, HelloInterval: 1000,
	Stall: 250, Suspicion: MaxSuspicion, ChunkBytes: 64 << 10, Streams: 4, Delays: defaultDelays}

// Delays are those of a Proposer's timers, in milliseconds, where messages take no time.
// What the node has measured is added: see trips.
type Delays struct {
	// Resend: a question is sent again to members that are silent, after pauses that
	// double up to ResendMost. Silence is how long a connection may be silent before that, while
	// others are not, until the question goes another way.
	RelayAfter, Resend, MaxResend int64
	// Rest: a get asks the rest of the members if those that it asked first are so late.
	Rest int64
	// Backoff: the pause after a lost round is random, about this long, and doubles up to
	// BackoffMost.
	Backoff, MaxBackoff int64
	// Turn is how long an operation may keep a turn before the next one gets it.
	Turn int64
	// Erase is long enough for the primary to erase an entry.
	Erase int64
	// Collect leaves time to put a key again that was just erased, as a node does that
	// takes over from another: a put at the moment of the collecting may have an unknown
	// outcome. CollectAgain is for tombstones that are still held later.
	Collect, CollectAgain int64
}

var defaultDelays = Delays{RelayAfter: 30, Resend: 60, MaxResend: 1000, Rest: 5, Backoff: 2, MaxBackoff: 500,
	Turn: 500, Erase: 150, Collect: 1000, CollectAgain: 3000}

// Micro turns milliseconds into the microseconds in which estimates are kept: the clock
// is coarse, but the mean of many measurements is not.
const Micro = 1000

// MaxSuspicion is for how many milliseconds after its beginning suspicions count in a round, on any node.
const MaxSuspicion = 1500

// SuspicionFor is Timing.Suspicion where connections are given up after a silence. A member that has voted for a put
// suspects its node two thirds of the silence later at the earliest. No round that counts this may be so old that it
// also counts a suspicion from before the owner came, because he cannot know of that one.
func SuspicionFor(silence int64) int64 { return min(MaxSuspicion, silence*2/5) }
