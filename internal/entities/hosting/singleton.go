package hosting

import (
	"errors"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/lifecycle"
)

// runSingleton runs one instance each time this node has the lock. After a crash or a failed start
// it backs off without the lock, so that other nodes can try. It returns the exit reason of an
// instance that has finished, or nil after the drain.
func (h *Host) runSingleton() error {
	var delay time.Duration
	for {
		m, err := h.acquire(etf.Tuple{h.self, h.self})
		if err != nil {
			return nil // the drain has begun
		}
		cause, reason := m.serveSingleton()
		ran := time.Since(m.began)
		m.close()
		switch {
		case cause == lifecycle.Exited, cause == lifecycle.Crashed && reason == errShutdown.Error():
			return errors.New(reason)
		case cause == lifecycle.Crashed, cause == lifecycle.StartFailed:
			h.recordFailure(cause == lifecycle.Crashed, reason, ran)
		case cause == lifecycle.KeyLost:
			delay = 0
		}
		delay = lifecycle.NextDelay(delay, cause, ran)
		if !sleep.Jittered(h.active, delay) {
			return nil
		}
	}
}

// serveSingleton runs the one instance of a mandate, and returns why it is gone.
func (m *mandate) serveSingleton() (cause lifecycle.Event, reason string) {
	h := m.host
	if !m.isAccepting() {
		return lifecycle.KeyLost, ""
	}
	h.log().Info("starting singleton on this node", "token", m.owner.Token)
	h.mu.Lock()
	e := m.newHostedEntity("")
	e.step(lifecycle.Requested)
	h.unlock()
	go e.recordSlowStart()
	select {
	case <-e.removed:
		return e.machine.Cause(), e.reason
	case <-h.active.Done():
		e.report(lifecycle.Evicted)
		<-e.removed
		return lifecycle.Evicted, ""
	}
}

// lookUpSingleton returns the pid of the instance, or undefined.
func (h *Host) lookUpSingleton() etf.Term {
	if pids := h.instances(); len(pids) == 1 {
		return pids[0]
	}
	return etf.Atom("undefined")
}
