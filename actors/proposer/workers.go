package proposer

import (
	"sync"
	"time"
)

// workers runs the jobs of all requests. It reuses goroutines, because a request outgrows a new
// stack three times. A request never waits for a worker.
type workers struct {
	mu sync.Mutex
	// idle has the channels of the idle workers. The last one has the most recently used stack.
	idle []chan job
	// dismissing is set while a call of dismiss is scheduled.
	dismissing bool
}

// maxWorkerIdleTime is the longest time for which a goroutine waits for another request. One timer
// serves all workers, because a timer for each would cost as much as the reuse saves.
const maxWorkerIdleTime = 250 * time.Millisecond

// run calls j in an idle goroutine, or else in a new one.
func (w *workers) run(j job) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if last := len(w.idle) - 1; last >= 0 {
		w.idle[last] <- j
		w.idle = w.idle[:last]
	} else {
		go w.work(j)
	}
}

func (w *workers) work(j job) {
	for jobs := make(chan job, 1); j != nil; j = <-jobs {
		j()
		w.addIdle(jobs)
	}
}

func (w *workers) addIdle(jobs chan job) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.idle = append(w.idle, jobs)
	if !w.dismissing {
		w.dismissing = true
		time.AfterFunc(maxWorkerIdleTime, w.dismiss)
	}
}

// dismiss ends the idle workers.
func (w *workers) dismiss() {
	w.mu.Lock()
	idle := w.idle
	w.idle, w.dismissing = nil, false
	w.mu.Unlock()
	for _, jobs := range idle {
		close(jobs)
	}
}
