// Package clocks estimates the offsets of the members' clocks. The estimates decide no erasure:
// they only determine when a node asks the members about a deadline, when a holder must stop, and
// from which time a TTL counts. It also detects the pauses of this node.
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

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/node/peers"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/term"
)

const (
	// pollInterval is the mean time between two samples of a member's clock. The first sample on a
	// connection is taken under startup load, so the second follows after ReadTimeout.
	pollInterval = 30 * time.Second
	// ReadTimeout is how long a member may take to report its clock.
	ReadTimeout = 3 * time.Second
	// maxQuietOffset is the offset from which a clock is logged as skewed.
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

// An Estimator samples the clocks of the members. It ignores those of spares, so that the total
// work does not grow with the square of the number of nodes. It is safe for concurrent use.
type Estimator struct {
	config Config

	mu      sync.Mutex
	members map[string]*clock
	// skewed are the nodes whose clocks were last logged as skewed.
	skewed map[string]bool
	// sampled is closed and replaced when a read has ended.
	sampled chan struct{}
}

// New returns an Estimator without samples.
func New(c Config) *Estimator {
	return &Estimator{config: c, members: make(map[string]*clock), skewed: make(map[string]bool), sampled: make(chan struct{})}
}

// clock is the latest sample of a member's clock. It is extrapolated even while the member is
// disconnected.
type clock struct {
	// conn is the connection of the latest request.
	conn   peers.Connection
	next   time.Time // when to read it again
	failed bool      // the latest request has had no reply
	// reading is the member's time at the local time at, within uncertainty. at has a monotonic
	// reading, so a step of the local clock does not affect the estimate.
	reading, at time.Time
	uncertainty time.Duration
	// quorumAhead is how far the time of a quorum was ahead of reading, if the member knowsQuorum.
	quorumAhead time.Duration
	knowsQuorum bool
	// reads is the number of requests in flight, and asked is when the latest was sent.
	reads int
	asked time.Time
}

// estimate returns the member's time at the local time now, or zero if there is no sample.
func (c *clock) estimate(now time.Time) time.Time {
	if c == nil || c.at.IsZero() {
		return time.Time{}
	}
	return c.reading.Add(now.Sub(c.at))
}

// Poll requests the samples that are due, without waiting for them. The driver calls it on every
// Tick.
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
	for _, seat := range cfg.Seats {
		if seat.Node.Name != e.config.Name {
			e.clockOf(seat.Node.Name) // so that Estimates knows the unread ones
		}
	}
	for name, conn := range conns {
		c := e.clockOf(name)
		if c.conn != conn || !now.Before(c.next) {
			c.next = now.Add(pollInterval*3/4 + rand.N(pollInterval/2))
			if c.conn != conn || c.failed {
				c.conn, c.next = conn, now.Add(ReadTimeout)
			}
			e.startRead(name, c, now)
		}
	}
}

// startRead samples the clock c of a member in a goroutine. It is called with mu held.
func (e *Estimator) startRead(name string, c *clock, now time.Time) {
	c.failed, c.asked = true, now // until it is read
	c.reads++
	go func() {
		e.readClock(name)
		e.mu.Lock()
		defer e.mu.Unlock()
		c.reads--
		close(e.sampled)
		e.sampled = make(chan struct{})
	}()
}

// readClock samples the clock of a member. A node of release 0.1 has no clock request, and sends
// its time only in its report.
func (e *Estimator) readClock(name string) {
	ctx, cancel := context.WithTimeout(context.Background(), ReadTimeout)
	defer cancel()
	for _, request := range []etf.Atom{"clock", "report"} {
		a, err := e.config.Call(ctx, name, request)
		if err != nil {
			return // Poll retries
		}
		if r, ok := parseReading(a.Term); ok {
			_, uncertainty := a.Ahead(r.Now)
			// Counted from the request, the sample is old if the local clock has stepped since
			// then: see isYounger.
			e.record(name, a.Asked.Add(uncertainty), r, uncertainty)
			return
		}
	}
}

// parseReading decodes the reply to the request clock or report.
func parseReading(reply any) (r Reading, ok bool) {
	raw, err := term.Encode(reply)
	if err == nil {
		err = term.DecodeInto(raw, &r)
	}
	return r, err == nil && r.Node != ""
}

// Record stores a sample: at the local time at, the clock of a member was ahead by the given
// offset.
func (e *Estimator) Record(name string, at time.Time, ahead, uncertainty time.Duration) {
	e.record(name, at, Reading{Now: at.Add(ahead).UnixMicro()}, uncertainty)
}

// record stores the reading of a member at the local time at.
func (e *Estimator) record(name string, at time.Time, r Reading, uncertainty time.Duration) {
	e.mu.Lock()
	c := e.clockOf(name)
	first := c.at.IsZero()
	c.reading, c.at, c.uncertainty, c.failed = time.UnixMicro(r.Now), at, uncertainty, false
	c.quorumAhead, c.knowsQuorum = microseconds(r.QuorumNow-r.Now), r.QuorumNow != 0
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

// Offsets returns the current offsets of the sampled clocks, and the local time to which they
// refer.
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

// Estimates is Offsets, except that a clock that this node has not read is assumed to show the
// quorum's time, if another member has reported that. The local clock would otherwise count twice.
func (e *Estimator) Estimates() (offsets machine.Clocks, own time.Time) {
	offsets, own = e.Offsets()
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(offsets) == len(e.members) {
		return offsets, own
	}
	var assumed machine.ClockView
	var reportedAt time.Time
	for name, view := range offsets {
		if c := e.members[name]; c != nil && c.knowsQuorum && c.at.After(reportedAt) {
			assumed, reportedAt = machine.ClockView{Ahead: view.Ahead + c.quorumAhead.Microseconds(), Doubt: view.Doubt}, c.at
		}
	}
	for name := range e.members {
		if _, read := offsets[name]; !read && !reportedAt.IsZero() {
			offsets[name] = assumed
		}
	}
	return offsets, own
}

// microseconds converts a clock offset to a Duration.
func microseconds(n int64) time.Duration { return time.Duration(n) * time.Microsecond }

// QuorumTime returns the estimated time that the clocks of a quorum have reached, and the local
// time. The cluster evaluates deadlines by the former, so a difference means that the local clock
// is wrong.
func (e *Estimator) QuorumTime() (quorum, own time.Time) {
	offsets, own := e.Estimates()
	cfg := e.config.Membership()
	return own.Add(microseconds(offsets.Quorum(cfg))), own
}

// LatestTime returns the upper bound of QuorumTime, given the uncertainty. No later deadline can
// have caused an erasure.
func (e *Estimator) LatestTime() time.Time {
	offsets, own := e.Estimates()
	cfg := e.config.Membership()
	return own.Add(microseconds(offsets.Latest(cfg)))
}

// KnowsQuorum reports whether the clocks of a quorum have been read. Until then this node relies on
// its own clock.
func (e *Estimator) KnowsQuorum() bool {
	cfg := e.config.Membership()
	if cfg == nil {
		return true // there are no members yet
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

// logSkew logs the clocks that have become skewed or have recovered. It logs without holding mu,
// because a log may block and every tick of the state machine reads the offsets.
func (e *Estimator) logSkew() {
	offsets, _ := e.Offsets()
	offsets[e.config.Name] = machine.ClockView{}
	reference, whose := referenceOffset(offsets), "this node"
	if reference != 0 {
		whose = "the other members"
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
				e.config.Logger().Warn("clock is skewed; synchronize it, because deadlines depend on the clocks of a quorum",
					"node", name, "offset", formatOffset(off)+" "+whose)
			})
		default:
			delete(skewed, name)
			lines = append(lines, func() { e.config.Logger().Info("clock is synchronized again", "node", name) })
		}
	}
	e.mu.Unlock()
	for _, line := range lines {
		line()
	}
}

// referenceOffset returns the offset of the presumably correct time, in microseconds: 0 if at least
// half of the clocks agree with the local one, and otherwise the median.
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

// formatOffset returns a phrase such as "1.5s ahead of".
func formatOffset(d time.Duration) string {
	word := "ahead of"
	if d < 0 {
		word = "behind"
	}
	return d.Abs().Round(100*time.Millisecond).String() + " " + word
}

// DescribeSkew describes how the local clock differs from those of a quorum, or returns "" if it
// agrees with them.
func (e *Estimator) DescribeSkew() string {
	quorum, own := e.QuorumTime()
	off := own.Sub(quorum)
	if off.Abs() < maxQuietOffset {
		return ""
	}
	return fmt.Sprintf("the clock of %s is %s those of a quorum", e.config.Name, formatOffset(off))
}
