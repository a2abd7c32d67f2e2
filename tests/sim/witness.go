package sim

import (
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// witness reads every message when it is sent. It knows only what the messages mean, not
// how the core works. It counts votes itself, and compares what nodes say with what they
// said before and with the truth about ties.
type witness struct {
	w            *world
	incarnations []*incarnation
	// identities counts the identities of all lives.
	identities int
	// configs holds the configuration of each epoch; proposed holds the successors that
	// were proposed, chosen or not.
	configs  map[epochOf]*paxos.Config
	proposed []*paxos.Config
	latest   *paxos.Config

	// entries is the one entry that each ballot proposed.
	entries map[keyBallot]*paxos.Entry
	// opened is the life that opened a ballot. Nobody else may ever use it. For
	// configurations the key is empty.
	opened map[voteOf]int
	// sized are the epochs in which another size was put to the vote.
	sized map[epochOf]bool
	// votes counts the Accepted of a ballot in an epoch.
	votes map[voteOf]*memberSet
	// chains lists what was chosen for a key in a cluster, by ballot.
	chains map[chainOf]*chain
	// acceptors is what each acceptor said about a key.
	acceptors map[seatOf]*acceptorView
	// rounds is the current round of each proposer on a key.
	rounds map[seatOf]*roundView
	// suspicions are the entries that were sent to members that have to suspect what these replace.
	suspicions map[keyBallot]*suspectedErasure
	// inspects finds the round that an Inspect belongs to.
	inspects map[inspectOf]*roundView
	// inspectedTies holds the ties that an Inspect asks about.
	inspectedTies map[inspectOf][]paxos.Tie
	// complete counts, for collect, the members that reported a tombstone at a ballot.
	complete map[voteOf]*memberSet
	// effects holds the rev under which the value of each put was chosen.
	effects map[paxos.Value]paxos.Rev
	// collected holds the tombstones that were collected.
	collected map[chainOf]map[paxos.Rev]bool
	// released are the entries that somebody gave up, with the life that was told so.
	released map[releaseBy]*release
	// erasable is when the first justified erasure of an entry was proposed.
	erasable map[keyBallot]int64
}

type (
	epochOf struct {
		cluster paxos.ClusterID
		epoch   paxos.Epoch
	}
	keyBallot struct {
		key    paxos.Key
		ballot paxos.Ballot
	}
	voteOf struct {
		epochOf
		keyBallot
	}
	releaseBy struct {
		incarnation int
		keyBallot
	}
	chainOf struct {
		cluster paxos.ClusterID
		key     paxos.Key
	}
	seatOf struct {
		who int // a member, or the life of a proposer
		key paxos.Key
	}
	inspectOf struct {
		incarnation int
		round       uint64
	}
)

// memberSet is a set of identities.
type memberSet [2]uint64

func (m *memberSet) add(i int)      { m[i>>6] |= 1 << (i & 63) }
func (m *memberSet) has(i int) bool { return m[i>>6]>>(i&63)&1 == 1 }

// acceptorView is what an acceptor has said about a key in its current seat.
type acceptorView struct {
	// reported is the ballot of the last entry that it reported in a promise.
	reported paxos.Ballot
	// promised is the highest ballot that it promised or accepted.
	promised paxos.Ballot
	// accepted is the last ballot that it voted for, and in which epoch.
	accepted paxos.Ballot
	in       epochOf
}

// roundView is a round of a proposer, with the acceptors that suspected each tie.
type roundView struct {
	ballot   paxos.Ballot
	suspects map[paxos.Tie]*memberSet
}

func newWitness(w *world) *witness {
	return &witness{w: w,
		configs: make(map[epochOf]*paxos.Config), entries: make(map[keyBallot]*paxos.Entry),
		opened: make(map[voteOf]int), sized: make(map[epochOf]bool),
		votes: make(map[voteOf]*memberSet), chains: make(map[chainOf]*chain),
		acceptors: make(map[seatOf]*acceptorView), rounds: make(map[seatOf]*roundView),
		inspects: make(map[inspectOf]*roundView), inspectedTies: make(map[inspectOf][]paxos.Tie), complete: make(map[voteOf]*memberSet),
		collected: make(map[chainOf]map[paxos.Rev]bool), effects: make(map[paxos.Value]paxos.Rev), erasable: make(map[keyBallot]int64),
		released: make(map[releaseBy]*release), suspicions: make(map[keyBallot]*suspectedErasure)}
}

// started records a life, and whether its identity is new.
func (x *witness) started(l *incarnation, member bool) {
	l.number, l.startedAt = len(x.incarnations), x.w.now
	if member {
		l.member = x.identities
		x.identities++
	}
	x.incarnations = append(x.incarnations, l)
	x.w.clockJumps = append(x.w.clockJumps, clockJump{l.host, x.w.now, l.offset})
}

// incarnationOf is the life that proposes with the identity n.
func (x *witness) incarnationOf(n paxos.NodeID) *incarnation {
	for i := len(x.incarnations) - 1; i >= 0; i-- {
		if x.incarnations[i].proposerID == n {
			return x.incarnations[i]
		}
	}
	return nil
}

// memberOf is the identity n, or nil if no life had it.
func (x *witness) memberOf(n paxos.NodeID) *identity {
	for i := len(x.incarnations) - 1; i >= 0; i-- {
		if x.incarnations[i].id == n {
			return x.incarnations[i].identity
		}
	}
	return nil
}

// adopted records the configuration that a node adopted. A new seat begins with nothing,
// so promises that the node made before do not count.
func (x *witness) adopted(l *incarnation, c *paxos.Config) {
	x.checkConfig(c)
	if x.latest == nil || c.Cluster == x.latest.Cluster && c.Epoch > x.latest.Epoch || c.Former == x.latest.Cluster {
		x.latest = c
	}
	if l.config != nil {
		a, was := l.config.Seat(l.id)
		b, is := c.Seat(l.id)
		if was && is && a.Since == b.Since && l.config.Cluster == c.Cluster {
			l.config = c
			return
		}
	}
	l.config = c
	for _, k := range x.w.keys {
		delete(x.acceptors, seatOf{l.member, k})
	}
}

// checkConfig compares a configuration with everything else that was said about its epoch.
func (x *witness) checkConfig(c *paxos.Config) {
	if c.Epoch == 0 {
		return
	}
	at := epochOf{c.Cluster, c.Epoch}
	known := x.configs[at]
	if known == nil {
		x.checkSeats(c)
		x.configs[at] = c
		x.w.stats.Epochs++
		if c.Former != 0 {
			x.w.stats.Rebootstraps++
		} else if c.Reset.Epoch == c.Epoch && c.Size == x.sizeBefore(c) {
			x.w.stats.Recoveries++
		}
		return
	}
	if known != c && !sameConfig(known, c) {
		x.w.fail("two configurations of one epoch", "%s and %s", showConfig(known), showConfig(c))
	}
}

// checkSeats: a node has one seat at most, whichever life holds it, and there are no more seats
// than the size says.
func (x *witness) checkSeats(c *paxos.Config) {
	for i, s := range c.Seats {
		if i > 0 && s.Node.Name == c.Seats[i-1].Node.Name || i >= c.Size {
			x.w.fail("a seat too many", "%s", showConfig(c))
		}
	}
}

func (x *witness) sizeBefore(c *paxos.Config) int {
	if b := x.configs[epochOf{c.Cluster, c.Epoch - 1}]; b != nil {
		return b.Size
	}
	return 0
}

func sameConfig(a, b *paxos.Config) bool {
	if a.Size != b.Size || len(a.Seats) != len(b.Seats) || a.Reset.Epoch != b.Reset.Epoch {
		return false
	}
	for i := range a.Seats {
		if a.Seats[i] != b.Seats[i] {
			return false
		}
	}
	return true
}

// possibleConfigs lists the configuration that was adopted last, and proposed ones that may
// follow it.
func (x *witness) possibleConfigs() []*paxos.Config {
	if x.latest == nil {
		return nil
	}
	cs := []*paxos.Config{x.latest}
	for _, c := range x.proposed {
		if c.Cluster == x.latest.Cluster && c.Epoch > x.latest.Epoch {
			cs = append(cs, c)
		}
	}
	return cs
}

// sent reads a message.
func (x *witness) sent(l *incarnation, e paxos.Envelope) {
	at := epochOf{e.Cluster, e.Epoch}
	switch b := e.Body.(type) {
	case paxos.Prepare:
		x.checkBallotUnique(l, voteOf{keyBallot: keyBallot{b.Key, b.Opens()}})
		x.prepare(l, at, b)
	case paxos.Promise:
		x.promise(l, e, b)
	case paxos.Inspect:
		x.inspects[inspectOf{l.number, b.Round}] = x.round(l, b.Key)
		x.inspectedTies[inspectOf{l.number, b.Round}] = b.Ties
	case paxos.Inspected:
		x.inspected(l, e, b)
	case paxos.Accept:
		x.accept(l, at, b)
	case paxos.Accepted:
		x.accepted(l, at, b)
	case paxos.Answer:
		x.answer(l, at, b)
	case paxos.Collect:
		x.collect(l, at, b)
	case paxos.Chosen:
		if !x.isChosen(chainOf{e.Cluster, b.Key}, b.Ballot) {
			x.w.fail("chosen without a quorum of votes", "%s says that %s was chosen for %s", l.id, b.Ballot, b.Key)
		}
	case paxos.Hello:
		x.checkConfig(&b.Config)
	case paxos.ConfigChosen:
		x.checkConfig(b.Config)
	case paxos.ConfigPrepare:
		x.checkBallotUnique(l, voteOf{at, keyBallot{"", b.Ballot}})
	case paxos.ConfigAccept:
		x.checkResize(l, at, b.Vote.Config)
		x.propose(b.Vote.Config)
	}
}

func (x *witness) propose(c *paxos.Config) {
	for _, p := range x.proposed {
		if p == c {
			return
		}
	}
	x.proposed = append(x.proposed, c)
}

// learned: what a node believes to be chosen was chosen.
func (x *witness) learned(l *incarnation, e paxos.Learned) {
	at := chainOf{e.Cluster, e.Key}
	if !x.revChosen(at, e.Entry.Rev) {
		x.w.fail("learned what was not chosen", "%s learned %s of %s", l.id, e.Entry, e.Key)
	}
}

// answered: the value that a client got was chosen. A node may know a value of the next
// cluster before its disk has that cluster.
func (x *witness) answered(c *call) {
	if now := c.on.n.Member.Config().Cluster; x.revChosen(chainOf{now, c.key}, c.rev) {
		c.cluster = now
	}
	if !x.revChosen(chainOf{c.cluster, c.key}, c.rev) {
		x.w.fail("an answer that was not chosen", "%s", c)
	}
}
