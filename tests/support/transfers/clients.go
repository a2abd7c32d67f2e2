package transfers

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
)

const (
	// groupAccounts accounts get groupTransfers consecutive transfers, so the states stay small.
	groupAccounts, groupTransfers = 12, 60
	// meanPause is the mean time between two rounds, and endPause that once the run is ending.
	meanPause, endPause = 400 * time.Millisecond, 100 * time.Millisecond
	// burstTransfers have one payer in every eighth round, so that they share saves.
	burstTransfers = 4
	// keyTime is how long a chosen key lasts. It exceeds any error of the clocks, plus any delay.
	keyTime = 5 * time.Minute
	// maxRepeatDelay bounds the time between the first call of a key and another.
	maxRepeatDelay = 3 * time.Second
	// maxTimerDelay bounds the time until a timer, so that it races with its cancellation.
	maxTimerDelay = 3 * time.Second
	// longTimerDelay is added to half of the timers that are canceled, which then lose that race.
	longTimerDelay = 30 * time.Second
)

// transferRepeatedly begins transfers until the run is over.
func (r *Run) transferRepeatedly(random *rand.Rand) {
	for round := 0; !r.isOver(); round++ {
		count, payer := 1, random.IntN(groupAccounts)
		if round%8 == 0 {
			count = burstTransfers
		}
		for range count {
			r.begin(r.draw(random, payer), random)
		}
		pause := meanPause
		if r.isEnding.Load() {
			pause = endPause
		}
		sleep.For(r.ctx, upTo(random, 2*pause))
		if r.cluster.Throttle != nil {
			r.cluster.Throttle(r.ctx)
		}
	}
}

func upTo(random *rand.Rand, d time.Duration) time.Duration {
	return time.Duration(random.Int64N(int64(d)))
}

// draw returns the order for a new transfer. The payee is sometimes the payer.
func (r *Run) draw(random *rand.Rand, payer int) order {
	number := int(r.transfers.Add(1))
	id := func(index int) string { return fmt.Sprint("a", number/groupTransfers, "-", index) }
	t := transfer{Number: number, Payee: id(random.IntN(groupAccounts)), Amount: 2 + random.IntN(60), Declines: random.IntN(4) == 0}
	if random.IntN(15) == 0 {
		t.Amount = 1_000_000
	}
	if random.IntN(3) == 0 {
		t.Work = random.IntN(200)
	}
	if number%3 > 0 {
		t.TimerAt, t.Cancels = time.Now().Add(upTo(random, maxTimerDelay)).UnixMilli(), number%3 == 1
	}
	if number%6 == 1 {
		t.TimerAt += longTimerDelay.Milliseconds()
	}
	o := order{Payer: id(payer), Transfer: t}
	switch random.IntN(5) {
	case 0:
		o.Key, o.Until = fmt.Sprint("k", number), time.Now().Add(keyTime).UnixMilli()
	case 1:
		o.Key, o.Retention = fmt.Sprint("k", number), keyTime.Milliseconds()
	}
	return o
}

// begin sends an order to one node, or with a chosen key to up to three: at once, or later. Some
// calls have timeouts that expire before, during or soon after the commit.
func (r *Run) begin(o order, random *rand.Rand) {
	callers, count := r.cluster.Callers(), 1
	if o.Key != "" {
		count = 2 + random.IntN(2)
	}
	for i, index := range random.Perm(len(callers))[:min(count, len(callers))] {
		call, delay := o, time.Duration(0)
		if i > 0 && random.IntN(2) == 0 {
			delay = upTo(random, maxRepeatDelay)
		}
		if random.IntN(5) == 0 {
			call.Timeout = 10 << random.IntN(7)
		}
		r.clients.Go(func() {
			sleep.For(r.ctx, delay)
			r.send(callers[index], call)
		})
	}
}

// send numbers an order, and passes it to a node.
func (r *Run) send(to Caller, o order) {
	r.mu.Lock()
	o.Number = len(r.orders) + 1
	r.orders = append(r.orders, o)
	r.mu.Unlock()
	to(o.encode())
}

// Begin begins a transfer with a generated key for each payer. The handlers never return on the
// Erlang node hangsOn, where every second one saves first. The returned function reports whether
// all of them have begun.
func (r *Run) Begin(from Caller, hangsOn string, payers ...string) (areHandled func() bool) {
	last := int(r.transfers.Add(int64(len(payers))))
	for i, payer := range payers {
		t := transfer{Number: last - i, Payee: "payee", Amount: 2, HangsOn: hangsOn}
		r.clients.Go(func() { r.send(from, order{Payer: payer, Transfer: t}) })
	}
	return func() bool {
		handled := slices.DeleteFunc(r.Calls(), func(c *Call) bool { return c.order.Transfer.HangsOn == "" || len(c.Hosts) == 0 })
		return len(handled) == len(payers)
	}
}
