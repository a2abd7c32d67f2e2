package proposer

import "time"

// workers runs the requests that block. It reuses goroutines, because a request outgrows a new stack three times. A
// request never waits for a worker, so the channel must be unbuffered.
type workers chan func()

// workerIdleTimeout is how long a goroutine waits for another request. It exceeds the latency of an overloaded node,
// which would otherwise keep replacing its workers.
const workerIdleTimeout = 50 * time.Millisecond

// run calls job in an idle goroutine, or else in a new one.
func (w workers) run(job func()) {
	select {
	case w <- job:
	default:
		go w.work(job)
	}
}

func (w workers) work(job func()) {
	job()
	for idle := time.NewTimer(workerIdleTimeout); ; idle.Reset(workerIdleTimeout) {
		select {
		case job = <-w:
			job()
		case <-idle.C:
			return
		}
	}
}
