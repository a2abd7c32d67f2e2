//go:build linux

package chaos

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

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
	// program is that of its nodes, or empty for the working tree's.
	program string
	node    *cluster.Node // nil while none runs
	busy    bool          // its process has a fault
	// back ends the disturbance of a restart, as soon as the node votes; nil if there is none.
	back func()
}

// newWorld starts the nodes and waits until the cluster is complete.
func newWorld(t *testing.T, o *options) *world {
	require.False(t, o.damage && o.upgrade, "-damage needs nodes with hooks, which those of the release lack")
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
			return append(w.data.Environment(), unsynced.Options{DataDir: h.dataDir, Journals: h.journals}.Variable(),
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
		if o.upgrade {
			h.program = release.Build(t).BuildEdited(t, "tests/chaos/cmd/agent", preload.RouteEdits(t))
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
