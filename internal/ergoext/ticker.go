package ergoext

import (
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
)

// Beat is the interval at which an idle node wakes up. All periodic work is aligned to multiples of it,
// including, by default, the connection checks.
const Beat = time.Second

// Next returns the delay from now to the first multiple of d in Unix time that is at least d/2 away.
// This aligns periodic work within a node and across the cluster; a wakeup costs more than most of that
// work.
func Next(now time.Time, d time.Duration) time.Duration {
	left := d - time.Duration(now.UnixNano())%d
	if left < d/2 {
		left += d
	}
	return left
}

// Pulse is a running ticker that sends one message to one process periodically.
//
// It never sends after the actor has exited: ergo clears an exiting process without a lock, and a
// leftover timer would race with that.
type Pulse struct {
	every      time.Duration
	quit, done chan struct{}

	mu     sync.Mutex
	timer  *time.Timer
	paused bool
}

// Every sends message to p immediately and then at multiples of d (see Next). The actor must call Stop
// in Terminate. A tick is dropped if the mailbox is full; later ticks are still sent.
func Every(p gen.Process, d time.Duration, message etf.Term) *Pulse {
	b := &Pulse{every: d, quit: make(chan struct{}), done: make(chan struct{}), timer: time.NewTimer(Next(time.Now(), d))}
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
func (b *Pulse) rearm() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.paused {
		b.timer.Reset(Next(time.Now(), b.every))
	}
}

// Pause suspends the ticks until Resume.
func (b *Pulse) Pause() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.paused = true
	b.timer.Stop()
}

// Resume restarts the ticks after Pause.
func (b *Pulse) Resume() {
	b.mu.Lock()
	b.paused = false
	b.mu.Unlock()
	b.rearm()
}

// Stop stops the Pulse. Nothing is sent after it has returned.
func (b *Pulse) Stop() {
	close(b.quit)
	<-b.done
}
