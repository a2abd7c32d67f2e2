package ergoext

import (
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
)

// TickInterval is the interval at which an idle node wakes up. All periodic work is aligned to
// multiples of it, including, by default, the connection checks.
const TickInterval = time.Second

// DefaultSilence is the silence timeout of those checks, unless an option sets another.
const DefaultSilence = 5 * time.Second

// NextTick returns the delay from now to the first multiple of d in Unix time that is at least d/2
// away. This aligns periodic work within a node and across the cluster; a wakeup costs more than
// most of that work.
func NextTick(now time.Time, d time.Duration) time.Duration {
	left := d - time.Duration(now.UnixNano())%d
	if left < d/2 {
		left += d
	}
	return left
}

// Ticker is a running ticker that sends one message to one process periodically.
//
// It never sends after the actor has exited: ergo clears an exiting process without a lock, and a
// leftover timer would race with that.
type Ticker struct {
	every      time.Duration
	quit, done chan struct{}

	mu     sync.Mutex
	timer  *time.Timer
	paused bool
}

// NewTicker sends message to p immediately and then at multiples of d (see Next). The actor must
// call Stop in Terminate. A tick is dropped if the mailbox is full; later ticks are still sent.
func NewTicker(p gen.Process, d time.Duration, message etf.Term) *Ticker {
	b := &Ticker{every: d, quit: make(chan struct{}), done: make(chan struct{}), timer: time.NewTimer(NextTick(time.Now(), d))}
	go func() {
		defer close(b.done)
		defer b.Pause()
		for {
			_ = p.Send(p.Self(), message)
			select {
			case <-b.timer.C:
				b.rearm()
			case <-b.quit:
				return
			}
		}
	}()
	return b
}

// rearm restarts the timer, unless the Pulse is paused.
func (b *Ticker) rearm() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.paused {
		b.timer.Reset(NextTick(time.Now(), b.every))
	}
}

// Pause suspends the ticks until Resume.
func (b *Ticker) Pause() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.paused = true
	b.timer.Stop()
}

// Resume restarts the ticks after Pause.
func (b *Ticker) Resume() {
	b.mu.Lock()
	b.paused = false
	b.mu.Unlock()
	b.rearm()
}

// Stop stops the Pulse. Nothing is sent after it has returned.
func (b *Ticker) Stop() {
	close(b.quit)
	<-b.done
}
