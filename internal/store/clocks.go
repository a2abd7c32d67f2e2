package store

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/peers"
	"github.com/paxoskv/paxoskv/internal/status"
)

const (
	// readClocksEvery is how often the clock of each member is read. The first time is while
	// much else begins, so a second one follows soon.
	readClocksEvery = 30 * time.Second
	clockPatience   = 3 * time.Second
	// clockOff is by how much a clock has to be wrong before the log says so.
	clockOff = time.Second
)

// clocks are those of the members, as this node read them. Each node reads those of the
// members alone, so the work does not grow with the square of the nodes. Nothing is decided
// by them: they say when it is time to ask the members about a deadline, and when an owner
// has to stop.
type clocks struct {
	mu sync.Mutex
	of map[string]*clock
	// off are the nodes whose clocks were wrong when the log last said so.
	off map[string]bool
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

// readClocks has those clocks read that are due. It is called with every tick.
func (s *Store) readClocks() {
	cfg, _, _ := s.Membership()
	if cfg == nil {
		return
	}
	hasSeat := func(name string) bool {
		return slices.ContainsFunc(cfg.Seats, func(x paxos.Seat) bool { return x.Node.Name == name })
	}
	links := s.peers.Connections()
	maps.DeleteFunc(links, func(name string, _ peers.Connection) bool { return !hasSeat(name) })
	cs, now := &s.clocks, time.Now()
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for name := range cs.of {
		if !hasSeat(name) {
			delete(cs.of, name)
		}
	}
	for name, over := range links {
		c := cs.of[name]
		if c == nil {
			c = &clock{}
			cs.of[name] = c
		}
		if c.over != over || !now.Before(c.next) {
			c.next = now.Add(readClocksEvery*3/4 + rand.N(readClocksEvery/2))
			if c.over != over || c.failed {
				c.over, c.next = over, now.Add(clockPatience)
			}
			c.failed = true // until it is read
			go s.readClock(name, c)
		}
	}
}

// readClock reads the clock of a member. One of an earlier release has it only in its
// report.
func (s *Store) readClock(name string, c *clock) {
	ctx, cancel := context.WithTimeout(context.Background(), clockPatience)
	defer cancel()
	for _, request := range []etf.Atom{"clock", "report"} {
		a, err := s.Ask(ctx, name, ClusterName, request)
		if err != nil {
			return // soon again
		}
		if r, err := status.Parse(a.Term); err == nil {
			ahead, doubt := a.Ahead(r.Now)
			at := a.Came.Add(-doubt)
			s.clocks.mu.Lock()
			first := c.at.IsZero()
			c.showed, c.at, c.doubt, c.failed = at.Add(ahead).Round(0), at, doubt, false
			s.clocks.mu.Unlock()
			if first {
				s.noteChange()
			}
			s.judgeClocks()
			return
		}
	}
}

// shown is what this node knows about the clocks of the members now, and the time on its own.
func (s *Store) shown() (of machine.Clocks, own time.Time) {
	s.clocks.mu.Lock()
	defer s.clocks.mu.Unlock()
	now := time.Now() // read once, or a delay between two readings would count as clock offset
	of, own = make(machine.Clocks, len(s.clocks.of)), now.Round(0)
	for name, c := range s.clocks.of {
		if at := c.showsAt(now); !at.IsZero() {
			of[name] = machine.ClockView{Ahead: at.Sub(own).Microseconds(), Doubt: max(c.doubt.Microseconds(), 1)}
		}
	}
	return of, own
}

// microseconds is a difference between clocks.
func microseconds(n int64) time.Duration { return time.Duration(n) * time.Microsecond }

// Clock is the time by which the cluster judges deadlines, as far as this node knows: what
// the clocks of a quorum show or have passed. Where own differs, it is this node's clock that
// is wrong.
func (s *Store) Clock() (quorum, own time.Time) {
	of, own := s.shown()
	cfg, _, _ := s.Membership()
	return own.Add(microseconds(of.Quorum(cfg))), own
}

// LatestClock is the latest that Clock may be. Who must stop before a deadline uses it.
func (s *Store) LatestClock() time.Time {
	of, own := s.shown()
	cfg, _, _ := s.Membership()
	return own.Add(microseconds(of.Latest(cfg)))
}

// AwaitClocks waits until the clocks of a quorum are known, for at most clockPatience, or until ctx is done. Before
// that, this node would use its own clock, which may be wrong.
func (s *Store) AwaitClocks(ctx context.Context) {
	if s.knowsClocks() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, clockPatience)
	defer cancel()
	_ = Await(ctx, func() *Store { return s }, (*Store).knowsClocks)
}

func (s *Store) knowsClocks() bool {
	cfg, _, _ := s.Membership()
	if cfg == nil {
		return true // there is nobody to ask
	}
	of, _ := s.shown()
	known := 0
	for _, seat := range cfg.Seats {
		if _, read := of[seat.Node.Name]; read || seat.Node.Name == s.name {
			known++
		}
	}
	return known >= cfg.Quorum()
}

// judgeClocks logs which clocks have become wrong, and which are right again. It holds no lock then, as a log may
// block, and each tick of the node looks at the clocks.
func (s *Store) judgeClocks() {
	of, _ := s.shown()
	of[s.name] = machine.ClockView{}
	right, whose := reference(of), "this node's"
	if right != 0 {
		whose = "those of the other members"
	}
	var lines []func()
	s.clocks.mu.Lock()
	wrong := s.clocks.off
	for _, name := range slices.Sorted(maps.Keys(of)) {
		off := microseconds(of[name].Ahead - right)
		switch is := off.Abs()-microseconds(of[name].Doubt) >= clockOff; {
		case is == wrong[name]:
		case is:
			wrong[name] = true
			lines = append(lines, func() {
				s.Logger().Warn(fmt.Sprintf("the clock of %s is %s %s; set it right: deadlines of keys rest on the clocks of a quorum",
					name, apart(off), whose))
			})
		default:
			delete(wrong, name)
			lines = append(lines, func() { s.Logger().Info(fmt.Sprintf("the clock of %s is right again", name)) })
		}
	}
	s.clocks.mu.Unlock()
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

// ClockTrouble says that this node's clock differs from those of a quorum, or "".
func (s *Store) ClockTrouble() string {
	quorum, own := s.Clock()
	off := own.Sub(quorum)
	if off.Abs() < clockOff {
		return ""
	}
	return fmt.Sprintf("the clock of %s is %s those of a quorum", s.name, apart(off))
}
