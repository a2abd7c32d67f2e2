//go:build linux

package chaos

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/chaos/internal/preload"
	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/alarms"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/hooks"
	"github.com/paxoskv/paxoskv/tests/support/hooks/unsynced"
	"github.com/paxoskv/paxoskv/tests/support/lan"
	"github.com/paxoskv/paxoskv/tests/support/release"
	"github.com/paxoskv/paxoskv/tests/support/transfers"
)

// now reads the clock of the record.
func now() int64 { return agent.Now() }

// world is a running run.
type world struct {
	*lan.LAN
	*workload
	t       *testing.T
	o       *options
	cluster *cluster.Cluster
	// clusterID is that of the bootstrap.
	clusterID paxos.ClusterID
	random    *rand.Rand // for the faults
	count     map[string]int
	// touches are the effects of the current faults of the network on the path from one machine to
	// another.
	touches map[int]func(from, to int) lan.Path
	keys    keys
	// textKeys are the keys that are tied to sessions, without textPrefix.
	textKeys keys
	values   atomic.Int64 // how many were put
	// retrying are the clients that retry a call on another node.
	retrying        []*retryingClient
	registers       registers
	listings        listings
	ledgers         ledgers
	number          number
	httpClient      *http.Client
	counters        *counters // nil until the clients start, and in a run without entities
	batches         *batches
	alarms          *alarms.Run // likewise
	alarmJournal    string
	transfers       *transfers.Run // likewise
	transferJournal string
	data            *preload.Data
	dataNodes       []preload.Node
	filler          filler
	exposed         exposure
	// upgradedAt is when the last node of release 0.6 was killed, or zero in a run without one.
	upgradedAt time.Time

	mu    sync.Mutex
	hosts []*host
	procs []*process
	// tenures are those of the clients that hold leases.
	tenures  []*tenure
	sessions []*session
	// held is the longest delay with which the run itself woke up, or wrote to a disk. The
	// machine's load may have delayed any node as much.
	held time.Duration
	hostRecord
	record
}

// host is a machine with a node.
type host struct {
	index int
	clock *os.File
	// dataDir is the data directory as its node sees it, and disk as the run does.
	dataDir, disk string
	journals      string // see package unsynced
	// selfKill is that of its next node.
	selfKill unsynced.Kill
	// program is that of its nodes, or empty for the working tree's.
	program string
	node    *cluster.Node // nil while none runs
	busy    bool          // its process has a fault
	// back ends the disturbance of a restart, as soon as the node votes; nil if there is none.
	back func()
}

// newWorld starts the nodes and waits until the cluster is complete.
func newWorld(t *testing.T, o *options) *world {
	require.False(t, o.damage && o.upgrade, "-damage needs nodes that can scrub from the start")
	require.False(t, o.damage && o.resize, "-damage has resizes of its own, because a new member may vote without the values")
	o.evict = o.evict || o.damage
	o.disk = o.disk || o.evict || o.fill || o.upgrade
	if o.phase != "" {
		o.preparePhase(t)
	}
	if o.faults == "" {
		o.faults = map[bool]string{false: memory, true: disks}[o.disk]
	}
	if o.resize {
		require.Positive(t, o.spares, "-resize needs a spare for the additional seat")
		o.faults += resizes
	}
	if o.damage {
		o.faults += damages
	}
	nodes := o.size + o.spares
	machines := nodes + 1 // the last one runs the Erlang nodes, the commands and the clients over HTTP
	dir := t.TempDir()
	w := &world{t: t, o: o, random: rand.New(rand.NewPCG(o.seed, 1)), count: make(map[string]int), touches: make(map[int]func(int, int) lan.Path),
		workload: newWorkload(o.seed), record: record{nodes: nodes, size: o.size, wallAtZero: time.Now().UnixNano() - now()}}
	w.alarmJournal, w.transferJournal = filepath.Join(dir, "alarms"), filepath.Join(dir, "transfers")
	w.data = preload.New(t, o.data, func() []preload.Node { return w.dataNodes })
	build(t, dir, suite.Planted(t), "./cmd/agent")
	s := cluster.Setup{Size: o.size, Program: filepath.Join(dir, "agent"), Silence: expect.ProductSilence,
		Env: func(number int) []string {
			h := w.hosts[number-1]
			return append(w.data.Environment(), unsynced.Options{DataDir: h.dataDir, Journals: h.journals, Kill: h.selfKill}.Variable(),
				hooks.ClockEnv+"="+clockFile(dir, number-1), hooks.ShortSegments(o.data.Megabytes), hooks.MemoryForData(o.memoryBytes()),
				alarms.JournalEnv+"="+w.alarmJournal, transfers.JournalEnv+"="+w.transferJournal, transfers.NodeEnv+"="+w.cluster.Name(number))
		}}
	w.LAN, s = cluster.OnMachines(t, machines, nodes, s)
	w.cluster, w.httpClient = cluster.New(t, s), w.newHTTPClient(nodes)
	w.dataNodes = w.newDataNodes()
	for i := range nodes {
		file, err := os.Create(clockFile(dir, i))
		require.NoError(t, err)
		t.Cleanup(func() { _ = file.Close() })
		h := &host{index: i, clock: file, journals: t.TempDir()}
		if o.disk {
			w.addDisk(h)
		}
		if i < o.releasedNodes {
			h.program = release.BuildInEveryRun(t, release.V04).BuildProgram(t, "tests/chaos/cmd/agent", "tests/support/agent/listing.go")
		} else if o.upgrade {
			h.program = release.BuildInEveryRun(t, release.V06).BuildEdited(t, "tests/chaos/cmd/agent", preload.RouteEdits(t))
		}
		w.hosts = append(w.hosts, h)
		w.setClock(h, 0)
		h.node = w.startNode(h)
		w.forbidLostState(h.node)
	}
	w.waitSeats()
	w.clusterID = w.hosts[0].node.Cluster().ID
	return w
}

// startNode starts or restarts the node of a host.
func (w *world) startNode(h *host) *cluster.Node {
	n := w.launchNode(h)
	require.NoError(w.t, n.Started(), "%s starts", n.Name)
	if w.counters != nil {
		w.tellHost(n, "StartHosts")
	}
	return n
}

// launchNode starts the process of a host's node.
func (w *world) launchNode(h *host) *cluster.Node {
	return w.cluster.LaunchAgent(h.program, h.index+1, func(c *agent.Config) {
		c.Emptiable = []string{commandClient, libraryClient, ledgerBucket}
		c.HTTP, c.WriteToken = w.httpAddress(h.index), writeToken
		c.Disk = h.dataDir
		if w.o.evict {
			c.Limits.Cache, c.Timing.InlineBytes = 1, 1 // also the short values of the checkers
		}
		if w.data.Exists() {
			c.Buckets = []string{preload.Bucket}
		}
		if w.o.damage {
			c.Buckets = append(c.Buckets, exposedBucket)
		}
	})
}

func (w *world) waitSeats() {
	size := w.o.size
	if w.o.resize {
		size = w.awaitSize()
	}
	for _, h := range w.hosts {
		h.node.WaitSeats(len(w.hosts), size)
	}
}

func clockFile(dir string, i int) string { return filepath.Join(dir, fmt.Sprint("clock", i)) }

// setClock sets the clock of a machine off.
func (w *world) setClock(h *host, offset time.Duration) {
	_, err := h.clock.WriteAt(hooks.ClockOffset(offset), 0)
	require.NoError(w.t, err)
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range w.clocks {
		if c := &w.clocks[i]; c.machine == h.index && c.to == 0 {
			c.to = now()
		}
	}
	w.clocks = append(w.clocks, clock{machine: h.index, from: now(), offset: int64(offset)})
}

// inflict causes the faults of a plan. It returns when the last one is over.
func (w *world) inflict(plan []fault) {
	type end struct {
		at   time.Duration
		over func()
	}
	var ends []end
	began := time.Now()
	for len(plan)+len(ends) > 0 {
		w.seeVotes()
		slices.SortStableFunc(ends, func(a, b end) int { return int(a.at - b.at) })
		if len(ends) > 0 && (len(plan) == 0 || ends[0].at < plan[0].at) {
			time.Sleep(time.Until(began.Add(ends[0].at)))
			ends[0].over()
			ends = ends[1:]
			continue
		}
		f := plan[0]
		plan = plan[1:]
		time.Sleep(time.Until(began.Add(f.at)))
		if w.data.Exists() {
			w.seeMerges()
		}
		over := w.begin(f)
		if over == nil {
			w.count["left out"]++
			continue
		}
		w.count[f.kind]++
		ends = append(ends, end{f.at + f.long, over})
	}
}

// begin begins a fault. It returns what ends it, or nil if it may not begin.
func (w *world) begin(f fault) (over func()) {
	x, y := f.x, f.y
	between := func(from, to int) bool { return from == x && to == y || from == y && to == x }
	of := func(from, to int) bool { return from == x || to == x }
	switch f.kind {
	case "cut":
		return w.disturbPaths(f.kind, between, lan.Path{Cut: true})
	case "oneway":
		return w.disturbPaths(f.kind, func(from, to int) bool { return from == x && to == y }, lan.Path{Cut: true})
	case "isolate":
		return w.disturbPaths(f.kind, of, lan.Path{Cut: true})
	case "slow": // so that packets overtake each other
		most := time.Duration(f.amount * f.amount * float64(400*time.Millisecond))
		return w.disturbPaths(f.kind, of, lan.Path{Delay: most / 4, Jitter: most * 3 / 4})
	case "lossy":
		return w.disturbPaths(f.kind, between, lan.Path{Loss: 0.3 * f.amount, Duplication: 0.3 * f.amount})
	case "damage":
		return w.damageOwnValues()
	case "outage": // all machines lose power
		return w.kill(f.kind, slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return h.busy }))
	}
	if x >= len(w.hosts) || w.hosts[x].busy {
		return nil
	}
	switch h := w.hosts[x]; f.kind {
	case "pause":
		end := w.disturb(x, all, f.kind)
		w.set(h, h.node, true)
		h.node.Pause()
		return func() {
			h.node.Continue()
			w.set(h, h.node, false)
			end()
		}
	case "resize":
		return w.resize(h)
	case "clock":
		w.setClock(h, time.Duration((2*f.amount-1)*float64(maxClockOffset)))
		return func() { w.setClock(h, 0) }
	default:
		return w.kill(f.kind, []*host{h})
	}
}

// disturbPaths applies a fault of the network to the paths that it is on.
func (w *world) disturbPaths(kind string, on func(from, to int) bool, p lan.Path) (over func()) {
	var ends []func()
	for i := range w.Len() {
		for j := range i {
			if on(i, j) || on(j, i) {
				ends = append(ends, w.disturb(i, j, kind))
			}
		}
	}
	number := len(w.disturbances)
	w.touches[number] = func(from, to int) lan.Path {
		if on(from, to) {
			return p
		}
		return lan.Path{}
	}
	w.setPaths()
	return func() {
		delete(w.touches, number)
		w.setPaths()
		for _, end := range ends {
			end()
		}
	}
}

// setPaths sets each path to the sum of the faults.
func (w *world) setPaths() {
	for i := range w.Len() {
		for j := range w.Len() {
			var p lan.Path
			for _, f := range w.touches {
				add := f(i, j)
				p = lan.Path{Cut: p.Cut || add.Cut, Loss: max(p.Loss, add.Loss), Duplication: max(p.Duplication, add.Duplication),
					Delay: max(p.Delay, add.Delay), Jitter: max(p.Jitter, add.Jitter)}
			}
			w.Set(i, j, p)
		}
	}
}

// kill ends nodes with SIGKILL, and starts them again in random order when the fault is over.
// Without disks they lose their memory. Only one may at a time: see complete.
func (w *world) kill(kind string, hosts []*host) (over func()) {
	if (!w.o.disk || kind == "wipe") && !w.complete() {
		return nil
	}
	var ends []func()
	for _, h := range hosts {
		ends = append(ends, w.disturb(h.index, all, kind))
		if h.back != nil { // it has not voted since its last restart, and the new disturbance takes over
			h.back()
			h.back = nil
		}
		require.True(w.t, h.node.Running(), "%s ended by itself: %s", h.node.Name, h.node.Logs.Excerpt())
		n := h.node
		w.set(h, nil, true)
		n.Kill()
	}
	for _, h := range hosts {
		switch kind {
		case "wipe":
			require.NoError(w.t, errors.Join(os.RemoveAll(h.disk), os.RemoveAll(h.journals), os.Mkdir(h.journals, 0o700)))
		case "crash", "outage":
			w.cutPower(h)
		}
	}
	return func() {
		for _, i := range w.random.Perm(len(hosts)) {
			w.set(hosts[i], w.startNode(hosts[i]), false)
			hosts[i].back = ends[i]
		}
	}
}

// set tells the clients which node runs on a machine.
func (w *world) set(h *host, n *cluster.Node, busy bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	h.node, h.busy = n, busy
}

// complete says whether every seat is held by a node that votes and that all are connected to, and
// no cut hides that this changes. Then one node may lose its memory: the cluster tolerates the loss
// of a minority.
func (w *world) complete() bool {
	w.seeVotes()
	for _, d := range w.disturbances {
		if d.to == 0 && d.why != "slow" && d.why != "lossy" {
			return false
		}
	}
	if w.o.resize && w.settledSize() == 0 {
		return false
	}
	return !slices.ContainsFunc(w.hosts, func(h *host) bool { return !votes(h.node) || len(h.node.Cluster().Nodes) < len(w.hosts) })
}

// seeVotes ends the disturbances by restarts of nodes that vote again, or need not.
func (w *world) seeVotes() {
	for _, h := range w.hosts {
		if h.back != nil && !h.busy && votes(h.node) {
			h.back()
			h.back = nil
		}
	}
}

func votes(n *cluster.Node) bool { return votesOrIsSpare(n.Name, n.Cluster()) }

// votesOrIsSpare reports whether a node has recovered, by its own view. One that has lost its state
// is no member until it has replaced its former incarnation, but its name still has the seat.
func votesOrIsSpare(name string, view agent.Cluster) bool {
	return view.Quorum && len(view.Unmerged) == 0 && (view.Voting || !slices.Contains(view.Seats, name))
}

// recover waits until every node serves again after the last heal, and until all seats are taken.
// That a seat is taken over from a node that was away takes longer, and a copy of preloaded data
// may take any time while it advances.
func (w *world) recover() {
	w.healed = now()
	began := time.Now()
	w.awaitService()
	w.t.Logf("all nodes served %v after the heal", time.Since(began).Round(time.Millisecond))
	require.Less(w.t, time.Since(began), 5*time.Second+w.allowance(), "no service after the heal")
	if w.o.hasFiller() { // a copy may need the room
		w.finishFiller()
		began = time.Now()
	}
	if w.data.Exists() {
		w.data.AwaitCopies()
		began = time.Now()
	}
	w.waitSeats()
	w.seeVotes()
	require.Less(w.t, time.Since(began), 15*time.Second+w.allowance(), "seats not filled after the heal")
	require.Equal(w.t, w.clusterID, w.hosts[0].node.Cluster().ID,
		"the nodes have bootstrapped a new cluster, although only a minority may lose its state")
}

// awaitService waits until a put has succeeded on each node. The puts run concurrently, so that the
// time is that of the slowest node, and not the sum of all latencies.
func (w *world) awaitService() {
	failures := make([]error, len(w.hosts))
	var probes sync.WaitGroup
	for i, h := range w.hosts {
		probes.Go(func() {
			expect.Within(expect.Timeout, func() bool {
				_, err := h.node.Put(fmt.Sprint("alive", i, now()), 1, cluster.Options{Timeout: time.Second})
				if w.o.fill && errors.Is(err, paxoskv.ErrFull) {
					err = nil
				}
				failures[i] = err
				return err == nil
			})
		})
	}
	probes.Wait()
	for i, h := range w.hosts {
		require.NoError(w.t, failures[i], "%s does not serve", h.node.Name)
	}
}

// maxHarmlessStall is the longest delay of the run itself that excuses nothing.
const maxHarmlessStall = 500 * time.Millisecond

// allowance is the additional time for everything if the machine was so busy that the run itself
// was delayed: an answer takes some tens of steps, each of which may be delayed as much.
func (w *world) allowance() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.held > maxHarmlessStall {
		return min(30*w.held, time.Minute)
	}
	return 0
}

// measure measures how long the run itself is held up, by the scheduler or the disk.
func (w *world) measure(every time.Duration, do func()) {
	for {
		began := time.Now()
		select {
		case <-w.stop:
			return
		case <-time.After(every):
		}
		do()
		w.mu.Lock()
		held := time.Since(began) - every
		w.held = max(w.held, held)
		if held > maxHarmlessStall {
			w.stalls = append(w.stalls, &disturbance{from: now() - int64(held), to: now()})
		}
		w.mu.Unlock()
	}
}
