package sim

import (
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// witness is the safety checker. It sees every message when it is sent, and relies only on the
// meaning of the messages, not on the core's implementation. It counts votes itself, and compares
// each report of a node with its earlier reports and with the ground truth about ties.
type witness struct {
	w            *world
	incarnations []*incarnation
	// identities counts the member IDs so far.
	identities int
	// configs has the configuration of each epoch. proposed has all proposed successors, chosen or
	// not.
	configs  map[epochOf]*paxos.Config
	proposed []*paxos.Config
	latest   *paxos.Config
	// vacated has the member whose seat was vacated last, by its name.
	vacated map[string]paxos.NodeID
	// caughtUp has the members that have announced a complete pass in an epoch.
	caughtUp map[memberIn]bool

	// entries is the one entry that each ballot proposed.
	entries map[keyBallot]*paxos.Entry
	// opened is the incarnation that used each ballot. The key is empty for ballots on
	// configurations.
	opened map[voteOf]int
	// sized are the epochs in which another size was proposed.
	sized map[epochOf]bool
	// votes has the members that accepted a ballot in an epoch.
	votes map[voteOf]*memberSet
	// provisional has each Prepare that requested provisional votes, under its ballot and under the
	// rev of its entry.
	provisional map[keyBallot]*provisionalProposal
	// chains lists what was chosen for a key in a cluster, by ballot.
	chains map[chainOf]*chain
	// acceptors has what each acceptor has reported about a key.
	acceptors map[seatOf]*acceptorView
	// rounds is the current round of each proposer on a key.
	rounds map[seatOf]*roundView
	// suspicions are the fast proposals that rest on a suspicion, which a voter has to share.
	suspicions map[keyBallot]*suspectedErasure
	// inspects finds the round that an Inspect belongs to.
	inspects map[inspectOf]*roundView
	// inspectedTies has the ties of each Inspect.
	inspectedTies map[inspectOf][]paxos.Tie
	// surveyedKeys has the keys of each Survey.
	surveyedKeys map[inspectOf][]paxos.Key
	// heartbeatTies has the ties that each Heartbeat names.
	heartbeatTies map[heartbeatOf][]paxos.Tie
	// complete has the members that reported a tombstone at a ballot, for the check of Collect.
	complete map[voteOf]*memberSet
	// effects holds the rev under which the value of each put was chosen.
	effects map[paxos.Value]paxos.Rev
	// collected holds the tombstones that were collected.
	collected map[chainOf]map[paxos.Rev]bool
	// released has the releases, by entry and by the incarnation that ran them.
	released map[releaseBy]*release
	// erasable is when the first justified erasure of an entry was proposed.
	erasable map[keyBallot]int64
	// swaps are the entries that swaps proposed. tenures has the first rev of the tenure of those
	// that continue one, and revoked the tenures whose end a swap or a delete has proposed.
	swaps   []keyBallot
	tenures map[keyBallot]paxos.Rev
	revoked map[keyBallot]bool
}

type (
	epochOf struct {
		cluster paxos.ClusterID
		epoch   paxos.Epoch
	}
	memberIn struct {
		epochOf
		member paxos.NodeID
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
		who int // the index of a member ID, or of a proposer's incarnation
		key paxos.Key
	}
	heartbeatOf struct {
		incarnation int
		id          paxos.ConfirmID
	}
	inspectOf struct {
		incarnation int
		round       uint64
	}
)

// memberSet is a bit set of the indexes of member IDs.
type memberSet [2]uint64

func (m *memberSet) add(i int)      { m[i>>6] |= 1 << (i & 63) }
func (m *memberSet) has(i int) bool { return m[i>>6]>>(i&63)&1 == 1 }

// acceptorView is what an acceptor has reported about a key since it took its seat.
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
	// withoutValue has the acceptors that have promised without a live entry or with a lost one,
	// and values the promises with a whole entry.
	withoutValue memberSet
	values       []promisedValue
}

func newWitness(w *world) *witness {
	return &witness{w: w, vacated: make(map[string]paxos.NodeID), caughtUp: make(map[memberIn]bool),
		configs: make(map[epochOf]*paxos.Config), entries: make(map[keyBallot]*paxos.Entry),
		opened: make(map[voteOf]int), sized: make(map[epochOf]bool),
		votes: make(map[voteOf]*memberSet), provisional: make(map[keyBallot]*provisionalProposal), chains: make(map[chainOf]*chain),
		acceptors: make(map[seatOf]*acceptorView), rounds: make(map[seatOf]*roundView),
		inspects: make(map[inspectOf]*roundView), inspectedTies: make(map[inspectOf][]paxos.Tie),
		surveyedKeys: make(map[inspectOf][]paxos.Key), complete: make(map[voteOf]*memberSet),
		heartbeatTies: make(map[heartbeatOf][]paxos.Tie),
		collected:     make(map[chainOf]map[paxos.Rev]bool), effects: make(map[paxos.Value]paxos.Rev), erasable: make(map[keyBallot]int64),
		tenures: make(map[keyBallot]paxos.Rev), revoked: make(map[keyBallot]bool),
		released: make(map[releaseBy]*release), suspicions: make(map[keyBallot]*suspectedErasure)}
}

// started records a new incarnation. member is set if its member ID is new too.
func (x *witness) started(l *incarnation, member bool) {
	l.number, l.startedAt = len(x.incarnations), x.w.now
	if member {
		l.member = x.identities
		x.identities++
	}
	x.incarnations = append(x.incarnations, l)
	x.w.clockJumps = append(x.w.clockJumps, clockJump{l.host, x.w.now, l.offset})
}

// incarnationOf returns the incarnation that proposes as n, or nil.
func (x *witness) incarnationOf(n paxos.NodeID) *incarnation {
	for i := len(x.incarnations) - 1; i >= 0; i-- {
		if x.incarnations[i].proposerID == n {
			return x.incarnations[i]
		}
	}
	return nil
}

// memberOf returns the identity with the member ID n, or nil.
func (x *witness) memberOf(n paxos.NodeID) *identity {
	for i := len(x.incarnations) - 1; i >= 0; i-- {
		if x.incarnations[i].id == n {
			return x.incarnations[i].identity
		}
	}
	return nil
}

// adopted records the configuration that a node adopted. A node starts a new seat without state, so
// its earlier promises do not count.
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
	if l.n.Member.State().Incremental {
		x.w.stats.Repairs.Inherited++
	}
	for _, k := range x.w.storedKeys() {
		delete(x.acceptors, seatOf{l.member, k})
	}
}

// checkConfig checks that all reports of an epoch have the same configuration.
func (x *witness) checkConfig(c *paxos.Config) {
	if c.Epoch == 0 {
		return
	}
	at := epochOf{c.Cluster, c.Epoch}
	known := x.configs[at]
	if known == nil {
		x.checkSeats(c)
		x.checkStorage(c)
		x.configs[at] = c
		x.w.stats.Epochs++
		x.recordVacancies(c)
		if c.Size != x.sizeBefore(c) {
			x.w.stats.Txns.Resized += len(x.w.currentIntents(c.Cluster, x.w.keys))
		}
		if c.GrewFromOne() {
			x.w.stats.Growths++
		}
		if x.w.forbidsBootstrap && c.Cluster != x.latest.Cluster {
			x.w.fail("a single fault bootstraps the cluster again", "%s follows %s", showConfig(c), showConfig(x.latest))
		}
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

// checkSeats checks that each node name has at most one seat, and that there are no more members
// than the size.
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

// possibleConfigs returns the latest adopted configuration, and the proposed ones that may succeed
// it.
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

// sent checks and records a message.
func (x *witness) sent(l *incarnation, e paxos.Envelope) {
	at := epochOf{e.Cluster, e.Epoch}
	switch b := e.Body.(type) {
	case paxos.Prepare:
		x.checkBallotUnique(l, voteOf{keyBallot: keyBallot{b.Key, b.Ballot}})
		x.prepare(l, at, b)
	case paxos.Promise:
		x.promise(l, e, b)
	case paxos.Inspect:
		x.inspects[inspectOf{l.number, b.Round}] = x.round(l, b.Key)
		x.inspectedTies[inspectOf{l.number, b.Round}] = b.Ties
	case paxos.Heartbeat:
		x.heartbeatTies[heartbeatOf{l.number, b.ID}] = b.Ties
	case paxos.Inspected:
		x.inspected(l, e, b)
	case paxos.Accept:
		x.accept(l, at, b)
	case paxos.Accepted:
		x.accepted(l, at, b)
	case paxos.Answer:
		x.answer(l, at, b)
	case paxos.Survey:
		x.surveyedKeys[inspectOf{l.number, b.Round}] = b.Keys
	case paxos.Surveyed:
		x.surveyed(l, e, b)
	case paxos.Collect:
		x.collect(l, at, b)
	case paxos.Chosen:
		x.checkAnnouncement(l, at, b)
	case paxos.Commit:
		x.checkAnnouncement(l, at, b.Chosen())
	case paxos.MergeState:
		x.w.countMergedIntents(b)
	case paxos.Fetched:
		if !l.config.Has(l.id) {
			x.w.stats.Repairs.FromFormer += len(b.Held)
		}
	case paxos.Hello:
		l.merged = epochOf{b.Config.Cluster, b.Done}
		x.checkConfig(&b.Config)
	case paxos.Holdings:
		x.caughtUp[memberIn{epochOf{e.Cluster, b.CaughtUp}, l.id}] = true
	case paxos.ConfigChosen:
		x.checkConfig(b.Config)
	case paxos.ConfigPrepare:
		x.checkBallotUnique(l, voteOf{at, keyBallot{"", b.Ballot}})
	case paxos.ConfigAccept:
		x.checkResize(l, at, b.Vote.Config)
		x.propose(b.Vote.Config)
	}
}

func (x *witness) checkAnnouncement(l *incarnation, at epochOf, b paxos.Chosen) {
	if !x.isChosen(chainOf{at.cluster, b.Key}, b.Ballot) {
		x.w.fail("chosen without a quorum of votes", "%s says that %s was chosen for %s", l.id, b.Ballot, b.Key)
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

// learned checks that an entry that a node has learned was chosen.
func (x *witness) learned(l *incarnation, e paxos.Learned) {
	at := chainOf{e.Cluster, e.Key}
	if !x.revChosen(at, e.Entry.Rev) {
		x.w.fail("learned what was not chosen", "%s learned %s of %s", l.id, e.Entry, e.Key)
	}
}

// answered checks that the value that a call returned was chosen. A node may learn a value of its
// next cluster before that configuration is durable.
func (x *witness) answered(c *call) {
	if now := c.on.n.Member.Config().Cluster; x.revChosen(chainOf{now, c.key}, c.rev) {
		c.cluster = now
	}
	if !x.revChosen(chainOf{c.cluster, c.key}, c.rev) {
		x.w.fail("an answer that was not chosen", "%s", c)
	}
}
