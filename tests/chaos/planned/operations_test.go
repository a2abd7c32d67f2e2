//go:build linux

package planned

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/stretchr/testify/require"
)

// operation is a procedure of the manual. It waits only for what the manual waits for. Backups are
// not among them, because they run throughout.
type operation struct {
	name      string
	perform   func(*world)
	needsDisk bool
	// copies reports that a new node gets all data before the operation ends.
	copies bool
}

var operations = []operation{
	{name: "restart", perform: func(w *world) { w.restart(w.running()) }},
	{name: "deploy", perform: (*world).deploy, copies: true},
	{name: "surge", perform: (*world).surge, copies: true},
	{name: "replace", perform: (*world).replace, copies: true},
	{name: "scale", perform: (*world).scale, copies: true},
	{name: "resize", perform: (*world).resize, copies: true},
	{name: "process-limit", perform: (*world).fillErlangHost},
	{name: "full", perform: (*world).fillCluster},
	{name: "token", perform: (*world).rotateToken},
	{name: "cookie", perform: (*world).rotateCookie},
	{name: "certificates", perform: (*world).rotateCertificates},
	{name: "outage-go", perform: func(w *world) { w.restartAll(embedded) }, needsDisk: true},
	{name: "outage-erlang", perform: func(w *world) { w.restartAll(erlang) }, needsDisk: true},
}

// restart restarts one node after the other.
func (w *world) restart(nodes []*node) {
	for _, n := range w.shuffled(nodes) {
		w.stop(n)
		w.awaitReady(w.launch(n.successor()))
	}
}

// deploy replaces each node by one with a new name and an empty directory.
func (w *world) deploy() {
	for _, old := range w.shuffled(w.running()) {
		w.awaitReady(w.launch(w.newStandby(old.role)))
		w.retire(old)
	}
}

// surge starts a new node for each old one at once, and stops all old ones together as soon as the
// new ones are ready.
func (w *world) surge() {
	old := w.running()
	for _, n := range slices.Concat(w.shuffled(w.stores()), w.withRole(erlang)) {
		w.launch(w.newStandby(n.role))
	}
	w.awaitReady(w.running()...)
	w.retire(old...)
}

// replace stops a member beside a plain spare, which gets the data only with the seat.
func (w *world) replace() {
	w.await(w.spare) // the node that stops must be a member
	old := w.shuffled(w.stores())[0]
	w.awaitReady(w.launch(w.newNode(old.role)))
	w.retire(old)
	w.awaitDoctor()
	w.data.AwaitCopies()
}

// scale adds an application in each language, whose hosts join while the jobs are busy. It then
// removes any one of each, while other jobs run chains of casts that outlast those stops. The hot
// entity must move to the new Go application.
func (w *world) scale() {
	sender := w.withRole(embedded)[0]
	added := []*node{w.newStandby(embedded), w.newNode(erlang)}
	w.chooseHotEntityFor(added[0])
	for _, n := range added {
		n.late = true
		w.launch(n)
	}
	w.awaitReady(added...)
	w.awaitStep(added[0], "start", added[0].launchedAt)

	since := w.checker.position()
	w.tell([]*node{sender}, "burst")
	w.tell(added, "join")
	w.awaitStep(sender, "jobs", since)
	w.await(w.checker.runningJob) // a drain would not have the time for them
	w.awaitHotEntity(since)

	w.write(ChainsFile, "")
	w.tell([]*node{sender}, "endless")
	w.retire(w.withRole(embedded)[0])
	w.retire(w.withRole(erlang)[0])
	require.NoError(w.t, os.Remove(filepath.Join(w.dir, ChainsFile)))
	w.await(w.checker.runningJob)
}

// fillErlangHost adds an Erlang host that starts entities until its VM is full. They must keep
// running through the restart of a member.
func (w *world) fillErlangHost() {
	n := w.newNode(erlang)
	n.crowded = true
	w.awaitReady(w.launch(n))
	w.restart(w.withRole(standalone)[:1])
	w.tell([]*node{n}, "check")
	w.retire(n)
}

// resize changes between three and five members, and back.
func (w *world) resize() {
	w.resizing.Store(true)
	defer w.resizing.Store(false)
	if w.size == 3 {
		w.grow()
		w.shrink()
		return
	}
	w.shrink()
	w.grow()
}

// grow adds two plain spares, or every second time two standbys.
func (w *world) grow() {
	newNode := []func(role) *node{w.newNode, w.newStandby}[w.growths%2]
	w.growths++
	w.awaitReady(w.launch(newNode(embedded)), w.launch(newNode(standalone)))
	w.awaitDoctor()
	w.setSize(w.size + 2)
	w.data.AwaitCopies()
}

func (w *world) shrink() {
	for _, r := range []role{standalone, embedded} {
		w.awaitDoctor()
		w.retire(w.withRole(r)[0])
		w.setSize(w.size - 1)
	}
}

func (w *world) setSize(size int) {
	w.operate(w.connectionFlags(), "resize", strconv.Itoa(size))
	w.size = size
}

// restartAll stops all nodes at once, and starts them again. On one node with the given role,
// Terminate takes 3 s.
func (w *world) restartAll(slow role) {
	w.await(w.spare) // the manual stops spares first, and a deploy leaves one for a moment
	w.turns.Lock()
	defer w.turns.Unlock()
	w.beginOutage()
	w.write(OutageFile, w.withRole(slow)[0].name)
	stores, all := w.stores(), w.running()
	w.stop(all...)
	require.NoError(w.t, os.Remove(filepath.Join(w.dir, OutageFile)))

	applications := slices.DeleteFunc(all, func(n *node) bool { return n.role != erlang })
	for _, n := range slices.Concat(w.shuffled(stores), applications) {
		w.launch(n.successor())
	}
	w.awaitReady(w.running()...)
	w.outages.Add(1)
	w.journal.Note(OutageEnded, "")
	w.endPeriod(outagePeriod)
}

// spare describes a node that has no seat, or returns "".
func (w *world) spare() string {
	r, err := w.send("GET /v1/cluster", "")
	require.NoError(w.t, err)
	var cluster struct {
		Nodes []struct {
			Name            string
			Seat, Connected bool
		}
	}
	require.NoError(w.t, json.Unmarshal([]byte(r.text), &cluster))
	for _, n := range cluster.Nodes {
		if n.Connected && !n.Seat {
			return n.Name + " has no seat"
		}
	}
	return ""
}

func (w *world) beginOutage() {
	w.outages.Add(1)
	w.journal.Note(OutageBegan, "")
	w.beginPeriod(outagePeriod)
	w.write(OutageFile, "")
}
