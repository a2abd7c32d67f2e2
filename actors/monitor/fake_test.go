package monitor

import (
	"errors"
	"slices"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// world is a monitor on a node whose core, connections and processes the test controls.
type world struct {
	drivertest.Node
	drivertest.Links
	t      *testing.T
	s      *state
	client client
	store  *bucket.Store
	alive  map[etf.Pid]bool    // processes of this node
	does   gen.ProcessBehavior // of these

	asked   []etf.Ref // existing monitors, as core sees it, the oldest first
	pids    map[etf.Ref]etf.Pid
	names   map[etf.Ref]gen.ProcessID
	refuses error // the error that core returns instead of making a monitor
}

// Called selects the method of Links over the field of Node.
func (w *world) Called(name string) string { return w.Links.Called(name) }

func newWorld(t *testing.T) *world {
	w := &world{t: t, alive: map[etf.Pid]bool{}, pids: map[etf.Ref]etf.Pid{}, names: map[etf.Ref]gen.ProcessID{}}
	w.Node.Called = drivertest.NodeName(t)
	p := &fakeProcess{drivertest.Process{On: w.Node.Called}, w}
	w.store = bucket.Of(w, p)
	require.NoError(t, w.store.Driver.Attach(p, driver.Options{Size: 1}, nil))
	w.store.Driver.SetTransport(w)
	w.s = newState(w.store, &gen.ServerProcess{ProcessState: gen.ProcessState{Process: p}}, w)
	w.client = client{w.s.inbox, &w.s.bursts}
	t.Cleanup(func() { w.link("", 0) })
	return w
}

// link connects the node to one with a creation, and to no other; 0 disconnects that, too.
func (w *world) link(name string, creation uint32) {
	w.Set(name, creation, uint64(creation))
	w.Connect(w.store.Driver, name)
}

func (w *world) ProcessByPid(pid etf.Pid) gen.Process {
	if w.alive[pid] {
		return &fakeProcess{w: w}
	}
	return nil
}

// The core of monitors.

func (w *world) RouteMonitor(_, pid etf.Pid, ref etf.Ref) error {
	if w.refuses == nil {
		w.asked = append(w.asked, ref)
		w.pids[ref] = pid
	}
	return w.refuses
}

func (w *world) RouteMonitorReg(_ etf.Pid, name gen.ProcessID, ref etf.Ref) error {
	if w.refuses == nil {
		w.asked = append(w.asked, ref)
		w.names[ref] = name
	}
	return w.refuses
}

func (w *world) RouteDemonitor(_ etf.Pid, ref etf.Ref) error {
	i := slices.Index(w.asked, ref)
	if i < 0 {
		return errors.New("unknown")
	}
	w.asked = slices.Delete(w.asked, i, i+1)
	return nil
}

// down delivers a DOWN.
func (w *world) down(ref etf.Ref, reason string) {
	if i := slices.Index(w.asked, ref); i >= 0 {
		w.asked = slices.Delete(w.asked, i, i+1)
	}
	w.s.monitors.down(gen.MessageDown{Ref: ref, Pid: w.pids[ref], ProcessID: w.names[ref], Reason: reason})
	w.s.reportExits()
}

// watch makes the monitor watch a process, or stops that.
func (w *world) watch(pid etf.Pid, off bool) {
	subject, err := term.Key(pid)
	require.NoError(w.t, err)
	w.client.Watch([]paxos.MonitorChange{{Off: off, Tie: paxos.Tie{Kind: paxos.TiePID, Subject: string(subject),
		Node: string(pid.Node), Creation: pid.Creation}}})
	w.s.drainInbox()
}

func (w *world) downs() int { return int(w.store.Driver.Stats.Downs.Load()) }

// fakeProcess is the cluster service and the watcher.
type fakeProcess struct {
	drivertest.Process
	w *world
}

func (p *fakeProcess) Send(any, etf.Term) error { return nil }

func (p *fakeProcess) Behavior() gen.ProcessBehavior { return p.w.does }

func (p *fakeProcess) ProcessChannels() (none gen.ProcessChannels) { return none }

func (p *fakeProcess) ProcessByPid(pid etf.Pid) gen.Process { return p.w.ProcessByPid(pid) }
