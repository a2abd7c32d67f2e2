package dist

import (
	"time"

	"github.com/paxoskv/paxoskv/dist/internal/control"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"

	"github.com/ergo-services/ergo/etf"
)

// minBeats is the number of heartbeats per silence timeout, unless that would exceed
// maxBeatInterval. A peer is disconnected after one beat fewer, because it may stop responding
// right after a beat.
const minBeats = 5

// maxBeatInterval is the longest time between heartbeats. An Erlang node disconnects a peer after
// net_ticktime (60 s) without traffic, and this node sends at least once every two beats.
const maxBeatInterval = 12 * time.Second

// beatSchedule returns the heartbeat interval and the number of beats per silence timeout.
func beatSchedule(silence time.Duration) (every time.Duration, n int) {
	n = max(minBeats, int((silence+maxBeatInterval-1)/maxBeatInterval))
	return silence / time.Duration(n), n
}

// probeName is a process name that is never registered. A running node replies to a monitor on it
// with an immediate DOWN, and a suspended node does not, so the monitor serves as a ping that
// Erlang understands.
const probeName = etf.Atom("$dist_probe")

// liveness is the failure detector's state for one connection. It counts beats instead of comparing
// timestamps, so a node that was itself suspended sees one late beat rather than unresponsive
// peers.
type liveness struct {
	in, out       uint64
	silent, stuck int
	beats         int // per silence timeout; see beatSchedule
	maxStuck      int // beats for which the peer may read nothing
	loose         bool
}

// beat advances the detector by one heartbeat, given the total bytes received and sent. It returns
// whether to send a probe or a tick, or the reason to disconnect. waiting reports whether data is
// queued; probeAfter is the number of silent beats tolerated before probing.
func (v *liveness) beat(in, out uint64, waiting bool, probeAfter int) (probe, tick bool, verdict error) {
	received, wrote := in != v.in, out != v.out
	v.in, v.out = in, out
	v.silent++
	if received {
		v.silent = 0
	}
	v.stuck++
	if wrote || !waiting {
		v.stuck = 0
	}
	switch {
	case v.silent >= v.beats-1:
		return false, false, ErrSilent
	case v.stuck >= v.maxStuck:
		return false, false, ErrStalled
	}
	return v.silent > probeAfter, received && !wrote, nil
}

// newLiveness returns the initial detector state. A Go peer that reads nothing for the silence
// timeout may be behind a one-way partition, which a member must detect. An Erlang peer gets
// looseBeats times as long: behind such a partition it disconnects by itself, and if it is merely
// overloaded it should keep its tied keys.
func newLiveness(beats int, isGoPeer bool) liveness {
	v := liveness{beats: beats, maxStuck: beats - 1}
	if !isGoPeer {
		v.maxStuck *= looseBeats
	}
	return v
}

// looseBeats is the factor by which heartbeats slow down on a loose connection, capped by
// maxBeatInterval. With the default silence timeout, the peer is disconnected after a minute, as in
// Erlang.
const looseBeats = 12

// Ease reduces heartbeat traffic on the current connections, using how to classify each peer. Every
// probe wakes both nodes, which adds up in a large cluster.
//
// If follows is true, the peer is expected to probe, and this node probes only if the peer does
// not. A node that all others follow thus sends its probes and receives the replies in one batch.
//
// If loose is true, the silence timeout is multiplied by twelve, but not beyond the greater of one
// minute and Options.Silence. The extension is suspended while a local process has a monitor or
// link across the connection. A DropIn node never extends it, because ergo does not report calls of
// MonitorNode.
func (w *Wire) Ease(how func(peer string) (follows, loose bool)) {
	for _, c := range w.table.connections() {
		follows, loose := how(c.peer.Name)
		c.follows.Store(follows)
		c.loose.Store(loose && !w.opts.DropIn)
	}
}

// heartbeat runs the failure detector for all connections. Its ticks are aligned with the node's
// other periodic work, so that the process wakes up once for all of it.
func (w *Wire) heartbeat() {
	defer w.work.Done()
	every, _ := beatSchedule(w.opts.Silence)
	loose := min(looseBeats, int(maxBeatInterval/every))
	timer := time.NewTimer(ergoext.NextTick(time.Now(), every))
	defer timer.Stop()
	for n := 1; ; n++ {
		select {
		case <-timer.C:
			timer.Reset(ergoext.NextTick(time.Now(), every))
		case <-w.ctx.Done():
			return
		}
		for _, c := range w.table.connections() {
			if c.serving.Load() && !c.isClosed() && (!c.isLoose() || n%loose == 0) {
				c.beat()
			}
		}
	}
}

// isLoose reports whether the connection is loose and no local process has a monitor or link across
// it. A change resets the beat counts, because the beat interval changes.
func (c *connection) isLoose() bool {
	loose := c.loose.Load()
	if loose {
		c.sig.mu.Lock()
		loose = len(c.sig.out) == 0 && c.sig.links.Len() == 0
		c.sig.mu.Unlock()
	}
	if v := &c.liveness; v.loose != loose {
		v.loose, v.silent, v.stuck = loose, 0, 0
	}
	return loose
}

// beat runs one heartbeat: it sends a tick or probe, or disconnects a peer that is silent or not
// reading.
func (c *connection) beat() {
	probeAfter := 0
	if c.follows.Load() {
		probeAfter = 1
	}
	out, waiting := c.bytesOut.Load(), c.queue.waiting() > 0
	if waiting { // count acknowledged bytes: the kernel accepts more only after a third of a full buffer drains
		out -= uint64(unackedBytes(c.conn))
	}
	probe, tick, verdict := c.liveness.beat(c.bytesIn.Load(), out, waiting, probeAfter)
	switch {
	case verdict != nil:
		c.close(verdict)
	case probe:
		c.probe(0)
	case tick:
		c.queue.push(tickFrame, true)
	}
}

// tickFrame is the empty keepalive frame.
var tickFrame = []byte{0, 0, 0, 0}

// probe sends a liveness probe, whose reply carries the same number. Probes and their replies are
// written inline, because waking the writers of many connections costs more.
func (c *connection) probe(number uint64) {
	m := monitor{by: c.wire.probePid(), target: control.Who{Name: probeName}}
	c.post(m.message(control.Monitor, c.wire.wireRef(number)), nil, true)
}

// answer replies to a probe with a noproc DOWN.
func (c *connection) answer(probe control.Message) {
	c.post(c.downOf(&peerMonitor{by: probe.From.Pid, name: probeName, ref: probe.Ref}, etf.Pid{}, "noproc"), nil, true)
}

// probePid returns the sender of probes. ergo never assigns this ID to a process.
func (w *Wire) probePid() etf.Pid {
	return etf.Pid{Node: etf.Atom(w.name), ID: 2, Creation: w.opts.Creation}
}
