package driver

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/codec"
)

// Limits bounds the size of an entry and the memory that a node uses for requests, caches, outboxes
// and subscriptions. Package paxoskv documents the fields. Zero means the default.
type Limits struct{ Key, Value, Ties, UnderWay, Learned, Outbox, Subscriptions, Cache, Stored int }

// DefaultLimits has the default of each limit.
var DefaultLimits = Limits{Key: 2 << 20, Value: 16 << 20, Ties: 64,
	UnderWay: 256 << 20, Learned: 512 << 20, Outbox: 64 << 20, Subscriptions: 1 << 30, Cache: 32 << 20}

// ErrLimits is wrapped by every error about invalid limits.
var ErrLimits = errors.New("bad limits")

// Check returns ErrLimits if the limits are invalid.
func (l Limits) Check() error {
	_, err := l.withDefaults()
	return err
}

// Check returns ErrLimits or ErrRefused if the options are invalid.
func (o *Options) Check() error {
	if o.Size < 0 {
		return fmt.Errorf("%w: the cluster size must be at least 1, not %d", status.ErrRefused, o.Size)
	}
	if o.Standby && o.NoSeat {
		return fmt.Errorf("%w: Standby prepares the node for a seat, which NoSeat forbids; use only one of them", status.ErrRefused)
	}
	return o.Limits.Check()
}

// withDefaults fills in the defaults and validates the limits. The largest record must fit into
// half a frame; otherwise it could not be merged, and no member could be replaced.
func (l Limits) withDefaults() (Limits, error) {
	d := DefaultLimits
	for _, f := range []struct{ v, d *int }{{&l.Key, &d.Key}, {&l.Value, &d.Value}, {&l.Ties, &d.Ties},
		{&l.UnderWay, &d.UnderWay}, {&l.Learned, &d.Learned}, {&l.Outbox, &d.Outbox}, {&l.Subscriptions, &d.Subscriptions},
		{&l.Cache, &d.Cache}, {&l.Stored, &d.Stored}} {
		if *f.v < 0 {
			return l, fmt.Errorf("%w: %d is negative", ErrLimits, *f.v)
		}
		if *f.v == 0 {
			*f.v = *f.d
		}
	}
	for _, f := range []struct {
		name  string
		limit int
	}{{"key", l.Key}, {"value", l.Value}, {"ties", l.Ties}} {
		if f.limit > codec.MaxFrame { // prevents overflow in the sums below
			return l, fmt.Errorf("%w: the limit %s is %d, which exceeds the maximum message size of %d bytes; lower it",
				ErrLimits, f.name, f.limit, codec.MaxFrame)
		}
	}
	if size := l.maxRecordBytes(); size > codec.MaxFrame/2 {
		return l, fmt.Errorf("%w: a key with its value and ties may need %d bytes, but only %d fit into a message; lower the key, value or ties limit",
			ErrLimits, size, codec.MaxFrame/2)
	}
	if l.UnderWay < l.maxRecordBytes()+callBytes {
		return l, fmt.Errorf("%w: the limit for requests in flight is %d bytes, but one put may need %d; raise it, or lower the key and value limits",
			ErrLimits, l.UnderWay, l.maxRecordBytes()+callBytes)
	}
	return l, nil
}

// maxRecordBytes returns the maximum size of a key with its value and its ties.
func (l Limits) maxRecordBytes() int { return 2*l.Key + l.Value + l.Ties*TieBytes }

// TieBytes is the size that is charged for each tie, in addition to the key that it names, if any.
const TieBytes = 256

// Limits returns the node's limits, with defaults filled in.
func (d *Driver) Limits() *Limits { return d.limits.Load() }

// TooLarge returns the ErrTooLarge for a key or value that exceeds its limit.
func TooLarge(what string, is, limit int) error {
	return fmt.Errorf("%w: a %s of %d bytes, and at most %d are allowed", status.ErrTooLarge, what, is, limit)
}

// callBytes is the size that is charged for each request in flight, in addition to its content. It
// approximates the memory of its operation, timers and messages.
const callBytes = 4 << 10

// An Admission counts a request as in flight until End is called.
type Admission struct {
	driver  *Driver
	bytes   int
	latency *status.Histogram
	began   time.Duration
}

// Admit reserves memory for a request of the given size, or returns ErrBusy if that would exceed
// Limits.UnderWay. End adds the request's duration to latency.
func (d *Driver) Admit(latency *status.Histogram, bytes int) (Admission, error) {
	return d.AdmitStep(context.Background(), latency, bytes)
}

// charge adds to the bytes in flight, and reports false instead if that would exceed
// Limits.UnderWay.
func (d *Driver) charge(bytes int) bool { return d.inFlight.Charge(bytes, d.Limits().UnderWay) }

// End releases the reservation and records the latency. It must be called exactly once, and does
// nothing for the zero value.
func (a Admission) End() {
	if a.driver == nil {
		return
	}
	a.latency.Since(a.began)
	a.driver.inFlight.Refund(a.bytes)
}

// Busy counts a request that is rejected because of overload, and returns ErrBusy.
func (d *Driver) Busy() error {
	d.Stats.Busy.Add(1)
	return status.ErrBusy
}
