package dist

import (
	"time"

	"github.com/paxoskv/paxoskv/dist/internal/control"
	"github.com/paxoskv/paxoskv/internal/ticker"

	"github.com/ergo-services/ergo/etf"
)

// minBeats is the number of heartbeats per silence timeout, unless that would exceed maxBeatInterval. A
// peer is disconnected after one beat fewer, because it may stop responding right after a beat.
const beats = 5

// maxBeatInterval is the longest time between heartbeats. An Erlang node disconnects a peer after
// net_ticktime (60 s) without traffic, and this node sends at least once every two beats.
const longestBeat = 12 * time.Second

// beatSchedule returns the heartbeat interval and the number of beats per silence timeout.
func rhythm(silence time.Duration) (every time.Duration, n int) {
	n = max(beats, int((silence+longestBeat-1)/longestBeat))
	return silence / time.Duration(n), n
}

// probeName is a process name that is never registered. A running node replies to a monitor on it with an
// immediate DOWN, and a suspended node does not, so the monitor serves as a ping that Erlang understands.
const probeName = etf.Atom("$dist_probe")

// liveness is the failure detector's state for one connection. It counts beats instead of comparing
// timestamps, so a node that was itself suspended sees one late beat rather than unresponsive peers.
type vitals struct {
	in, out       uint64
	silent, stuck int
	beats         int // per silence timeout; see beatSchedule
	stuckMost     int // beats for which the peer may read nothing
	loose         bool
}

// beat advances the detector by one heartbeat, given the total bytes received and sent. It returns whether
// to send a probe or a tick, or the reason to disconnect. waiting reports whether data is queued;
// probeAfter is the number of silent beats tolerated before probing.
func (v *vitals) beat(in, out uint64, waiting bool, patience int) (probe, tick bool, verdict error) {
	heard, wrote := in != v.in, out != v.out
	v.in, v.out = in, out
	v.silent++
	if heard {
		v.silent = 0
	}
	v.stuck++
	if wrote || !waiting {
		v.stuck = 0
	}
	switch {
	case v.silent >= v.beats-1:
		return false, false, ErrSilent
	case v.stuck >= v.stuckMost:
		return false, false, ErrStalled
	}
	return v.silent > patience, heard && !wrote, nil
}

// newLiveness returns the initial detector state. A Go peer that reads nothing for the silence timeout may
// be behind a one-way partition, which a member must detect. An Erlang peer gets looseBeats times as long:
// behind such a partition it disconnects by itself, and if it is merely overloaded it should keep its tied
// keys.
func newVitals(beats int, ours bool) vitals {
	v := vitals{beats: beats, stuckMost: beats - 1}
	if !ours {
		v.stuckMost *= looseBeats
	}
	return v
}

// looseBeats is the factor by which heartbeats slow down on a loose connection, capped by maxBeatInterval.
// With the default silence timeout, the peer is disconnected after a minute, as in Erlang.
const looseBeats = 12

// Ease reduces heartbeat traffic on the current connections, using how to classify each peer. Every probe
// wakes both nodes, which adds up in a large cluster.
//
// If follows is true, the peer is expected to probe, and this node probes only if the peer does not. A node
// that all others follow thus sends its probes and receives the replies in one batch.
//
// If loose is true, the silence timeout is multiplied by twelve, but not beyond the greater of one minute
// and Options.Silence. The extension is suspended while a local process has a monitor or link across the
// connection.
func (w *Wire) Ease(how func(peer string) (follows, loose bool)) {
	for _, l := range w.table.links() {
		follows, loose := how(l.peer.Name)
		l.follows.Store(follows)
		l.loose.Store(loose)
	}
}

// heartbeat runs the failure detector for all connections. Its ticks are aligned with the node's other
// periodic work, so that the process wakes up once for all of it.
func (w *Wire) heartbeat() {
	defer w.work.Done()
	every, _ := rhythm(w.opts.Silence)
	loose := min(looseBeats, int(longestBeat/every))
	timer := time.NewTimer(ticker.Next(time.Now(), every))
	defer timer.Stop()
	for n := 1; ; n++ {
		select {
		case <-timer.C:
			timer.Reset(ticker.Next(time.Now(), every))
		case <-w.ctx.Done():
			return
		}
		for _, l := range w.table.links() {
			if l.serving.Load() && !l.isClosed() && (!l.isLoose() || n%loose == 0) {
				l.beat()
			}
		}
	}
}

// isLoose reports whether the connection is loose and no local process has a monitor or link across it. A
// change resets the beat counts, because the beat interval changes.
func (l *link) isLoose() bool {
	loose := l.loose.Load()
	if loose {
		l.sig.mu.Lock()
		loose = len(l.sig.out) == 0 && l.sig.links.Len() == 0
		l.sig.mu.Unlock()
	}
	if v := &l.vitals; v.loose != loose {
		v.loose, v.silent, v.stuck = loose, 0, 0
	}
	return loose
}

// beat runs one heartbeat: it sends a tick or probe, or disconnects a peer that is silent or not reading.
func (l *link) beat() {
	patience := 0
	if l.follows.Load() {
		patience = 1
	}
	out, waiting := l.bytesOut.Load(), l.queue.waiting() > 0
	if waiting { // count acknowledged bytes: the kernel accepts more only after a third of a full buffer drains
		out -= uint64(untaken(l.conn))
	}
	probe, tick, verdict := l.vitals.beat(l.bytesIn.Load(), out, waiting, patience)
	switch {
	case verdict != nil:
		l.close(verdict)
	case probe:
		l.probe(0)
	case tick:
		l.queue.push(tickFrame, true)
	}
}

// tickFrame is the empty keepalive frame.
var tickFrame = []byte{0, 0, 0, 0}

// probe sends a liveness probe, whose reply carries the same number. Probes and their replies are written
// inline, because waking the writers of many connections costs more.
func (l *link) probe(question uint64) {
	m := monitor{by: l.wire.probePid(), target: control.Who{Name: probeName}}
	l.post(m.message(control.Monitor, l.wire.wireRef(question)), nil, true)
}

// answer replies to a probe with a noproc DOWN.
func (l *link) answer(probe control.Message) {
	l.post(l.downOf(&peerMonitor{by: probe.From.Pid, name: probeName, ref: probe.Ref}, etf.Pid{}, "noproc"), nil, true)
}

// probePid returns the sender of probes. ergo never assigns this ID to a process.
func (w *Wire) probePid() etf.Pid {
	return etf.Pid{Node: etf.Atom(w.name), ID: 2, Creation: w.opts.Creation}
}
