// Package clocks estimates the offsets of the members' clocks. The estimates decide nothing: they only determine when a
// node asks the members about a deadline, and when a holder must stop.
package clocks

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/ergoext"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/peers"
	"github.com/paxoskv/paxoskv/internal/status"
)

const (
	// pollInterval is how often the clock of each member is read. The first time is while
	// much else begins, so a second one follows soon.
	pollInterval = 30 * time.Second
	// ReadTimeout is how long a member may take to report its clock.
	ReadTimeout = 3 * time.Second
	// maxQuietOffset is by how much a clock has to be wrong before the log says so.
	maxQuietOffset = time.Second
)

// Config is what an Estimator needs from its node.
type Config struct {
	// Name is the node's name.
	Name string
	// Membership returns the current configuration, or nil before the first.
	Membership func() *paxos.Config
	// Connections returns a new map of the node's connections, by peer name.
	Connections func() map[string]peers.Connection
	// Call sends a request to the cluster service of a member, and waits for the reply.
	Call func(ctx context.Context, member string, request etf.Term) (ergoext.Reply, error)
	// OnFirstSample is called when the clock of a member has been read for the first time.
	OnFirstSample func()
	Logger        func() *slog.Logger
}

// An Estimator samples the clocks of the members. It ignores those of spares, so that the total work does not grow
// with the square of the number of nodes. It is safe for concurrent use.
type Estimator struct {
	config Config

	mu      sync.Mutex
	members map[string]*clock
	// skewed are the nodes whose clocks were wrong when the log last said so.
	skewed map[string]bool
}

// New returns an Estimator without samples.
func New(c Config) *Estimator {
	return &Estimator{config: c, members: make(map[string]*clock), skewed: make(map[string]bool)}
}

// clock is that of a member. It goes on while the member is away.
type clock struct {
	// conn is the connection over which it was read last, or is being read.
	conn   peers.Connection
	next   time.Time // when to read it again
	failed bool      // the last attempt to read it, as far as is known
	// reading is what it showed at a time of this node, give or take doubt. The latter has a
	// monotonic part, so the clock of this node may jump meanwhile.
	reading, at time.Time
	uncertainty time.Duration
}

// estimate returns what the clock shows at a moment of this node; zero if it was never read.
func (c *clock) estimate(now time.Time) time.Time {
	if c == nil || c.at.IsZero() {
		return time.Time{}
	}
	return c.reading.Add(now.Sub(c.at))
}

// Poll has those clocks read that are due. It is called with every tick.
func (e *Estimator) Poll() {
	cfg := e.config.Membership()
	if cfg == nil {
		return
	}
	hasSeat := func(name string) bool {
		return slices.ContainsFunc(cfg.Seats, func(x paxos.Seat) bool { return x.Node.Name == name })
	}
	conns := e.config.Connections()
	maps.DeleteFunc(conns, func(name string, _ peers.Connection) bool { return !hasSeat(name) })
	now := time.Now()
	e.mu.Lock()
	defer e.mu.Unlock()
	for name := range e.members {
		if !hasSeat(name) {
			delete(e.members, name)
		}
	}
	for name, conn := range conns {
		c := e.clockOf(name)
		if c.conn != conn || !now.Before(c.next) {
			c.next = now.Add(pollInterval*3/4 + rand.N(pollInterval/2))
			if c.conn != conn || c.failed {
				c.conn, c.next = conn, now.Add(ReadTimeout)
			}
			c.failed = true // until it is read
			go e.readClock(name)
		}
	}
}

// readClock reads the clock of a member. One of an earlier release has it only in its
// report.
func (e *Estimator) readClock(name string) {
	ctx, cancel := context.WithTimeout(context.Background(), ReadTimeout)
	defer cancel()
	for _, request := range []etf.Atom{"clock", "report"} {
		a, err := e.config.Call(ctx, name, request)
		if err != nil {
			return // soon again
		}
		if r, err := status.Parse(a.Term); err == nil {
			ahead, uncertainty := a.Ahead(r.Now)
			e.Record(name, a.Came.Add(-uncertainty), ahead, uncertainty)
			return
		}
	}
}

// Record stores a sample: at the local time at, the clock of a member was ahead by the given offset.
func (e *Estimator) Record(name string, at time.Time, ahead, uncertainty time.Duration) {
	e.mu.Lock()
	c := e.clockOf(name)
	first := c.at.IsZero()
	c.reading, c.at, c.uncertainty, c.failed = at.Add(ahead).Round(0), at, uncertainty, false
	e.mu.Unlock()
	if first {
		e.config.OnFirstSample()
	}
	e.logSkew()
}

// clockOf returns the clock of a member, and adds it if necessary. It is called with mu held.
func (e *Estimator) clockOf(name string) *clock {
	if e.members[name] == nil {
		e.members[name] = &clock{}
	}
	return e.members[name]
}

// Offsets is what this node knows about the clocks of the members now, and the time on its own.
func (e *Estimator) Offsets() (offsets machine.Clocks, own time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := time.Now() // read once, or a delay between two readings would count as clock offset
	offsets, own = make(machine.Clocks, len(e.members)), now.Round(0)
	for name, c := range e.members {
		if at := c.estimate(now); !at.IsZero() {
			offsets[name] = machine.ClockView{Ahead: at.Sub(own).Microseconds(), Doubt: max(c.uncertainty.Microseconds(), 1)}
		}
	}
	return offsets, own
}

// microseconds is a difference between clocks.
func microseconds(n int64) time.Duration { return time.Duration(n) * time.Microsecond }

// QuorumTime is the time by which the cluster judges deadlines, as far as this node knows: what
// the clocks of a quorum show or have passed. Where own differs, it is this node's clock that
// is wrong.
func (e *Estimator) QuorumTime() (quorum, own time.Time) {
	offsets, own := e.Offsets()
	cfg := e.config.Membership()
	return own.Add(microseconds(offsets.Quorum(cfg))), own
}

// LatestTime is the latest that QuorumTime may be. Who must stop before a deadline uses it.
func (e *Estimator) LatestTime() time.Time {
	offsets, own := e.Offsets()
	cfg := e.config.Membership()
	return own.Add(microseconds(offsets.Latest(cfg)))
}

// KnowsQuorum reports whether the clocks of a quorum have been read. Until then this node relies on its own clock.
func (e *Estimator) KnowsQuorum() bool {
	cfg := e.config.Membership()
	if cfg == nil {
		return true // there is nobody to ask
	}
	offsets, _ := e.Offsets()
	known := 0
	for _, seat := range cfg.Seats {
		if _, read := offsets[seat.Node.Name]; read || seat.Node.Name == e.config.Name {
			known++
		}
	}
	return known >= cfg.Quorum()
}

// logSkew logs which clocks have become wrong, and which are right again. It holds no lock then, as a log may
// block, and each tick of the node looks at the clocks.
func (e *Estimator) logSkew() {
	offsets, _ := e.Offsets()
	offsets[e.config.Name] = machine.ClockView{}
	reference, whose := referenceOffset(offsets), "this node's"
	if reference != 0 {
		whose = "those of the other members"
	}
	var lines []func()
	e.mu.Lock()
	skewed := e.skewed
	for _, name := range slices.Sorted(maps.Keys(offsets)) {
		off := microseconds(offsets[name].Ahead - reference)
		switch is := off.Abs()-microseconds(offsets[name].Doubt) >= maxQuietOffset; {
		case is == skewed[name]:
		case is:
			skewed[name] = true
			lines = append(lines, func() {
				e.config.Logger().Warn(fmt.Sprintf("the clock of %s is %s %s; set it right: deadlines of keys rest on the clocks of a quorum",
					name, formatOffset(off), whose))
			})
		default:
			delete(skewed, name)
			lines = append(lines, func() { e.config.Logger().Info(fmt.Sprintf("the clock of %s is right again", name)) })
		}
	}
	e.mu.Unlock()
	for _, line := range lines {
		line()
	}
}

// referenceOffset is how far the right time is ahead of this node's clock: not at all, if at
// least half of the clocks agree with it.
func referenceOffset(offsets machine.Clocks) int64 {
	var all []int64
	agree := 0
	for _, c := range offsets {
		all = append(all, c.Ahead)
		if microseconds(c.Ahead).Abs()-microseconds(c.Doubt) < maxQuietOffset {
			agree++
		}
	}
	if 2*agree >= len(all) {
		return 0
	}
	slices.Sort(all)
	return all[len(all)/2]
}

// formatOffset says how far a clock is off.
func formatOffset(d time.Duration) string {
	word := "ahead of"
	if d < 0 {
		word = "behind"
	}
	return d.Abs().Round(100*time.Millisecond).String() + " " + word
}

// DescribeSkew says that this node's clock differs from those of a quorum, or "".
func (e *Estimator) DescribeSkew() string {
	quorum, own := e.QuorumTime()
	off := own.Sub(quorum)
	if off.Abs() < maxQuietOffset {
		return ""
	}
	return fmt.Sprintf("the clock of %s is %s those of a quorum", e.config.Name, formatOffset(off))
}
