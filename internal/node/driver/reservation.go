package driver

import (
	"context"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// A Reservation counts a request of several steps, such as an update, as in flight until End is
// called. Its steps run one at a time, and are admitted even while the node is overloaded.
// Otherwise queued requests could use up the limit, and the one that they wait for would fail.
type Reservation struct {
	driver *Driver
	bytes  int
}

// reservationKey is the context key of a Reservation.
type reservationKey struct{}

// stepSlack is how much larger than its reservation a step may be. It is part of callBytes.
const stepSlack = 1 << 10

// Reserve admits a request whose largest step has the given size, or returns ErrBusy. The steps
// must use the returned context.
func (d *Driver) Reserve(ctx context.Context, bytes int) (context.Context, Reservation, error) {
	if !d.charge(bytes + callBytes) {
		return ctx, Reservation{}, d.Busy()
	}
	r := Reservation{d, bytes}
	return r.Cover(ctx), r, nil
}

// Cover returns a child of ctx for the steps of the request.
func (r Reservation) Cover(ctx context.Context) context.Context {
	return context.WithValue(ctx, reservationKey{}, r)
}

// End releases the reservation. It must be called exactly once.
func (r Reservation) End() { r.driver.inFlight.Refund(r.bytes + callBytes) }

// AdmitStep is Admit, except that an overloaded node accepts an operation that the Reservation of
// ctx covers. A larger one needs room only for the excess, so that a request is never refused for
// its own bytes.
func (d *Driver) AdmitStep(ctx context.Context, latency *status.Histogram, bytes int) (Admission, error) {
	if a, ok := d.TryAdmitStep(ctx, latency, bytes); ok {
		return a, nil
	}
	return Admission{}, d.Busy()
}

// TryAdmitStep is AdmitStep for a request that may be served anyway, so it counts no refusal.
func (d *Driver) TryAdmitStep(ctx context.Context, latency *status.Histogram, bytes int) (_ Admission, ok bool) {
	n := bytes + callBytes
	if d.charge(n) {
		return Admission{d, n, latency, status.Monotonic()}, true
	}
	r, _ := ctx.Value(reservationKey{}).(Reservation)
	excess := max(bytes-r.bytes-stepSlack, 0)
	if r.driver == d && (excess == 0 || d.charge(excess)) {
		return Admission{d, excess, latency, status.Monotonic()}, true
	}
	return Admission{}, false
}
