//go:build linux

package chaos

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/linear"
)

// The judge's tolerances.
const (
	// reconnect is how long after a disturbance two nodes may still be apart. A silent node is
	// disconnected after 5 s, so even a shorter cut may end that way. It is dialled again within
	// 1 s, with 3 s for the handshake.
	reconnect = 12 * time.Second
	// eraseBound is how long a key may outlive what it is tied to, after all is healed.
	eraseBound = 15 * time.Second
	// lateBound is how much later than its time a call may end, on a node that runs, and enough is
	// how long one must have had before its failure is a finding.
	lateBound, enough = 2 * time.Second, 3 * time.Second
	clockDoubt        = 50 * time.Millisecond
	// contention is how many times longer than the mean call one on a contended key may take. It
	// loses several rounds, and then waits for a permit; the usual factor is below 10.
	contention = 20

	never = math.MaxInt64
	all   = -1 // machines
)

// record is everything that is known about a run. Times are nanoseconds of the machine's monotonic
// clock.
type record struct {
	calls        []*call
	disturbances []*disturbance
	clocks       []clock
	// Of the machines, nodes have a node, of which size have seats. wallAtZero is the time of day
	// when the monotonic clock was zero, and healed is when the last fault was over.
	nodes, size        int
	wallAtZero, healed int64
}

// call is a call of a client, on machine from, of the node on machine at.
type call struct {
	key, value string // no two puts have the same value
	put        bool
	at, from   int
	tie        *process // of a put; nil if there is none
	session    *session // likewise
	until      int64    // its deadline, in ms since 1970; 0 if there is none
	begin      int64
	timeout    int64
	answer
}

// answer is what a client knows about its call. end is 0 if there was none.
type answer struct {
	end     int64
	outcome outcome
	got     string
	rev     paxos.Rev
	gaveUp  bool // for want of time, or of a quorum
	err     error
}

type outcome int

const (
	unknown outcome = iota // the call may have taken effect, or may still do so
	found
	absent  // also the success of a release, an empty or a delete, which has no err
	refused // nothing was done, and nothing will be
	changed // like refused, because a swap or a delete found another entry
)

// String shows it on one line.
func (c *call) String() string {
	what := "get"
	if c.put {
		what = "put " + c.value
	}
	if c.tie != nil {
		what += fmt.Sprintf(" with a process of %d until %s", c.tie.machine, seconds(c.tie.end))
	}
	if c.session != nil {
		what += " in " + c.session.String()
	}
	if c.until != 0 {
		what += fmt.Sprint(" until ", c.until)
	}
	what = fmt.Sprintf("%s %s on %d by %d [%s, %s]: ", what, c.key, c.at, c.from, seconds(c.begin), seconds(c.end))
	if c.err != nil {
		return what + c.err.Error()
	}
	return what + c.got + " rev " + c.rev.String()
}

func seconds(ns int64) string { return fmt.Sprintf("%.6f", float64(ns)/1e9) }

// process is one that keys are tied to. It was born at born or later, and ended at end or later;
// ended is when that was known. They are 0 while it runs.
type process struct {
	pid              etf.Pid
	node             *cluster.Node
	machine          int
	born, end, ended int64
}

// disturbance is a time in which two machines may have lost their connection; b may be all. to is 0
// while it lasts.
type disturbance struct {
	a, b     int
	from, to int64
	why      string
}

// clock is a time in which the clock of a machine is off.
type clock struct {
	machine          int
	from, to, offset int64
}

// disturb records a disturbance until the returned function is called.
func (w *world) disturb(a, b int, why string) (over func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	d := &disturbance{a: a, b: b, from: now(), why: why}
	w.disturbances = append(w.disturbances, d)
	return func() { d.to = now() }
}

func (w *world) begins(c *call) {
	w.mu.Lock()
	defer w.mu.Unlock()
	c.begin = now()
	w.calls = append(w.calls, c)
}

func (w *world) ends(c *call, a answer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	c.answer = a
}

// judge returns what must not have happened, and how many values were seen, and might be erased.
func (r *record) judge(allowance time.Duration) (findings []string, values, mortal int) {
	find := func(rule, format string, args ...any) {
		findings = append(findings, rule+": "+fmt.Sprintf(format, args...))
	}
	puts, keys := make(map[string]*call), make(map[string][]*call)
	for _, c := range r.calls {
		keys[c.key] = append(keys[c.key], c)
		if c.put {
			puts[c.value] = c
		}
		switch late := r.late(c); {
		case c.end == 0:
			find("a call without end", "%s", c)
		case late > lateBound+allowance:
			find("a call ended late", "%v after its time: %s", late, c)
		case c.gaveUp && c.timeout >= int64(enough+allowance) && r.undisturbed(c) && c.timeout >= contention*r.latencyBeside(c):
			find("a call failed though nothing was wrong", "%s", c)
		}
	}
	for key, calls := range keys {
		seen, revs := make(map[string]*call), make(map[string]paxos.Rev)
		for _, c := range calls {
			if c.outcome != found {
				continue
			}
			put := puts[c.got]
			if put == nil || put.key != key || put.outcome == refused {
				find("a value that nobody put", "%s; %v", c, put)
				return findings, values, mortal
			}
			if old, known := revs[c.got]; known && old != c.rev {
				find("one put took effect twice", "%s, seen before as %s", c, old)
			}
			if gone := r.gone(put); c.begin > max(gone, r.healed)+int64(eraseBound+allowance) && gone != never && r.healed != 0 {
				find("a key outlives what it is tied to", "%s, which is gone since %s; %s", put, seconds(gone), c)
			}
			seen[c.got], revs[c.got] = put, c.rev
		}
		var written []linear.Written
		for value, put := range seen {
			erasable := r.erasable(put)
			written = append(written, linear.Written{Value: paxos.Value(value), Rev: revs[value], Erasable: erasable})
			values++
			if erasable != never {
				mortal++
			}
		}
		slices.SortFunc(written, func(a, b linear.Written) int { return a.Rev.Compare(b.Rev) })
		var acts []linear.Op
		for _, c := range calls {
			a := linear.Op{Call: c, Begin: uint64(c.begin), End: uint64(c.end), BeginAt: c.begin, EndAt: c.end}
			switch {
			case c.outcome == found:
				a.Value, a.Create = paxos.Value(c.got), c.put && c.got == c.value
			case c.outcome == absent:
			case c.put && seen[c.value] != nil:
				a.Value, a.Create, a.End, a.EndAt = paxos.Value(c.value), true, linear.Open, linear.Never
			default:
				continue
			}
			acts = append(acts, a)
		}
		slices.SortStableFunc(acts, func(a, b linear.Op) int { return cmp.Compare(a.Begin, b.Begin) })
		if why := linear.Check(acts, written); why != "" {
			find("not linearizable", "%s\n%s", why, r.excerpt(calls))
		}
	}
	return findings, values, mortal
}

// excerpt lists the calls on a key, and the faults, in the order of time.
func (r *record) excerpt(calls []*call) string {
	var lines []string
	add := func(at int64, what any) { lines = append(lines, fmt.Sprintf("%18s  %v", seconds(at), what)) }
	for _, c := range calls {
		add(c.begin, c)
	}
	for _, d := range r.disturbances {
		add(d.from, fmt.Sprintf("%s of %d and %d until %s", d.why, d.a, d.b, seconds(d.to)))
	}
	for _, c := range r.clocks {
		if c.offset != 0 {
			add(c.from, fmt.Sprintf("clock of %d off by %v until %s", c.machine, time.Duration(c.offset), seconds(c.to)))
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// late is how much too late a call ended. Time in which its node was stopped does not count.
func (r *record) late(c *call) time.Duration {
	return r.runningTime(c.at, c.begin, c.end) - time.Duration(c.timeout)
}

// runningTime returns for how long the node of a machine was not paused between from and to.
func (r *record) runningTime(machine int, from, to int64) time.Duration {
	running := to - from
	for _, d := range r.disturbances {
		if d.why == "pause" && d.a == machine {
			running -= max(0, min(d.to, to)-max(d.from, from))
		}
	}
	return time.Duration(running)
}

// apart is the first time at from or later at which a fault may have parted two machines; never if
// that was after to. It may take some time until they are connected again. If b is all, any other
// will do.
func (r *record) apart(a, b int, from, to int64) int64 {
	at := int64(never)
	for _, d := range r.disturbances {
		touches := d.a == a && (d.b == b || d.b == all || b == all) || d.b == a && b == all || d.a == b && (d.b == a || d.b == all)
		if touches && d.from <= to && (d.to == 0 || d.to+int64(reconnect) >= from) {
			at = min(at, max(d.from, from))
		}
	}
	return at
}

// mayLoseLock reports whether the faults between from and to allow a holder on a machine to lose
// its lock: the machine itself had a fault, or a quorum of other nodes had one each. Those need not
// overlap, because the holder cannot distinguish a member that restarted from one that suspected it
// (docs/guarantees.md).
func (r *record) mayLoseLock(at int, from, to int64) bool {
	failed := 0
	for m := range r.nodes {
		if m != at && r.apart(m, at, from, to) != never {
			failed++
		}
	}
	return r.apart(at, all, from, to) != never || failed >= paxos.Quorum(r.size)
}

// undisturbed reports whether the node of a call and the nodes that stayed connected to it and to
// each other were a quorum for any choice of members. It is false for a call from another node,
// because that connection may have had a fault.
func (r *record) undisturbed(c *call) bool {
	if c.from != c.at || r.apart(c.at, c.at, c.begin, c.end) != never {
		return false
	}
	well := []int{c.at}
	for m := range r.nodes {
		if m != c.at && r.apart(m, c.at, c.begin, c.end) == never {
			well = append(well, m)
		}
	}
	for i, a := range well {
		for _, b := range well[:i] {
			if r.apart(a, b, c.begin, c.end) != never {
				return false
			}
		}
	}
	return len(well) >= paxos.Quorum(r.size)+r.nodes-r.size
}

// latencyBeside returns the mean latency of the undisturbed calls of other keys that have succeeded
// during a call, or 0 without any. It shows a saturated machine, which delays each step of a node
// but not the run itself, because the scheduler prefers a process that mostly sleeps.
func (r *record) latencyBeside(slow *call) int64 {
	var sum, count int64
	for _, c := range r.calls {
		succeeded := c.outcome == found || c.outcome == absent
		if succeeded && c.key != slow.key && slow.begin <= c.end && c.end <= slow.end && r.undisturbed(c) {
			sum, count = sum+c.end-c.begin, count+1
		}
	}
	return sum / max(count, 1)
}

// erasable is the earliest time at which what a put has put may be erased: when its process may be
// gone or suspected, when its session may have ended, or when a clock may have shown its deadline.
// How many have to suspect it, the simulator checks.
func (r *record) erasable(put *call) int64 {
	at := int64(never)
	if p := put.tie; p != nil {
		at = r.apart(p.machine, all, p.born, never)
		if p.end != 0 {
			at = min(at, p.end)
		}
	}
	if put.session != nil {
		at = r.earliestSessionEnd(put.session)
	}
	if put.until != 0 {
		due := r.passes(put) - int64(clockDoubt)
		at = min(at, due)
		for _, c := range r.clocks {
			if early := max(due-c.offset, c.from); c.to == 0 || early <= c.to {
				at = min(at, early)
			}
		}
	}
	return max(at, put.begin)
}

// passes is when the deadline of a put passes.
func (r *record) passes(put *call) int64 { return put.until*1e6 - r.wallAtZero }

// gone is since when what a put is tied to is known to be gone.
func (r *record) gone(put *call) int64 {
	if put.until != 0 {
		return r.passes(put)
	}
	if put.tie != nil && put.tie.ended != 0 {
		return put.tie.ended
	}
	if put.session != nil {
		return cmp.Or(put.session.ended, never)
	}
	return never
}
