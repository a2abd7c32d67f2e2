package monitor

import (
	"errors"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func pid(id uint64, creation uint32) etf.Pid {
	return etf.Pid{Node: "e@there", ID: id, Creation: creation}
}

// A process of a connected node is monitored once, and its end is reported once.
func TestExitIsReportedOnce(t *testing.T) {
	w := newWorld(t)
	w.link("e@there", 7)
	w.watch(pid(1, 7), false)
	w.watch(pid(1, 7), false)
	require.Len(t, w.asked, 1)
	w.down(w.asked[0], "{strange,reason}")
	require.Equal(t, 1, w.downs())
	w.s.sweep()
	w.s.sweep()
	require.Equal(t, 1, w.downs())
	require.Empty(t, w.asked, "what is gone is asked about no more")
	w.watch(pid(1, 7), true)
	require.Empty(t, w.s.pids)
	require.Empty(t, w.s.monitors.onDown)
}

// The monitor asks nothing of a node that is not connected, or that has restarted.
func TestDisconnectedProcessIsNotMonitored(t *testing.T) {
	w := newWorld(t)
	w.watch(pid(1, 7), false)
	require.Empty(t, w.asked)
	w.s.sweep()
	require.Empty(t, w.asked)
	w.link("e@there", 8)
	w.client.Up("e@there")
	w.s.drainInbox()
	w.s.sweep()
	require.Empty(t, w.asked)
	w.link("e@there", 7)
	w.client.Up("e@there")
	w.s.drainInbox()
	require.Len(t, w.asked, 1)
	require.Zero(t, w.downs())
}

// A reason that says nothing about the process is not its end. The process is monitored
// again when its node reconnects, and by the sweep, because it may have ended with just
// that reason.
func TestInconclusiveDownIsNotAnExit(t *testing.T) {
	w := newWorld(t)
	w.link("e@there", 7)
	w.watch(pid(1, 7), false)
	for _, reason := range []string{"noconnection", "unsupported", "incarnation", "system_limit"} {
		w.down(w.asked[0], reason)
		require.Empty(t, w.asked)
		w.client.Up("e@there")
		w.s.drainInbox()
		require.Len(t, w.asked, 1)
		w.down(w.asked[0], reason)
		w.s.sweep()
		require.Len(t, w.asked, 1, "one monitor, whoever made it")
	}
	require.Zero(t, w.downs())
	w.down(w.asked[0], "noproc")
	require.Equal(t, 1, w.downs())
}

// The sweep finds a lost DOWN: it monitors the process again, and the new monitor is
// answered. The old one is removed and reports nothing more.
func TestSweepRecoversLostDown(t *testing.T) {
	w := newWorld(t)
	w.link("e@there", 7)
	w.watch(pid(1, 7), false)
	lost := w.asked[0]
	w.s.sweep()
	require.Len(t, w.asked, 1)
	require.NotEqual(t, lost, w.asked[0])
	w.down(lost, "late")
	require.Zero(t, w.downs())
	w.down(w.asked[0], "noproc")
	require.Equal(t, 1, w.downs())
}

// During a burst, a process whose key is released soon is never monitored, and the others are
// monitored a little later.
func TestBurstDefersMonitors(t *testing.T) {
	w := newWorld(t)
	w.link("e@there", 7)
	for id := range uint64(burstLength) {
		w.watch(pid(id, 7), false)
	}
	require.Len(t, w.asked, burstLength)
	tie := func(id uint64) paxos.Tie {
		g, err := bucket.TieToPID(pid(id, 7))
		require.NoError(t, err)
		return g
	}
	w.client.Watch([]paxos.MonitorChange{{Tie: tie(100)}, {Tie: tie(101)}, {Tie: tie(102)}, {Tie: tie(101), Off: true}})
	w.awaitMonitors(burstLength + 2)
	require.Len(t, w.pids, burstLength+2, "monitors that were ever requested")

	w.watch(pid(103, 7), false)
	require.Len(t, w.pids, burstLength+2)
	w.exitAll()
	require.Len(t, w.pids, burstLength+3, "the exits end the burst, and its monitors are created at once")
	w.watch(pid(104, 7), false)
	require.Len(t, w.pids, burstLength+4)
}

// exitAll delivers a DOWN for each monitor.
func (w *world) exitAll() {
	for len(w.asked) > 0 {
		w.down(w.asked[0], "normal")
	}
}

// The holder of a lock exits just after its release, and a member may receive the DOWN first. If
// that ended the burst, the next monitors would cause more DOWNs.
func TestOccasionalExitsDoNotEndBurst(t *testing.T) {
	w := newWorld(t)
	w.link("e@there", 7)
	for id := range uint64(2 * burstLength) {
		w.watch(pid(id, 7), false)
	}
	for id := range uint64(3 * burstLength) {
		w.watch(pid(1000+id, 7), false)
		if id%3 == 0 {
			w.down(w.asked[0], "normal")
		}
		require.True(t, w.s.pids[pid(1000+id, 7)].deferred)
	}
}

func TestOnlyTiesToNodesInABurstMayWait(t *testing.T) {
	w := newWorld(t)
	w.link("e@there", 7)
	there, elsewhere := paxos.MonitorChange{Tie: paxos.Tie{Node: "e@there"}}, paxos.MonitorChange{Tie: paxos.Tie{Node: "f@there"}}
	mayWait := func(changes ...paxos.MonitorChange) bool { return w.s.bursts.cover(changes) }
	var id uint64
	for name, end := range map[string]func(){"an exit": w.exitAll, "a sweep": w.s.sweep} {
		for range burstLength + 1 {
			require.False(t, mayWait(there))
			id++
			w.watch(pid(id, 7), false)
		}
		require.True(t, mayWait(there, there))
		require.False(t, mayWait(there, elsewhere))
		end()
		require.False(t, mayWait(there), "%s ends the burst", name)
	}
}

// awaitMonitors serves the inbox until n monitors exist.
func (w *world) awaitMonitors(n int) {
	w.t.Helper()
	expect.Eventually(w.t, "the deferred monitors are created", func() (bool, any) {
		w.s.drainInbox()
		return len(w.asked) == n, len(w.asked)
	})
}

// A sweep checks a limited number of processes, and the next ones check the rest.
func TestSweepsRecheckProcessesInRotation(t *testing.T) {
	w := newWorld(t)
	w.link("e@there", 7)
	const n = maxRechecks + maxRechecks/2
	for id := range uint64(n) {
		w.watch(pid(id, 7), false)
	}
	w.awaitMonitors(n)
	first := make(map[etf.Ref]bool)
	for _, ref := range w.asked {
		first[ref] = true
	}
	for sweeps, left := range []int{n - maxRechecks, 0} {
		w.s.sweep()
		old := 0
		for _, ref := range w.asked {
			if first[ref] {
				old++
			}
		}
		require.Equal(t, left, old, "after sweep %d", sweeps)
		require.Len(t, w.asked, n)
	}
	for id := range uint64(n) {
		w.watch(pid(id, 7), true)
	}
	require.Empty(t, w.asked)
	require.Empty(t, w.s.monitors.onDown)
	w.s.sweep()
	require.Empty(t, w.s.pidRound)
}

// A node keeps a limited number of monitors. Processes beyond that have not ended. A sweep does not
// ask about all of them, but who waits for the end of one need not wait for its turn.
func TestMonitorLimitIsNotAnExit(t *testing.T) {
	w := newWorld(t)
	w.link("e@there", 7)
	const n = 3 * maxRechecks
	for id := range uint64(n) {
		w.watch(pid(id, 7), false)
	}
	for w.awaitMonitors(n); len(w.asked) > 0; {
		w.down(w.asked[0], "system_limit")
	}
	require.Zero(t, w.downs())
	w.s.sweep()
	require.Len(t, w.asked, maxRechecks)
	require.Zero(t, w.downs())

	last := w.s.pidRound[0]
	w.s.whenFree(last, func() {})
	w.s.drainInbox()
	require.Len(t, w.asked, maxRechecks+1)
	require.Equal(t, last, w.pids[w.asked[maxRechecks]])
	w.down(w.asked[maxRechecks], "noproc")
	require.Equal(t, 1, w.downs())
}

// If a monitor cannot be made, it is made later.
func TestFailedMonitorIsRetried(t *testing.T) {
	w := newWorld(t)
	w.link("e@there", 7)
	w.refuses = errors.New("no connection")
	w.watch(pid(1, 7), false)
	require.Empty(t, w.s.monitors.onDown)
	w.refuses = nil
	w.s.sweep()
	require.Len(t, w.asked, 1)
}

// A process of this node is checked too, because it may end before core has entered the
// monitor.
func TestLocalExitIsFoundWithoutDown(t *testing.T) {
	w := newWorld(t)
	here := etf.Pid{Node: etf.Atom(w.Name()), ID: 1, Creation: 7}
	w.watch(here, false)
	require.Equal(t, 1, w.downs(), "it is not there")
	w.watch(here, true)
	w.alive[here] = true
	w.watch(here, false)
	w.s.sweep()
	require.Equal(t, 1, w.downs())
	delete(w.alive, here)
	w.s.sweep()
	require.Equal(t, 2, w.downs())
}

// A process that tells of its end itself is monitored only if it may have done so too early.
func TestSessionReportsOwnExit(t *testing.T) {
	w := newWorld(t)
	here := etf.Pid{Node: etf.Atom(w.Name()), ID: 1, Creation: 7}
	w.alive[here] = true
	end := make(chan struct{})
	session := &ergoext.Idle{End: end, Ended: func(etf.Pid) { w.store.ProcessEnded(here) }}
	w.store.Driver.SetMonitor(w.client)
	w.does = session
	w.watch(here, false)
	require.Empty(t, w.asked)

	close(end)
	session.ProcessLoop(gen.ProcessState{Process: &fakeProcess{w: w}}, make(chan bool, 1))
	w.s.drainInbox()
	require.Equal(t, 1, w.downs())
	w.watch(here, true)
	w.watch(here, false)
	require.Len(t, w.asked, 1, "it has told, and core has not removed it yet")
	w.watch(here, true)

	w.does = &ergoext.Idle{}
	w.watch(here, false)
	require.Len(t, w.asked, 1, "it tells nobody")
}

// The references are the monitor's own, and each is used only once.
func TestMonitorReferencesAreUnique(t *testing.T) {
	one, two := monitors{self: etf.Pid{Node: "n@h", ID: 1000, Creation: 5}}, monitors{self: etf.Pid{Node: "n@h", ID: 1001, Creation: 5}}
	seen := make(map[[5]uint32]bool)
	const more = 300_000 // ergo's repeat before that
	for range more {
		seen[one.ref().ID] = true
	}
	for range more {
		seen[two.ref().ID] = true
	}
	require.Len(t, seen, 2*more)
	require.NotZero(t, one.ref().ID[2], "ergo's have a zero here")
}

// asking asks about several processes at once, and returns the answers so far.
func (w *world) asking(pids ...etf.Pid) map[etf.Pid]bool {
	answers := make(map[etf.Pid]bool)
	for _, p := range pids {
		w.client.Alive(p, func(alive bool) {
			_, twice := answers[p]
			require.False(w.t, twice)
			answers[p] = alive
		})
	}
	w.s.drainInbox()
	return answers
}

// The last of many questions is about a name that nobody has. When that is answered, all
// processes without an answer run.
func TestFenceCompletesLivenessChecks(t *testing.T) {
	w := newWorld(t)
	w.link("e@there", 7)
	dead, runs, unknown, other := pid(1, 7), pid(2, 7), pid(3, 7), pid(4, 8)
	answers := w.asking(dead, runs, unknown, other)
	require.Equal(t, map[etf.Pid]bool{other: true}, answers, "there is no notification about another incarnation")
	require.Len(t, w.asked, 4)
	fence := w.asked[3]
	require.Equal(t, fenceName, w.names[fence].Name)
	w.down(w.asked[0], "noproc")
	w.down(w.asked[1], "noconnection") // unknown is asked[1] after the first has gone
	require.Len(t, answers, 3)
	w.down(fence, "noproc")
	require.Equal(t, map[etf.Pid]bool{dead: false, runs: true, unknown: true, other: true}, answers)
	require.Empty(t, w.asked)
	require.Empty(t, w.s.monitors.onDown)

	w.refuses = errors.New("no connection")
	require.Equal(t, map[etf.Pid]bool{runs: true}, w.asking(runs))
}

// The monitor tells other nodes whether it is connected to a given start of a node.
func TestConnectionQueryIsAnsweredOnce(t *testing.T) {
	w := newWorld(t)
	var answers []bool
	w.client.Connected([]string{"a@there", "b@there"}, "e@there", 7, func(yes bool) { answers = append(answers, yes) })
	w.s.drainInbox()
	require.Len(t, w.s.polls.open, 2)
	w.s.onPeerMessage(etf.Tuple{answerSeen, 1, true})
	w.s.onPeerMessage(etf.Tuple{answerSeen, 1, true})
	w.s.onPeerMessage(etf.Tuple{answerSeen, 99, true})
	w.s.onPeerMessage(etf.Tuple{askConnected, 1, 2, 3, 4})
	w.s.onPeerMessage(etf.Tuple{})
	require.Equal(t, []bool{true}, answers)
	w.s.onPeerMessage(etf.Tuple{answerSeen, int64(2), false})
	require.Equal(t, []bool{true, false}, answers)
	require.Empty(t, w.s.polls.open)

	w.s.polls.open[5] = peerQuery{asked: time.Now().Add(-2 * queryTimeout)}
	w.s.polls.open[6] = peerQuery{asked: time.Now()}
	w.s.sweep()
	require.Len(t, w.s.polls.open, 1)
}

// ergo's own network stack returns only 18 bits of a reference's first word, so a DOWN would not
// match its monitor. Store.EndProcess takes the reply as proof that the member has acted on all
// earlier messages, which may have arrived together.
func TestConnectionQueryFollowsPendingMonitorsAndExits(t *testing.T) {
	w, p := newWorld(t), pid(1, 5)
	w.link(string(p.Node), p.Creation)
	ask := func() {
		w.s.onPeerMessage(etf.Tuple{askConnected, etf.Pid{Node: "asker@host"}, 1, p.Node, int(p.Creation)})
	}
	tie, err := bucket.TieToPID(p)
	require.NoError(t, err)
	w.client.Watch([]paxos.MonitorChange{{Tie: tie}})
	ask()
	require.Len(t, w.asked, 1, "the monitor precedes the reply")
	w.s.monitors.down(gen.MessageDown{Ref: w.asked[0], Pid: p, Reason: "noproc"})
	ask()
	require.Equal(t, 1, w.downs(), "the store knows of the exit before the reply")
}

func TestReferencesSurviveErgosDecoder(t *testing.T) {
	m, seen := monitors{last: 1<<18 - 2}, make(map[etf.Ref]bool)
	for range 4 {
		ref := m.ref()
		require.Less(t, ref.ID[0], uint32(1<<18))
		seen[ref] = true
	}
	m.last = 0
	require.NotContains(t, seen, m.ref())
}

// Through a proxy of ergo, the reason of a lost connection is noproxy. The process may still be
// running.
func TestLostProxyIsNotAnExit(t *testing.T) {
	w := newWorld(t)
	w.link("far@host", 7)
	w.watch(etf.Pid{Node: "far@host", ID: 2000, Creation: 7}, false)
	w.down(w.asked[0], "noproxy")
	require.Zero(t, w.downs())
}

// The references of an earlier monitor process have the same numbers.
func TestForeignReferenceMatchesNoMonitor(t *testing.T) {
	m, earlier := monitors{self: etf.Pid{ID: 1001}, last: 1 << refWordBits}, monitors{self: etf.Pid{ID: 1000}, last: 1 << refWordBits}
	own := m.ref()
	require.Equal(t, m.last, m.numberOf(own))
	require.Zero(t, m.numberOf(earlier.ref()))
	require.Zero(t, m.numberOf(etf.Ref{}))
}
