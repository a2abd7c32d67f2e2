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
	// readClocksEvery is how often the clock of each member is read. The first time is while
	// much else begins, so a second one follows soon.
	readClocksEvery = 30 * time.Second
	// ReadTimeout is how long a member may take to report its clock.
	ReadTimeout = 3 * time.Second
	// clockOff is by how much a clock has to be wrong before the log says so.
	clockOff = time.Second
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

	mu sync.Mutex
	of map[string]*clock
	// off are the nodes whose clocks were wrong when the log last said so.
	off map[string]bool
}

// New returns an Estimator without samples.
func New(c Config) *Estimator {
	return &Estimator{config: c, of: make(map[string]*clock), off: make(map[string]bool)}
}

// clock is that of a member. It goes on while the member is away.
type clock struct {
	// over is the connection over which it was read last, or is being read.
	over   peers.Connection
	next   time.Time // when to read it again
	failed bool      // the last attempt to read it, as far as is known
	// showed is what it showed at a time of this node, give or take doubt. The latter has a
	// monotonic part, so the clock of this node may jump meanwhile.
	showed, at time.Time
	doubt      time.Duration
}

// showsAt returns what the clock shows at a moment of this node; zero if it was never read.
func (c *clock) showsAt(now time.Time) time.Time {
	if c == nil || c.at.IsZero() {
		return time.Time{}
	}
	return c.showed.Add(now.Sub(c.at))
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
	links := e.config.Connections()
	maps.DeleteFunc(links, func(name string, _ peers.Connection) bool { return !hasSeat(name) })
	now := time.Now()
	e.mu.Lock()
	defer e.mu.Unlock()
	for name := range e.of {
		if !hasSeat(name) {
			delete(e.of, name)
		}
	}
	for name, over := range links {
		c := e.clockOf(name)
		if c.over != over || !now.Before(c.next) {
			c.next = now.Add(readClocksEvery*3/4 + rand.N(readClocksEvery/2))
			if c.over != over || c.failed {
				c.over, c.next = over, now.Add(ReadTimeout)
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
			ahead, doubt := a.Ahead(r.Now)
			e.Record(name, a.Came.Add(-doubt), ahead, doubt)
			return
		}
	}
}

// Record stores a sample: at the local time at, the clock of a member was ahead by the given offset.
func (e *Estimator) Record(name string, at time.Time, ahead, doubt time.Duration) {
	e.mu.Lock()
	c := e.clockOf(name)
	first := c.at.IsZero()
	c.showed, c.at, c.doubt, c.failed = at.Add(ahead).Round(0), at, doubt, false
	e.mu.Unlock()
	if first {
		e.config.OnFirstSample()
	}
	e.judgeClocks()
}

// clockOf returns the clock of a member, and adds it if necessary. It is called with mu held.
func (e *Estimator) clockOf(name string) *clock {
	if e.of[name] == nil {
		e.of[name] = &clock{}
	}
	return e.of[name]
}

// Offsets is what this node knows about the clocks of the members now, and the time on its own.
func (e *Estimator) Offsets() (of machine.Clocks, own time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := time.Now() // read once, or a delay between two readings would count as clock offset
	of, own = make(machine.Clocks, len(e.of)), now.Round(0)
	for name, c := range e.of {
		if at := c.showsAt(now); !at.IsZero() {
			of[name] = machine.ClockView{Ahead: at.Sub(own).Microseconds(), Doubt: max(c.doubt.Microseconds(), 1)}
		}
	}
	return of, own
}

// microseconds is a difference between clocks.
func microseconds(n int64) time.Duration { return time.Duration(n) * time.Microsecond }

// QuorumTime is the time by which the cluster judges deadlines, as far as this node knows: what
// the clocks of a quorum show or have passed. Where own differs, it is this node's clock that
// is wrong.
func (e *Estimator) QuorumTime() (quorum, own time.Time) {
	of, own := e.Offsets()
	cfg := e.config.Membership()
	return own.Add(microseconds(of.Quorum(cfg))), own
}

// LatestTime is the latest that QuorumTime may be. Who must stop before a deadline uses it.
func (e *Estimator) LatestTime() time.Time {
	of, own := e.Offsets()
	cfg := e.config.Membership()
	return own.Add(microseconds(of.Latest(cfg)))
}

// KnowsQuorum reports whether the clocks of a quorum have been read. Until then this node relies on its own clock.
func (e *Estimator) KnowsQuorum() bool {
	cfg := e.config.Membership()
	if cfg == nil {
		return true // there is nobody to ask
	}
	of, _ := e.Offsets()
	known := 0
	for _, seat := range cfg.Seats {
		if _, read := of[seat.Node.Name]; read || seat.Node.Name == e.config.Name {
			known++
		}
	}
	return known >= cfg.Quorum()
}

// judgeClocks logs which clocks have become wrong, and which are right again. It holds no lock then, as a log may
// block, and each tick of the node looks at the clocks.
func (e *Estimator) judgeClocks() {
	of, _ := e.Offsets()
	of[e.config.Name] = machine.ClockView{}
	right, whose := reference(of), "this node's"
	if right != 0 {
		whose = "those of the other members"
	}
	var lines []func()
	e.mu.Lock()
	wrong := e.off
	for _, name := range slices.Sorted(maps.Keys(of)) {
		off := microseconds(of[name].Ahead - right)
		switch is := off.Abs()-microseconds(of[name].Doubt) >= clockOff; {
		case is == wrong[name]:
		case is:
			wrong[name] = true
			lines = append(lines, func() {
				e.config.Logger().Warn(fmt.Sprintf("the clock of %s is %s %s; set it right: deadlines of keys rest on the clocks of a quorum",
					name, apart(off), whose))
			})
		default:
			delete(wrong, name)
			lines = append(lines, func() { e.config.Logger().Info(fmt.Sprintf("the clock of %s is right again", name)) })
		}
	}
	e.mu.Unlock()
	for _, line := range lines {
		line()
	}
}

// reference is how far the right time is ahead of this node's clock: not at all, if at
// least half of the clocks agree with it.
func reference(of machine.Clocks) int64 {
	var all []int64
	agree := 0
	for _, c := range of {
		all = append(all, c.Ahead)
		if microseconds(c.Ahead).Abs()-microseconds(c.Doubt) < clockOff {
			agree++
		}
	}
	if 2*agree >= len(all) {
		return 0
	}
	slices.Sort(all)
	return all[len(all)/2]
}

// apart says how far a clock is off.
func apart(d time.Duration) string {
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
	if off.Abs() < clockOff {
		return ""
	}
	return fmt.Sprintf("the clock of %s is %s those of a quorum", e.config.Name, apart(off))
}
