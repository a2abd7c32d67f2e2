//go:build linux

// Package chaos runs a cluster of real nodes, each a process in a network namespace of its own,
// under a seeded schedule of faults. Meanwhile clients in Go and Erlang put and get the same keys.
// Afterwards all answers are checked against the record of the faults (judge_test.go). The Erlang
// client library and the node command, which retry on other nodes, have keys and a checker of their
// own (retrying_test.go). Both also share compare-and-swap registers with clients in Go
// (registers_test.go), and further clients hold leases that they renew (leases_test.go). Clients
// over HTTP tie keys to sessions (sessions_test.go), and compete with Go and Erlang for one lock
// (locks_test.go). All three run transactions (ledgers_test.go). Listings and new watches read
// registers too (listings_test.go). The nodes and two Erlang nodes host and call entities
// (counters_test.go), some of which have alarms (alarms_test.go). Paused hosts get requests for
// their stale instances (stalehosts_test.go).
// The entities of one kind share their saves (batches_test.go), and those of another get keyed
// calls and exchange messages (transfers_test.go).
// With -data and -bandwidth, faults also hit slow copies of preloaded keys (data_test.go).
// With -evict no value stays in memory, and with -fill the disks fill up (capacity_test.go).
// With -damage, values are damaged on all disks at once (damage_test.go).
// With -upgrade the nodes begin with the last release, and are upgraded (upgrade_test.go).
// With -phase a member first stays down, or the cluster stays full (phases_test.go).
//
//	make chaos CHAOSTIME=3m CHAOSFLAGS='-seed 7'
//
// Every node must serve within 5 s after the last heal. The retrying clients run under the
// schedule, and then against a node that is paused or whose replies are dropped: a call with a
// definite result must take effect before it returns, or never. If the machine stalls the run
// itself for more than 0.5 s, all time limits grow by 30 times that stall. A timeout is also
// excused if it is below 20 times the latency of the calls of other keys at that time.
//
// This suite adds real processes, disks, clocks and connections. It leaves to the simulator a
// majority that restarts without its state, the events of watches, and how many members must
// suspect a node.
//
// A seed determines the schedule: which fault, where, when and for how long. What the nodes do then
// depends on the machine, so the same seed makes the same finding likely, not certain.
package chaos

import (
	"flag"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/chaos/internal/preload"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func TestMain(m *testing.M) { cluster.Main(m) }

// options are those of a run.
type options struct {
	seed         uint64
	time         time.Duration // how long faults begin
	every        time.Duration // the mean pause between two
	size, spares int
	disk, resize bool
	evict, fill  bool
	damage       bool
	upgrade      bool
	entities     bool
	noLedgers    bool
	faults       string // their kinds, each as often as it is likely
	data         preload.Options
	// phase names the condition that lasts before the schedule, and roomMegabytes is then the room
	// of each node.
	phase         string
	roomMegabytes int
}

var flags options

func init() {
	flag.Uint64Var(&flags.seed, "seed", 1, "what the schedule is drawn from")
	flag.DurationVar(&flags.time, "time", 12*time.Second, "how long faults happen")
	flag.DurationVar(&flags.every, "every", 400*time.Millisecond, "the mean pause between faults")
	flag.IntVar(&flags.size, "size", 3, "the cluster size")
	flag.IntVar(&flags.spares, "spares", 0, "further nodes")
	flag.BoolVar(&flags.disk, "disk", false, "nodes with disks, and faults of these")
	flag.BoolVar(&flags.evict, "evict", false, "keep no value in memory; implies -disk")
	flag.BoolVar(&flags.fill, "fill", false, "give the nodes small disks, and fill them repeatedly; implies -disk")
	flag.BoolVar(&flags.damage, "damage", false, "damage values on all disks; implies -evict, and excludes -upgrade and -resize")
	flag.BoolVar(&flags.upgrade, "upgrade", false, "begin with the last release, and upgrade one node at a time; implies -disk")
	flag.BoolVar(&flags.resize, "resize", false, "also grow the cluster by one member and shrink it again; needs a spare")
	flag.BoolVar(&flags.entities, "entities", true, "host and call entities")
	flag.BoolVar(&flags.noLedgers, "no-ledgers", false, "run no transactions, and audit no backups")
	flag.StringVar(&flags.faults, "faults", "", "the kinds of faults, such as 'kill kill clock' (all of them)")
	flag.StringVar(&flags.phase, "phase", "", "begin with a long phase: a member is 'down' or 'isolated', or the cluster is 'full'; ignores -data")
	flag.IntVar(&flags.roomMegabytes, "room", 8, "with -phase, the MiB of each volume, or without -disk of the memory for the data")
	flags.data.DefineFlags()
}

// Memory and disks are faults for nodes without disks, and for those with them.
const (
	network = " pause pause cut cut oneway oneway isolate slow slow lossy clock clock"
	memory  = "kill kill kill kill" + network
	disks   = "kill kill crash crash wipe outage outage" + network
	resizes = " resize resize resize resize"
	damages = " damage damage damage"
)

func TestClusterIsCorrectUnderFaults(t *testing.T) { run(t, flags) }

// The same with disks, which are wiped and lose power.
func TestPersistentClusterIsCorrectUnderFaults(t *testing.T) {
	o := flags
	o.disk, o.time = true, o.time*2/3
	run(t, o)
}

// fault is one of a schedule.
type fault struct {
	kind string
	// at is when it begins, counted from the start of the run; long is how long it lasts.
	at, long time.Duration
	// x and y are machines. amount, from 0 to 1, is the strength, for kinds that have one.
	x, y   int
	amount float64
}

// plan draws the schedule of a seed. On a logarithmic scale all lengths are equally likely: as many
// faults last between 4 and 8 ms as between 4 and 8 s.
func (o options) plan(machines int) (all []fault) {
	r := rand.New(rand.NewPCG(o.seed, 0))
	kinds := strings.Fields(o.faults)
	for at := pause(r, o.every); at < o.time; at += pause(r, o.every) {
		const shortest = float64(4 * time.Millisecond)
		longest := float64(min(o.time/4, 25*time.Second))
		f := fault{kind: kinds[r.IntN(len(kinds))], at: at, long: time.Duration(shortest * math.Pow(longest/shortest, r.Float64())),
			x: r.IntN(machines), amount: r.Float64()}
		f.y = (f.x + 1 + r.IntN(machines-1)) % machines
		all = append(all, f)
	}
	return all
}

// pause is a time between two events: many are short.
func pause(r *rand.Rand, mean time.Duration) time.Duration {
	return time.Duration(r.ExpFloat64() * float64(mean))
}

// run fails with what was found.
func run(t *testing.T, o options) {
	parts.Need(t, parts.Network)
	w := newWorld(t, &o)
	if o.damage { // before the other data, which would prolong its copies
		w.putExposed()
		w.load()
		w.useExposed()
		w.damageDuringOperations()
	}
	w.data.Load()
	if o.hasFiller() {
		w.fillOnce()
	}
	if !o.damage {
		w.load()
	}
	if o.hasFiller() {
		w.startFiller()
	}
	if o.upgrade {
		w.upgradeAll()
	}
	verifyPhase := func() {}
	if o.phase != "" {
		verifyPhase = w.runPhase()
	}
	requireSlowCopy := w.data.ExpectSlowCopy()
	if w.data.Exists() {
		w.data.LimitBandwidth(true)
		w.changeData()
		w.forceCopy()
	}
	w.inflict(o.plan(w.Len()))
	w.recover()
	verifyPhase()
	w.readAll()
	var ofEntities []string
	if o.entities {
		w.alarms.End()
		w.batches.unload()
		ofEntities = append(w.finishCounters(), w.finishBatches()...)
		w.transfers.End()
	}
	time.Sleep(time.Duration(w.healed + int64(eraseBound+w.allowance()) - now())) // by then keys must be gone
	w.readAll()
	w.registers.awaitChanges()
	w.awaitTurns()
	if o.entities {
		w.transfers.Stop(expect.Timeout) // awaitLedgers needs a moment without transactions
	}
	if !o.noLedgers {
		w.awaitLedgers()
	}
	ofListings := w.awaitListings()
	w.unload()
	w.requireWaitersServed()
	found, values, erasable := w.judge(w.allowance())
	found = append(found, w.finishTurns()...)
	for _, c := range w.retrying {
		found = append(found, c.finish()...)
	}
	found = append(found, w.finishRegisters()...)
	found = append(found, ofListings...)
	found = append(found, w.finishLeases()...)
	found = append(found, w.finishSessions()...)
	if !o.noLedgers {
		found = append(found, w.finishLedgers()...)
	}
	found = append(found, ofEntities...)
	if o.entities {
		found = append(found, w.finishAlarms()...)
		found = append(found, w.finishTransfers()...)
	}
	t.Logf("seed %d: %d calls, %d values of which %d might be erased; faults: %v; the run itself was held up for %v",
		o.seed, len(w.calls), values, erasable, w.count, w.held)
	for _, f := range found[:min(len(found), 10)] {
		t.Error(f)
	}
	if o.damage {
		w.finishDamage()
	} else {
		w.requireNoDamage()
	}
	w.data.Verify()
	w.requireValueReads()
	w.requireCleaning()
	requireSlowCopy()
	require.Greater(t, len(w.calls), 100)
	require.Positive(t, erasable)
	if flags.faults == "" && o.phase == "" { // the schedule after a phase may be too short for that
		require.Greater(t, len(w.count), 3, "most kinds of faults")
	}
}
