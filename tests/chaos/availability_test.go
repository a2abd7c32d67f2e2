//go:build linux

package chaos

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/transfers"
)

// A keyed call with the default timeout must return a reply if, from its start to its end:
//
//   - the caller's own host runs, so that at least one host is reachable;
//   - the caller and enough nodes for a quorum of any members are connected to each other;
//   - every other host is either connected to the caller, or has crashed, is paused or is isolated.
//     A host that only the caller cannot reach keeps its entities (docs/reference/entities.md);
//   - the cluster has room.

// failedKeyedCall is the finding.
const failedKeyedCall = "a keyed call has failed although a quorum and a host were reachable"

const (
	// maxBriefFault is the length up to which a pause or a fault of the network counts as none.
	maxBriefFault = 300 * time.Millisecond
	// redialTime is how long the others may take to connect to a restarted node.
	redialTime = 4 * time.Second
)

// hostRecord has what only the check of keyed calls needs to know.
type hostRecord struct {
	// hostFaults are those outside the schedule, which have no machines.
	hostFaults []hostFault
	// stalls are the times in which the run itself was held up.
	stalls []*disturbance
	// settled, unless it is 0, is when all nodes and hosts had reconnected after the last fault.
	settled int64
}

type hostFault struct {
	node string
	*disturbance
}

// disturbHost records a fault of a host until the returned function is called.
func (w *world) disturbHost(node, why string) (over func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	d := &disturbance{from: now(), why: why}
	w.hostFaults = append(w.hostFaults, hostFault{node, d})
	return func() { d.to = now() }
}

func (w *world) noteSettled() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.settled = now()
}

// availability decides which keyed calls must succeed.
type availability struct {
	record
	hostRecord
	// names are those of the Go nodes, by machine. All others run on the last machine.
	names []string
	// mayBeFull applies until settled.
	mayBeFull bool
}

// availability must be called after the last fault.
func (w *world) availability() *availability {
	w.mu.Lock()
	defer w.mu.Unlock()
	a := &availability{record: w.record, hostRecord: w.hostRecord, mayBeFull: w.o.mayBeFull()}
	for i := range w.nodes {
		a.names = append(a.names, w.cluster.Name(i+1))
	}
	return a
}

func (a *availability) machineOf(node string) int {
	if i := slices.Index(a.names, node); i >= 0 {
		return i
	}
	return a.nodes
}

func (d *disturbance) isCrash() bool {
	return slices.Contains([]string{"kill", "crash", "wipe", "outage"}, d.why)
}

// affects reports whether a fault, or the reconnection after it, overlaps a time.
func (a *availability) affects(d *disturbance, from, to int64) bool {
	if d.to == 0 {
		return d.from <= to
	}
	length := time.Duration(d.to - d.from)
	var recovery time.Duration
	switch {
	case d.why == "stop":
	case d.isCrash(), d.why == "resize", d.why == "merge":
		recovery = redialTime
	case length <= maxBriefFault:
		return false
	default: // TCP doubles the delay of its retransmissions, and a long silence closes the connection
		recovery = min(3*length, reconnect)
	}
	end := d.to + int64(recovery)
	if d.to <= a.settled {
		end = min(end, a.settled)
	}
	return d.from <= to && end >= from
}

// mustSucceed applies the rules above to a call of a node between two times.
func (a *availability) mustSucceed(node string, from, to int64) bool {
	isOwn := func(f hostFault) bool { return f.node == node && a.affects(f.disturbance, from, to) }
	if slices.ContainsFunc(a.hostFaults, isOwn) || a.mayBeFull && from < cmp.Or(a.settled, never) {
		return false
	}
	caller := a.machineOf(node)
	var broken []uint // sets of machines that are not all connected and running
	for _, d := range a.disturbances {
		switch {
		case !a.affects(d, from, to):
		case d.b == all:
			broken = append(broken, 1<<d.a)
		case d.why != "isolate" && (d.a == caller || d.b == caller):
			return false
		default:
			broken = append(broken, 1<<d.a|1<<d.b)
		}
	}
	for nodes := range uint(1) << a.nodes {
		isWithin := func(set uint) bool { return set&^(nodes|1<<caller) == 0 }
		if bits.OnesCount(nodes) >= paxos.Quorum(a.size)+a.nodes-a.size && !slices.ContainsFunc(broken, isWithin) {
			return true
		}
	}
	return false
}

// hasCrashed reports whether a node, or with "" any node, has crashed between two times.
func (a *availability) hasCrashed(node string, from, to int64) bool {
	isCrashOf := func(name string, d *disturbance) bool {
		return d.isCrash() && (node == "" || node == name) && from <= d.from && d.from <= to
	}
	return slices.ContainsFunc(a.hostFaults, func(f hostFault) bool { return isCrashOf(f.node, f.disturbance) }) ||
		slices.ContainsFunc(a.disturbances, func(d *disturbance) bool { return d.b == all && isCrashOf(a.names[d.a], d) })
}

// hasClockStep reports whether the clock of a node was set between two times.
func (a *availability) hasClockStep(from, to int64) bool {
	return slices.ContainsFunc(a.clocks, func(c clock) bool {
		return c.offset != 0 && (from <= c.from && c.from <= to || from <= c.to && c.to <= to)
	})
}

// judgedCalls counts the keyed calls that had to succeed. All other counts are parts of calls.
type judgedCalls struct {
	calls int
	// throughout would have had to succeed even if they had taken their whole timeout.
	throughout int
	// crashed have spanned the crash of any host, and crashedInHandler that of a host which had
	// begun their handler.
	crashed, crashedInHandler int
	// expired and stalled have failed after a step of a clock, or while the run itself was held up.
	expired, stalled int
}

func (j judgedCalls) String() string {
	return fmt.Sprintf("%d keyed calls had to succeed, %d of them by the faults of their whole timeout; %d spanned the crash of a host, "+
		"which had begun %d of them; excused failures: %d expired after a step of a clock, %d while the machine stalled",
		j.calls, j.throughout, j.crashed, j.crashedInHandler, j.expired, j.stalled)
}

// judge returns a finding for each call that had to succeed and has failed.
func (a *availability) judge(calls []*transfers.Call) (findings []string, j judgedCalls) {
	for _, c := range calls {
		from, to := a.timeOf(c.Begin), a.timeOf(c.End)
		if !c.HasDefaultTimeout() || !a.mustSucceed(c.Node, from, to) {
			continue
		}
		j.calls++
		if a.mustSucceed(c.Node, from, from+int64(transfers.DefaultTimeout)) {
			j.throughout++
		}
		if a.hasCrashed("", from, to) {
			j.crashed++
		}
		if slices.ContainsFunc(c.Hosts, func(host string) bool { return a.hasCrashed(host, from, to) }) {
			j.crashedInHandler++
		}
		switch {
		case c.HasReply():
		case c.Outcome == transfers.Expired && a.hasClockStep(from-int64(maxClockSampleAge), to):
			j.expired++
		case slices.ContainsFunc(a.stalls, func(d *disturbance) bool { return d.from <= to && d.to >= from }):
			j.stalled++
		default:
			findings = append(findings, fmt.Sprintf("%s: %s\n%s", failedKeyedCall, c, a.faultsAround(from, to)))
		}
	}
	return findings, j
}

// faultsAround lists the faults during and shortly before a call, in seconds since its start.
func (a *availability) faultsAround(from, to int64) string {
	var text strings.Builder
	add := func(d *disturbance, of string) {
		if d.from <= to && cmp.Or(d.to, never) >= from-int64(reconnect) {
			fmt.Fprintf(&text, "[%s, %s] %s of %s\n", seconds(d.from-from), seconds(cmp.Or(d.to, to)-from), d.why, of)
		}
	}
	for _, d := range a.disturbances {
		add(d, fmt.Sprint(d.a, " and ", d.b))
	}
	for _, f := range a.hostFaults {
		add(f.disturbance, "the host on "+f.node)
	}
	for _, c := range a.clocks {
		if c.offset != 0 {
			add(&disturbance{from: c.from, to: c.to, why: fmt.Sprint("clock offset ", time.Duration(c.offset))}, fmt.Sprint(c.machine))
		}
	}
	return text.String()
}
