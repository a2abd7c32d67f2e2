package sim

import (
	"math/rand/v2"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Profile is a family of schedules.
type Profile string

// The profiles.
const (
	// Main has every fault, in clusters of one to five nodes, within the protocol's fault
	// tolerance.
	Main Profile = "main"
	// Rounds contends for one key in a cluster with fixed membership.
	Rounds Profile = "rounds"
	// Seats continuously replaces members and resizes the cluster.
	Seats Profile = "seats"
	// Merges is Seats with many keys in one hash slot, so that rounds, erasures and collections run
	// between the chunks of every merge.
	Merges Profile = "merges"
	// Churn continuously puts, erases and collects one key, with clients that never time out and a
	// network that loses and delays many messages.
	Churn Profile = "churn"
	// Fast puts absent keys, as most real puts do, with one or two clients at a time. One schedule
	// in four has every fault and may lose entries, like Recovery. One in eight is a Pairs
	// schedule.
	Fast Profile = "fast"
	// Disk continuously crashes persistent nodes, singly and all at once, with few keys.
	Disk Profile = "disk"
	// Recovery restarts more members without their state than the cluster tolerates. Entries may
	// then be lost, so after a re-bootstrap it checks only agreement within each cluster, the order
	// of revs, and progress. A persistent cluster must wait instead, which ends the schedule.
	Recovery Profile = "recovery"
	// Pairs has one key and two frequent kinds of faults, for bugs that need a rare interleaving of
	// those two.
	Pairs Profile = "pairs"
	// Watches has many short-lived and long-lived watchers.
	Watches Profile = "watches"
	// Owners has holders, and connections that stop responding before they time out. No member is
	// replaced.
	Owners Profile = "owners"
	// Holders is Owners with spares that replace disconnected members, and with holders that
	// another node serves, as it does for an Erlang node.
	Holders Profile = "holders"
	// Rollbacks has members that exchange marks, and that restart from earlier copies of their
	// disks.
	Rollbacks Profile = "rollbacks"
	// Tokens has a client that raises all fencing tokens, as a restore does.
	Tokens Profile = "tokens"
	// Names has clients that register a name and reclaim it, under the faults of one of the first
	// profiles.
	Names Profile = "names"
	// Swaps has clients that swap and delete entries, under the faults of one of the first
	// profiles.
	Swaps Profile = "swaps"
	// Renewals is Holders with swaps, most of which move a holder's deadline.
	Renewals Profile = "renewals"
	// Locks has clients that take turns with a lock, under the faults of another profile or without
	// faults.
	Locks Profile = "locks"
	// Deploys replaces all nodes by ones with new names, or stops nodes cleanly under the faults of
	// another profile.
	Deploys Profile = "deploys"
	// Successions stops members cleanly, and starts a node with a new name after each stop.
	Successions Profile = "successions"
	// Growth starts with a cluster of one, which grows under the faults of another profile.
	Growth Profile = "growth"
	// Wide has four, five or seven members that cast provisional votes, with the clients and faults
	// of another profile.
	Wide Profile = "wide"
	// Downgrades has persistent members that restart with or without provisional votes, and that
	// save each other's capabilities.
	Downgrades Profile = "downgrades"
	// Transactions runs package txn beside plain requests, watches and listings of the same keys,
	// under the faults of one of the first profiles.
	Transactions Profile = "transactions"
	// Conditional has conditional puts of one key, under the faults of one of the first profiles.
	Conditional Profile = "conditional"
	// Surveys has clients and watches that read with surveys, beside the clients and faults of
	// another profile.
	Surveys Profile = "surveys"
	// Repairs has anti-entropy, standbys and online resizes, with the clients and faults of any
	// other profile. In half of the schedules, merges outlast the timeouts of the membership.
	Repairs Profile = "repairs"
	// OneDisk has persistent nodes, of which one is down at a time, and one loses its disk.
	OneDisk Profile = "onedisk"
	// Evictions has persistent nodes that store every value as a stub, with the clients and faults
	// of any other profile. Half of the schedules have no value cache.
	Evictions Profile = "evictions"
	// Damage has disks that damage values and lose records, with the clients and faults of another
	// profile. Most schedules leave each value an intact copy.
	Damage Profile = "damage"
	// Fills has nodes that run out of room and regain it, with the clients and faults of one of the
	// first profiles.
	Fills Profile = "fills"
	// Vacancies has so little room that the seats of absent members are vacated constantly, with
	// the clients and faults of another profile.
	Vacancies Profile = "vacancies"
	// Mixed draws one of the other profiles, most often Main. One schedule in five has watchers.
	Mixed Profile = "mixed"
)

// onlyProcessTies reports whether keys are tied only to processes, of which the newest exit first.
func (p Profile) onlyProcessTies() bool { return p == Churn || p == Fast }

// Profiles lists all profiles.
var Profiles = []Profile{Main, Rounds, Churn, Fast, Seats, Merges, Disk, Recovery, Pairs, Watches, Owners, Holders, Rollbacks, Tokens,
	Names, Swaps, Renewals, Locks, Deploys, Successions, Growth, Wide, Downgrades, Transactions, Conditional, Surveys, Repairs, OneDisk, Evictions,
	Damage, Fills, Vacancies, Mixed}

// maxKeys is the highest number of keys in a schedule's workload.
const maxKeys = 6

// Options determine a schedule, together with the seed.
type Options struct {
	Seed    uint64
	Profile Profile
	// Size is the initial cluster size. Spares is the number of further nodes that may join later.
	Size, Spares int
	// Keys is the number of keys, Clients is per key, and Calls is per client.
	Keys, Clients, Calls int
	// Duration is how long faults are injected, in simulated milliseconds.
	Duration int64
	// Loss and Duplicate are probabilities per message.
	Loss, Duplicate float64
	// Delay is the longest ordinary delay of a message, in milliseconds. One message in
	// twenty takes up to Late.
	Delay, Late int64
	// Delays are the proposer's timeouts. Zero selects values that suit Delay.
	Delays paxos.Delays
	// Watchers is the number of watching clients.
	Watchers int
	// Listers is the number of clients that list keys by prefix. With any, nodes have
	// paxos.CapPrefix, except for every other one if NoLongPolls is set.
	Listers int
	// Surveys is the number of surveys by clients. With any, watches use surveys too, and nodes
	// have paxos.CapSurvey, except for one if NoLongPolls is set.
	Surveys int
	// HasHolders makes clients rely on the tied entries that they put.
	HasHolders bool
	// Silence is the silence timeout in milliseconds. If it is 0, a blocked connection closes at
	// once.
	Silence int64
	// Replace is after how many milliseconds a spare replaces a disconnected member if Silence is
	// set; 0 means never.
	Replace int64
	// Probes lets members probe nodes, and has clients rely on entries that are tied to other nodes
	// than the one they call.
	Probes bool
	// Marks has members detect rolled-back disks. Released is the share of nodes that lack this
	// capability, and the lock queue.
	Marks    bool
	Released float64
	// NameHolders is the number of clients that register one name, and then reclaim it.
	NameHolders int
	// ConditionalPuts is the number of puts with a condition.
	ConditionalPuts int
	// Raises is how often a client raises all fencing tokens.
	Raises int
	// Lockers is the number of clients that acquire a lock, Calls times each. Fair marks a schedule
	// without faults, in which they must be served in order.
	Lockers int
	Fair    bool
	// Transactors is the number of clients that run transactions, and PlainClients of those that
	// use the same keys one at a time. While there are faults, the timers of package txn run
	// TimerRate times too fast, so that waits and sweeps abort running transactions too.
	Transactors, PlainClients, TimerRate int
	// Leaves has nodes stop cleanly. If Surge is set, they do so in a rolling deploy that starts
	// Surge nodes at once, and in which a node stops up to Drain milliseconds after its successor
	// is ready. In an Upgrade, the old nodes cannot hand over.
	Leaves, Upgrade bool
	Surge           int
	Drain           int64
	// Successions runs the stops and starts of that profile, and gives nodes paxos.CapSpace.
	Successions bool
	// Provisional lets members cast provisional votes. If Uncommitted is set, most Commits are lost
	// while there are faults, and no sweep settles those votes meanwhile.
	Provisional, Uncommitted bool
	// Downgrades is the chance that a node starts with a version that has no capabilities.
	Downgrades float64
	// Repairs gives nodes paxos.CapRepair, and Standbys is the share of them with that role.
	Repairs  bool
	Standbys float64
	// SlowCopies is the longest additional delay of each part of a merge or a repair, in
	// milliseconds.
	SlowCopies int64
	// Outages is how often a node is down in the profile OneDisk.
	Outages int
	// Fills gives nodes paxos.CapSpace, and limits that change.
	Fills bool
	// Room, unless 0, gives nodes paxos.CapSpace. It is their free memory while there are faults,
	// in bytes.
	Room int64
	// Turnover, unless 0, is the time between two keys that are put and deleted, in milliseconds.
	// Nodes then also have long outages.
	Turnover int64
	// LongAbsence keeps a minority down after the faults: see runLongAbsence.
	LongAbsence bool
	// Refills replaces the last of the Outages by loseDiskWhileRefilling.
	Refills bool
	// HasNodeWithoutVacate makes one node lack paxos.CapVacate, as release 0.6 does.
	HasNodeWithoutVacate bool
	// Grows lets a cluster of one grow.
	Grows bool
	// NoLongPolls makes members reply to inventory requests at once, like versions without long
	// polls.
	NoLongPolls bool
	// Puts is the share of puts among the calls, Tied the share of puts with ties.
	Puts, Tied float64
	// Swaps is the share of swaps and deletes among the calls; Puts then applies to the rest.
	Swaps float64
	// Faults has the weight of each kind of fault. FaultInterval is the mean time between two
	// faults, in milliseconds.
	Faults        faultCounts
	FaultInterval int64
	// Bursts is the share of faults that closely follow another one.
	Bursts float64
	// Disks is the share of persistent nodes. Sync is the longest time until a write is durable, in
	// milliseconds.
	Disks float64
	Sync  int64
	// Stall is Timing.Stall. If it is set, one write in a hundred also hangs for up to maxHang.
	Stall int64
	// CacheBytes is Timing.CacheBytes. If it is set, no value stays in its record.
	CacheBytes int
	// Damage needs CacheBytes.
	Damage DamageOptions
	// Clock is the initial wall clock, in milliseconds since 1970. Before 1970, ballots and request
	// numbers count from one, so that different incarnations use the same numbers.
	Clock int64
	// Backwards sets the clock back between the starts of an in-memory node, so that its later
	// member IDs are lower.
	Backwards bool
	// BoundedLoss limits the members that have lost their state to N - Q at a time.
	BoundedLoss bool
}

// Draw derives the options of a schedule from its seed.
func Draw(p Profile, seed uint64) Options {
	r := rand.New(rand.NewPCG(seed, 0x6f7074)) // "opt"
	if p == Names {
		o := Draw([...]Profile{Main, Main, Rounds, Seats, Disk, Recovery}[seed%6], seed)
		o.NameHolders, o.Keys, o.Clients = 2+r.IntN(3), 1, 1
		return o
	}
	if p == Conditional {
		o := Draw([...]Profile{Main, Rounds, Seats, Disk, Merges}[seed%5], seed)
		o.ConditionalPuts, o.Keys, o.Clients = 40, 1, 1
		return o
	}
	if p == Wide {
		return drawWide(seed, rand.New(rand.NewPCG(seed, 0x776964))) // "wid"
	}
	if p == Transactions {
		return drawTransactions(seed, rand.New(rand.NewPCG(seed, 0x74786e))) // "txn"
	}
	if p == Surveys {
		return drawSurveys(seed, rand.New(rand.NewPCG(seed, 0x737276))) // "srv"
	}
	if p == Repairs {
		return drawRepairs(seed, rand.New(rand.NewPCG(seed, 0x726570))) // "rep"
	}
	if p == OneDisk {
		return drawOneDisk(seed, rand.New(rand.NewPCG(seed, 0x6f6e65))) // "one"
	}
	if p == Successions {
		return drawSuccessions(seed, rand.New(rand.NewPCG(seed, 0x737563))) // "suc"
	}
	if p == Evictions {
		return drawEvictions(seed, rand.New(rand.NewPCG(seed, 0x657663))) // "evc"
	}
	if p == Damage {
		return drawDamage(seed, rand.New(rand.NewPCG(seed, 0x646d67))) // "dmg"
	}
	if p == Fills {
		return drawFills(seed, rand.New(rand.NewPCG(seed, 0x66696c))) // "fil"
	}
	if p == Vacancies {
		return drawVacancies(seed, rand.New(rand.NewPCG(seed, 0x766163))) // "vac"
	}
	if p == Downgrades {
		return drawDowngrades(seed, r)
	}
	if p == Growth {
		return drawGrowth(seed, r)
	}
	watched, watchers, raises := p == Watches, 0, p == Tokens
	rollbacks, marks := p == Rollbacks, p == Mixed && seed%4 != 0
	swaps, renewals, locks := p == Swaps, p == Renewals, p == Locks
	deploys := p == Deploys
	if p == Mixed && seed%5 == 0 {
		watchers = 1 + int(seed/5%8) // not random, so that the other random draws are unaffected
	}
	switch {
	case watched:
		p = [...]Profile{Main, Main, Seats, Disk, Recovery}[r.IntN(5)]
	case rollbacks:
		p = [...]Profile{Main, Main, Seats, Disk}[r.IntN(4)]
	case raises:
		p = [...]Profile{Main, Seats, Merges, Disk, Disk}[r.IntN(5)]
	case swaps:
		p = [...]Profile{Main, Main, Rounds, Churn, Seats, Seats, Merges, Disk}[r.IntN(8)]
	case locks:
		p = [...]Profile{Main, Main, Rounds, Seats, Disk, Holders}[r.IntN(6)]
	case deploys:
		p = [...]Profile{Main, Seats, Merges, Disk}[r.IntN(4)]
	case renewals:
		p = Holders
	case p == Mixed:
		p = [...]Profile{Main, Main, Main, Rounds, Seats, Seats, Merges, Disk, Disk, Recovery}[r.IntN(10)]
	case p == Fast && r.IntN(8) == 0:
		p = Pairs
	}
	o := Options{Seed: seed, Profile: p, BoundedLoss: true,
		Size: 1 + r.IntN(5), Spares: r.IntN(3),
		Keys: 1 + r.IntN(2)*r.IntN(3), Clients: 2 + r.IntN(4), Calls: 2 + r.IntN(4),
		Duration: 400 + r.Int64N(900), FaultInterval: 10 + r.Int64N(60),
		Delay: 2 + r.Int64N(15), Late: 50 + r.Int64N(200), Clock: 1_000_000,
		Puts: 0.4, Tied: r.Float64(), Watchers: watchers, Marks: marks, Provisional: marks, Repairs: marks}
	if r.IntN(3) > 0 {
		o.Loss = 0.15 * r.Float64() * r.Float64()
	}
	if r.IntN(2) > 0 {
		o.Duplicate = 0.2 * r.Float64()
	}
	o.drawFaults(r)
	if o.Profile != Churn {
		o.drawHosts()
	}
	if o.Profile != Churn && o.Profile != Fast && r.IntN(3) == 0 {
		o.Faults[faultPartial] = 1 + r.IntN(8)
	}
	if o.Profile == Pairs {
		o.drawPair(r)
	}
	if watched {
		o.drawWatches(r)
	}
	if rollbacks {
		o.drawRollbacks(r)
	}
	if raises {
		o.drawTokens(r)
	}
	if o.Profile == Owners {
		o.drawOwners(r)
	}
	if o.Profile == Holders {
		o.drawHolders(r)
	}
	if swaps {
		o.drawSwaps(r)
	}
	if locks {
		o.drawLocks(r)
	}
	if deploys {
		o.drawDeploys(r)
	}
	if renewals {
		o.Swaps = 0.6
	}
	return o
}

// drawWatches adds watchers, and a workload with many changes.
func (o *Options) drawWatches(r *rand.Rand) {
	o.Watchers, o.NoLongPolls, o.Duration = 4+r.IntN(12), r.IntN(4) == 0, 1000+r.Int64N(2000)
	o.Listers = o.Watchers / 2
	o.Keys, o.Clients, o.Calls = 1+r.IntN(maxKeys), 1+r.IntN(2), 6+r.IntN(6)
	o.Puts, o.Tied = 0.9, 0.8+0.2*r.Float64()
	o.Faults[faultProcessExit], o.HasHolders = 8, r.IntN(2) == 0
}

// drawOwners adds holders and partitions that outlast the silence timeout. No other fault closes a
// connection.
func (o *Options) drawOwners(r *rand.Rand) {
	o.HasHolders, o.Silence = true, 300+r.Int64N(300)
	o.Size, o.Spares, o.Keys, o.Clients, o.Calls = 3+2*r.IntN(2), r.IntN(2), 1, 3, 16
	o.Puts, o.Tied, o.Duration, o.FaultInterval = 0.9, 1, 4000, 50+r.Int64N(200)
	o.Delay, o.Late, o.Loss, o.Disks, o.Backwards = 2+r.Int64N(6), 30, 0, 0, false
	o.Faults = [faultKinds]int{faultCut: 4, faultIsolate: 4, faultPartial: r.IntN(3), faultProcessExit: 1, faultProposer: r.IntN(2),
		faultClock: r.IntN(2), faultSlow: r.IntN(3), faultJoin: 1, faultResize: r.IntN(2)}
}

// drawPair draws two kinds of faults, and the workload that is most sensitive to them.
func (o *Options) drawPair(r *rand.Rand) {
	o.Size, o.Spares, o.Keys, o.Clients, o.Calls = 3, 0, 1, 2, 8
	o.Delay, o.Duration, o.FaultInterval = 2+r.Int64N(6), 1000, 5+r.Int64N(30)
	o.Disks, o.Faults = 0, [faultKinds]int{}
	switch r.IntN(3) {
	case 0: // late replies to a node that has restarted
		o.Puts, o.Tied, o.Disks, o.Clock = 0.5, 0, 1, -1_000_000
		o.Faults[faultCrash], o.Faults[faultSlow] = 1, 1
	case 1: // transient suspicions
		o.Puts, o.Tied = 0.8, 1
		o.Faults[faultCut], o.Faults[faultSlow] = 1, 1
	case 2: // members are lost during a resize, before they have merged
		o.Spares, o.BoundedLoss, o.Tied, o.Calls = r.IntN(2), false, 0, 12
		o.Delay, o.Duration, o.FaultInterval, o.Bursts = 8+r.Int64N(9), 2000, 200, 0.8
		o.Faults[faultCrash], o.Faults[faultResize] = 1, 1
	}
}

// drawHosts gives disks to two schedules in five, and clocks before 1970 to half of all schedules.
func (o *Options) drawHosts() {
	r := rand.New(rand.NewPCG(o.Seed, 0x64736b)) // "dsk"
	o.Sync = 1 + r.Int64N(20)
	o.Disks = [...]float64{0, 0, 0, 0.5, 1}[r.IntN(5)]
	if o.Profile == Disk && o.Disks == 0 {
		o.Disks = 1
	}
	if o.Disks > 0 {
		o.Faults[faultPower] = 1 + r.IntN(4)
	}
	if r.IntN(2) == 0 {
		o.Clock = -o.Clock
	}
	o.Backwards = r.IntN(4) == 0
	if r.IntN(3) == 0 {
		o.Stall = 1 + r.Int64N(o.Sync)
	}
}

// drawFaults draws the weights of the faults. Each kind is omitted from some schedules, so that the
// others occur more often.
func (o *Options) drawFaults(r *rand.Rand) {
	for k := range faultPower {
		if r.IntN(4) > 0 {
			o.Faults[k] = 1 + r.IntN(8)
		}
	}
	switch o.Profile {
	case Rounds:
		o.Size, o.Spares, o.Keys = 3, 0, 1
		for _, k := range []fault{faultCrash, faultJoin, faultResize} {
			o.Faults[k] = 0
		}
	case Churn:
		o.Size, o.Spares, o.Keys, o.Clients, o.Calls = 3, 2, 1, 2, 16
		o.Puts, o.Tied, o.Faults = 0.9, 1, [faultKinds]int{faultProcessExit: 8, faultJoin: 1, faultSlow: 6}
		o.Delay = 2 + r.Int64N(4)
		o.Duration, o.FaultInterval = 1000, 5
	case Fast:
		o.Size, o.Spares, o.Keys, o.Clients, o.Calls = 2+r.IntN(2), r.IntN(2), maxKeys, 1+min(r.IntN(3), 1), 3
		o.Puts, o.Duration = 0.9, 1000
		if r.IntN(4) == 0 { // every fault, including the loss of the cluster
			o.BoundedLoss = false
			o.Faults[faultCrash] = 12
			break
		}
		o.Tied = 1
		o.Faults = [faultKinds]int{faultProcessExit: 8, faultJoin: 1, faultCrash: 1, faultCut: 1, faultPause: 1, faultProposer: 1, faultSlow: 1}
	case Seats, Merges:
		o.Size, o.Spares, o.Keys = 2+r.IntN(3), 1+r.IntN(3), 1
		if o.Profile == Merges {
			o.Keys, o.Clients, o.Tied = 3+r.IntN(maxKeys-2), 1+r.IntN(2), 0.7
		}
		o.FaultInterval = 5 + r.Int64N(30)
		o.Faults[faultCrash], o.Faults[faultJoin] = 8, 8
		o.Faults[faultResize], o.Faults[faultCut] = 8, 6
		o.Calls += 3
	case Disk:
		o.Keys, o.FaultInterval = 1, 5+r.Int64N(40)
		o.Faults[faultCrash] = 12
		o.Calls += 3
	case Recovery:
		o.BoundedLoss = false
		o.Faults[faultCrash] = 12
	}
}
