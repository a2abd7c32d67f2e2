package driver

import (
	"errors"
	"fmt"
	"time"

	"github.com/paxoskv/paxoskv/internal/codec"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/status"
)

// Limits bound what one key may hold and how much a node keeps for others. Package paxoskv
// says what each of them is. A field that is 0 has the default.
type Limits struct{ Key, Value, Ties, UnderWay, Learned, Outbox int }

// DefaultLimits are used by a node without limits of its own.
var DefaultLimits = Limits{Key: 2 << 20, Value: 16 << 20, Ties: 64,
	UnderWay: 256 << 20, Learned: 512 << 20, Outbox: 64 << 20}

// ErrLimits: a node cannot work with these limits; the text says why.
var ErrLimits = errors.New("bad limits")

// Check returns ErrLimits if a node could not work with these limits.
func (l Limits) Check() error {
	_, err := l.withDefaults()
	return err
}

// Check returns ErrLimits or ErrRefused if a node could not work with these options.
func (o *Options) Check() error {
	if o.Size < 0 {
		return fmt.Errorf("%w: a cluster has 1 member or more, not %d", status.ErrRefused, o.Size)
	}
	return o.Limits.Check()
}

// withDefaults fills in defaults and refuses limits that cannot work: the record of a key
// has to fit into a frame, with room for others, or no member could be replaced.
func (l Limits) withDefaults() (Limits, error) {
	d := DefaultLimits
	for _, f := range []struct{ v, d *int }{{&l.Key, &d.Key}, {&l.Value, &d.Value}, {&l.Ties, &d.Ties},
		{&l.UnderWay, &d.UnderWay}, {&l.Learned, &d.Learned}, {&l.Outbox, &d.Outbox}} {
		if *f.v < 0 {
			return l, fmt.Errorf("%w: %d is below 0", ErrLimits, *f.v)
		}
		if *f.v == 0 {
			*f.v = *f.d
		}
	}
	if longest := max(l.Key, l.Value, l.Ties); longest > codec.MaxFrame { // so that the sums below have a value
		return l, fmt.Errorf("%w: %d, and at most %d go into a message", ErrLimits, longest, codec.MaxFrame)
	}
	if l.UnderWay < l.maxRecordBytes()+callBytes {
		return l, fmt.Errorf("%w: %d bytes under way are less than one put may take", ErrLimits, l.UnderWay)
	}
	if limit := l.maxRecordBytes(); limit > codec.MaxFrame/2 {
		return l, fmt.Errorf("%w: a key with its value and ties may take %d bytes, and %d go into a message",
			ErrLimits, limit, codec.MaxFrame/2)
	}
	return l, nil
}

// maxRecordBytes is the most that a key takes with its value and its ties.
func (l Limits) maxRecordBytes() int { return 2*l.Key + l.Value + l.Ties*TieBytes }

// TieBytes is what a tie counts for, in addition to its key if it has one.
const TieBytes = 256

// Limits are those of this node.
func (d *Driver) Limits() *Limits { return d.limits.Load() }

// TooLarge is the error for a part of a request that exceeds its limit.
func TooLarge(what string, is, limit int) error {
	return fmt.Errorf("%w: a %s of %d bytes, and at most %d are allowed", status.ErrTooLarge, what, is, limit)
}

// callBytes is what a running request counts for in addition to its content: about the
// memory of its operation, its timers and its messages.
const callBytes = 4 << 10

// Admission is a request that counts as under way until its End.
type Admission struct {
	driver  *Driver
	bytes   int64
	latency *status.Histogram
	began   time.Duration
}

// Admit admits a request of that many bytes, or returns ErrBusy. took gets the time until
// its end.
func (d *Driver) Admit(latency *status.Histogram, bytes int) (Admission, error) {
	n := int64(bytes + callBytes)
	if d.inFlightBytes.Add(n) > int64(d.limits.Load().UnderWay) {
		d.inFlightBytes.Add(-n)
		return Admission{}, d.Busy()
	}
	return Admission{d, n, latency, status.Monotonic()}, nil
}

// End ends the request. It is called once.
func (a Admission) End() {
	a.latency.Since(a.began)
	a.driver.inFlightBytes.Add(-a.bytes)
}

// Busy counts a request that is refused because too many are running, and returns its
// error.
func (d *Driver) Busy() error {
	d.Stats.Busy.Add(1)
	return status.ErrBusy
}

// Operations that run at once share their frames. But more than the members can decide in one round
// trip would not finish sooner: their messages would wait behind each other until they are sent again,
// which would make a flood worse. The others wait in the queue of calls.
const (
	// minConcurrency is how many operations run at once at least.
	minConcurrency = 256
	// opsPerSecond is about how many a node can decide in a second.
	opsPerSecond = 50_000
)

// concurrencyLimit is how many operations run at once if the members that decide with this node answer after
// trip.
func concurrencyLimit(rtt time.Duration) int64 {
	return max(minConcurrency, int64(rtt*opsPerSecond/time.Second))
}

// canStart says whether another operation may begin. Those that wait for another one on their key do
// not count. Where a connection does not keep up, as values are long, no more than atOnce run.
func (d *Driver) canStart(n *machine.Node) bool {
	active := n.Active()
	if active < minConcurrency {
		return true
	}
	return int64(active) < concurrencyLimit(time.Duration(n.BaseRoundTrip())*time.Microsecond) && !d.peers.Congested()
}
