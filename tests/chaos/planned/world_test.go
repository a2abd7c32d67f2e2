//go:build linux

package planned

import (
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/tests/chaos/internal/preload"
	"github.com/paxoskv/paxoskv/tests/support/alarms"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/hooks"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	"github.com/paxoskv/paxoskv/tests/support/transfers"
)

const (
	host = "127.0.0.1"
	// erlangNodes is the number of nodes of the Erlang application, apart from those being added.
	erlangNodes = 2
)

// world is the cluster of a run, with its clients. Only the test's goroutine operates it.
type world struct {
	t        *testing.T
	random   *rand.Rand
	dir      string
	programs programs
	journal  Journal
	checker  *checker
	epmdPort uint16
	// freePorts are for HTTP. A port is reused as late as possible.
	freePorts []int
	// size is the current number of members, and named that of the node names so far.
	size, named int
	// launches counts the processes so far. The applications take turns in whether they lack a
	// handler, and that in Go also in how it stops.
	launches map[role]int
	// wrongClocks counts the launches with a wrong clock.
	wrongClocks map[role]int
	alarms      *alarms.Run
	transfers   *transfers.Run
	data        *preload.Data
	// growths counts the resizes to five members.
	growths int
	// cleanedSegments is the most segments that a stopped node has cleaned.
	cleanedSegments int
	// hotNumber is in the id of the hot entity.
	hotNumber int
	secrets
	http *http.Client

	// outages is odd while all nodes stop and start.
	outages atomic.Int64
	// resizing is set during a resize, in which no node may lack a quorum.
	resizing atomic.Bool
	// clients are the goroutines of the test that send requests, until ended is set.
	clients sync.WaitGroup
	ended   atomic.Bool
	// progressChecks counts the calls of awaitProgress, each of which ends the pauses of the
	// clients, but not the delay of an overload.
	progressChecks atomic.Int64
	// turns is held by the HTTP client during a turn with the lock, and by the operator in an
	// outage.
	turns sync.Mutex

	mu    sync.Mutex
	nodes []*node
	// periods are those in which a keyed call may fail.
	periods periods
}

// newWorld starts the nodes and the clients, and returns when all clients have made progress.
func newWorld(t *testing.T, random *rand.Rand) *world {
	w := &world{t: t, random: random, dir: runDirectory(t), size: *size,
		launches: make(map[role]int), wrongClocks: make(map[role]int)}
	w.programs = build(t, suite.Planted(t))
	w.freePorts = append(ports.Free(t, ports.Max), ports.Free(t, ports.Max)...) // a surge doubles the nodes
	w.data = preload.New(t, dataOptions, w.dataNodes)
	var err error
	w.journal, err = OpenJournal(w.dir, "operator")
	require.NoError(t, err)
	t.Cleanup(func() { _ = w.journal.Close() })
	w.checker = follow(t, filepath.Join(w.dir, JournalFile))
	w.serveEPMD()
	w.createSecrets()
	w.write(HotFile, w.hotID())
	w.http = newHTTPClient(t)
	t.Cleanup(w.cleanup)
	w.signalOverload()

	for i := range w.size {
		w.launch(w.newNode([]role{embedded, standalone}[i%2]))
	}
	first := w.withRole(embedded)[0]
	w.awaitStep(first, "start", first.launchedAt) // it has put TakenKey
	w.awaitReady(w.stores()...)
	w.data.Load()
	for range erlangNodes {
		w.launch(w.newNode(erlang))
	}
	w.awaitReady(w.running()...)
	w.startHTTPClients()
	if w.data.Exists() {
		w.changeData()
	}
	w.startTransfers()
	w.startCommands()
	w.startAlarms()
	w.awaitProgress()
	return w
}

func (w *world) serveEPMD() {
	listener, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	require.NoError(w.t, err)
	w.t.Cleanup(epmd.Serve(listener).Close)
	w.epmdPort = uint16(listener.Addr().(*net.TCPAddr).Port)
}

// perform performs an operation, and checks that every client still works.
func (w *world) perform(o operation) {
	began := time.Now()
	w.journal.Note(Began, o.name)
	w.tell(w.withRole(embedded)[:1], "sleepers")
	isLimited := *limited == "" || slices.Contains(strings.Fields(*limited), o.name)
	w.data.LimitBandwidth(isLimited)
	requireSlowCopy := w.data.ExpectSlowCopy()
	o.perform(w)
	w.awaitProgress()
	if isLimited && o.copies {
		requireSlowCopy()
	}
	w.requireNoFinding(w.alarms.WrongFirings())
	w.t.Logf("%s took %v", o.name, time.Since(began).Round(100*time.Millisecond))
}

// await polls until missing returns "". It ends the run at the first violation, and does not time
// out while a copy advances.
func (w *world) await(missing func() string) {
	w.t.Helper()
	w.data.Await(func() string {
		w.checker.requireNoViolation()
		for _, n := range w.running() {
			require.True(w.t, n.signaled || n.process.Running(), "%s has exited by itself", n.name)
		}
		return missing()
	})
}

// awaitProgress waits until each activity of each client has completed another round, and all
// messages that are acknowledged by now have been handled.
func (w *world) awaitProgress() {
	activities := map[string][]string{httpClient: httpActivities, commandClient: commandActivities}
	for _, n := range w.running() {
		activities[n.name] = applicationActivities[n.role]
		if n.role != erlang {
			activities[httpClient] = append(slices.Clip(activities[httpClient]), "watch on "+n.name)
		}
	}
	since := w.checker.position()
	w.progressChecks.Add(1)
	w.await(func() string { return w.checker.missingProgress(activities, since) })
	w.awaitHotEntity(since)
}

var applicationActivities = map[role][]string{
	embedded: {"transactions", "sessions", "locks", "singleton", "calls", "casts", "chains", "notes", "watch", "floods", "hot entity"},
	erlang:   {"transactions", "sessions", "locks", "singleton", "calls", "casts", "chains", "notes", "watch", "agents"},
}

// finish checks the preloaded data, stops all nodes, and checks that no acknowledged message or
// alarm was left.
func (w *world) finish() {
	w.ended.Store(true)
	w.cancelStreams()
	w.transfers.End()
	w.requireNoFinding(w.alarms.Finish(expect.Timeout))
	w.await(w.checker.missingAlarm)
	w.finishTransfers()
	w.clients.Wait()
	w.data.Verify()
	w.beginOutage()
	w.stop(w.running()...)
	since := w.checker.position()
	w.await(func() string { return w.checker.missingMessage(since) })
	if *disk {
		w.t.Logf("a node has cleaned %d segments", w.cleanedSegments)
		require.GreaterOrEqual(w.t, w.cleanedSegments, hooks.MinCleanedSegments, "too few segments were cleaned")
	}
}

// cleanup kills what a failure has left running, and shows the end of each log.
func (w *world) cleanup() {
	w.ended.Store(true)
	w.cancelStreams()
	for _, n := range w.running() {
		n.process.Kill()
		w.saveLog(n)
		if w.t.Failed() {
			log := n.process.Log()
			w.t.Logf("log of %s:\n%s", n.name, log[max(0, len(log)-3000):])
		}
	}
	w.clients.Wait()
}

// running returns the nodes whose processes have been launched, and have not been reaped.
func (w *world) running() []*node {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.nodes)
}

// stores returns the running nodes that run the store.
func (w *world) stores() []*node {
	return slices.DeleteFunc(w.running(), func(n *node) bool { return n.role == erlang })
}

// withRole returns the running nodes that have a role, in the order of the seed.
func (w *world) withRole(r role) []*node {
	return w.shuffled(slices.DeleteFunc(w.running(), func(n *node) bool { return n.role != r }))
}

func (w *world) shuffled(nodes []*node) []*node {
	w.random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes
}

// targets returns the store nodes that clients use, in random order. Like a slow load balancer, it
// includes a stopping node until it has exited.
func (w *world) targets() []*node {
	nodes := slices.DeleteFunc(w.stores(), func(n *node) bool { return !n.wasReady.Load() })
	rand.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes
}

// repeat runs the rounds of an activity of the test's own clients.
func (w *world) repeat(client, activity string, meanPause time.Duration, round func() error) {
	w.clients.Go(func() {
		for !w.ended.Load() {
			checks := w.progressChecks.Load()
			w.attempt(client, activity, round)
			end := time.Now().Add(rand.N(2 * meanPause))
			for time.Now().Before(end) && checks == w.progressChecks.Load() {
				time.Sleep(min(100*time.Millisecond, time.Until(end)))
			}
			w.awaitCapacity(w.t.Context())
		}
	})
}

// attempt runs one round, and reports its result. A round that has begun before the end of an
// outage may fail after it, which the journal could not show.
func (w *world) attempt(client, activity string, round func() error) {
	outages := w.outages.Load()
	err := round()
	if err == nil || outages%2 == 0 && outages == w.outages.Load() {
		w.journal.Of(client).Report(activity, err)
	}
}

// write replaces a file of the run atomically.
func (w *world) write(name, content string) {
	path := filepath.Join(w.dir, name)
	require.NoError(w.t, os.WriteFile(path+".new", []byte(content), 0o600))
	require.NoError(w.t, os.Rename(path+".new", path))
}

// environment returns the variables that all nodes and commands need.
func (w *world) environment() []string {
	return []string{fmt.Sprint("ERL_EPMD_PORT=", w.epmdPort), "HOME=" + w.dir, "PLANNED_RUN=" + w.dir,
		"ERL_CRASH_DUMP_SECONDS=0", alarms.JournalEnv + "=" + w.alarmJournal(), transfers.JournalEnv + "=" + w.transferJournal(),
		hooks.ShortSegments(dataOptions.Megabytes)}
}
