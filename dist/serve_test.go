package dist

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/paxoskv/paxoskv/dist/internal/control"
	"github.com/paxoskv/paxoskv/dist/internal/ext"
	"github.com/paxoskv/paxoskv/dist/internal/frame"
	"github.com/paxoskv/paxoskv/dist/internal/linkset"
	"github.com/paxoskv/paxoskv/dist/internal/shake"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// posted are the messages that wait to be written to a peer.
func posted(t *testing.T, l *connection) (ms []control.Message) {
	scanner := frame.NewScanner(bytes.NewReader(drain(l.queue)), 1<<20)
	for {
		b, _, err := scanner.Next()
		if err != nil {
			return ms
		}
		m, rest, err := control.Parse(b[len(frame.Header):], nil)
		require.NoError(t, err)
		if m.Payload {
			m.Reason = ext.Reason(rest)
		}
		ms = append(ms, m)
	}
}

func TestPeerMonitorsAndLinksAreLimited(t *testing.T) {
	for asks, answer := range map[control.Op]control.Op{control.Monitor: control.MonitorExit, control.Link: control.Exit} {
		t.Run(fmt.Sprint(asks), func(t *testing.T) {
			w := lonelyWire(t)
			defer w.stop()
			w.node, w.maxMonitors, w.maxLinks = crowd{}, 10, 10
			l := newConnection(w, scripted{}, shake.Name{Name: "p@h", Flags: shake.Announced}, false)
			l.router = crowd{}
			for n := range uint32(11) {
				require.Empty(t, posted(t, l), "%d", n)
				l.dispatch(control.Message{Op: asks, From: control.Who{Pid: etf.Pid{Node: "p@h", ID: uint64(n)}},
					To: control.Who{Pid: etf.Pid{Node: "a@h", ID: 9, Creation: w.opts.Creation}}, Ref: etf.Ref{Node: "p@h", ID: [5]uint32{n}}}, payload{})
			}
			require.False(t, l.isClosed())
			answers := posted(t, l)
			require.Len(t, answers, 1)
			require.Equal(t, answer, answers[0].Op)
			require.Equal(t, "system_limit", answers[0].Reason)
		})
	}
}

func TestNoprocTakesPrecedenceOverSystemLimit(t *testing.T) {
	w := lonelyWire(t)
	defer w.stop()
	w.node, w.maxMonitors = emptyNode{}, 0
	l := newConnection(w, scripted{}, shake.Name{Name: "p@h", Flags: shake.Announced}, false)
	l.dispatch(control.Message{Op: control.Monitor, From: control.Who{Pid: somePid},
		To: control.Who{Pid: etf.Pid{Node: "a@h", ID: 9, Creation: w.opts.Creation}}, Ref: etf.Ref{Node: "p@h"}}, payload{})
	answers := posted(t, l)
	require.Len(t, answers, 1)
	require.Equal(t, "noproc", answers[0].Reason)
}

// asked is a fake ergo router that counts monitors.
type asked struct {
	crowd
	monitors map[etf.Ref]bool
}

func (a asked) RouteMonitor(_, _ etf.Pid, ref etf.Ref) error { a.monitors[ref] = true; return nil }
func (a asked) RouteDemonitor(_ etf.Pid, ref etf.Ref) error  { delete(a.monitors, ref); return nil }

// When the process exits, each remaining monitor gets a DOWN with its own reference.
func TestPeerMonitorsShareOneErgoMonitor(t *testing.T) {
	w, core := lonelyWire(t), asked{monitors: map[etf.Ref]bool{}}
	defer w.stop()
	w.node = core
	l := newConnection(w, scripted{}, shake.Name{Name: "p@h", Flags: shake.Announced}, false)
	l.router = core
	local := etf.Pid{Node: "a@h", ID: 9, Creation: w.opts.Creation}
	ref := func(n uint32) etf.Ref { return etf.Ref{Node: "p@h", ID: [5]uint32{n}} }
	for n := range uint32(5) {
		l.dispatch(control.Message{Op: control.Monitor, From: control.Who{Pid: somePid}, To: control.Who{Pid: local}, Ref: ref(n)}, payload{})
	}
	end := func(n uint32) {
		l.dispatch(control.Message{Op: control.Demonitor, From: control.Who{Pid: somePid}, To: control.Who{Pid: local}, Ref: ref(n)}, payload{})
	}
	end(0)
	end(3)
	require.Len(t, core.monitors, 1)
	for r := range core.monitors {
		require.NoError(t, l.MonitorExit(etf.Pid{}, local, "why", r))
		require.NoError(t, l.MonitorExit(etf.Pid{}, local, "why", r), "once")
	}
	var told []etf.Ref
	for _, m := range posted(t, l) {
		require.Equal(t, "why", m.Reason)
		told = append(told, m.Ref)
	}
	require.ElementsMatch(t, []etf.Ref{ref(1), ref(2), ref(4)}, told)
	require.Empty(t, l.sig.in)

	clear(core.monitors)
	l.dispatch(control.Message{Op: control.Monitor, From: control.Who{Pid: somePid}, To: control.Who{Pid: local}, Ref: ref(6)}, payload{})
	require.Len(t, core.monitors, 1)
	end(6)
	require.Empty(t, core.monitors, "the last one ends core's too")
}

func TestReaderPanicClosesOnlyItsConnection(t *testing.T) {
	w := lonelyWire(t)
	defer w.stop()
	b := framed(t, true, control.Message{Op: control.AliasSend, From: control.Who{Pid: somePid}, Ref: someRef}, 1)
	stream := append(binary.BigEndian.AppendUint32(nil, uint32(len(b))), b...)
	l := newConnection(w, scripted{in: bytes.NewReader(stream)}, shake.Name{Name: "p@h", Flags: shake.Announced}, false)
	w.node = panicky{}
	require.ErrorContains(t, l.readRecovering(), "a fault of core")
	require.Equal(t, uint64(1), w.Stats().Panics)
}

// Concurrent reports would write to the same map in ergo and crash the process.
func TestNodeDownReportsAreSerialized(t *testing.T) {
	w := lonelyWire(t)
	defer w.stop()
	var reports atomic.Int32
	var all sync.WaitGroup
	for i := range 20 {
		l := newConnection(w, scripted{}, shake.Name{Name: fmt.Sprintf("p%d@h", i)}, false)
		l.close(ErrPeerClosed)
		all.Go(func() { // what ergo does for each connection
			protocol{w}.Serve(l, emptyNode{})
			assert.Equal(t, int32(1), reports.Add(1))
			for range 1000 {
				runtime.Gosched()
			}
			reports.Add(-1)
			protocol{w}.Terminate(l)
		})
	}
	all.Wait()
}

// listing is a fake of ergo's link list that has duplicate entries.
type listing struct {
	node.CoreRouter
	names atomic.Int32
}

func (c *listing) RouteUnlink(etf.Pid, etf.Pid) error {
	if c.names.Load() > 0 {
		c.names.Add(-1)
	}
	return nil
}

func TestUnlinkRemovesDuplicateErgoEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		core := &listing{}
		core.names.Store(16)
		l := &connection{router: core}
		l.unlinkInErgo(linkset.Pair{Local: etf.Pid{ID: 1}, Remote: etf.Pid{ID: 2}})
		time.Sleep(settleDelays[0])
		synctest.Wait()
		require.Zero(t, core.names.Load())
	})
}
