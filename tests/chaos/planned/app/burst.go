package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/tests/chaos/planned"
)

const (
	// burstIDs is the number of jobs with a backlog, and of those with a long call. It is so high
	// that a host that joins takes some of each from both languages.
	burstIDs = 24
	// burstTime is how long each job works. It is well above the shutdown time of the kind.
	burstTime = 5 * time.Second
	// backlogLength is the number of casts that share burstTime.
	backlogLength = 10
)

// burst gives the jobs their work. It reports "burst" once they have it, so that hosts can join,
// and "jobs" when all requests have returned.
func (c *clients) burst() {
	ctx, cancel := context.WithTimeout(context.Background(), burstTime+roundTimeout)
	defer cancel()
	var queued, returned sync.WaitGroup
	for i := range burstIDs {
		for role, work := range map[string]job{"backlog": c.castBacklog, "long": c.callLong} {
			queued.Add(1)
			returned.Go(func() {
				onQueued := sync.OnceFunc(queued.Done)
				defer onQueued()
				if err := work(ctx, fmt.Sprint(jobs.Name, "/", role, "-", i), onQueued); err != nil {
					journal.Report("burst", err)
				}
			})
		}
	}
	queued.Wait()
	journal.Note(planned.Completed, "burst")
	returned.Wait()
	journal.Note(planned.Completed, "jobs")
}

// job sends the requests for one entity.
type job func(ctx context.Context, id string, onQueued func()) error

// castBacklog queues a backlog, and one more cast during the move, which must not overtake it.
func (c *clients) castBacklog(ctx context.Context, id string, onQueued func()) error {
	s := newSender()
	for range backlogLength {
		m := message{Work: int(burstTime.Milliseconds()) / backlogLength}
		if err := s.cast(ctx, c.node, id, m); err != nil {
			return err
		}
	}
	onQueued()
	time.Sleep(burstTime / 2)
	return s.cast(ctx, c.node, id, message{})
}

func (c *clients) callLong(ctx context.Context, id string, onQueued func()) error {
	if _, err := jobs.Start(ctx, c.node, id); err != nil {
		return err
	}
	onQueued()
	return newSender().call(ctx, c.node, id, message{Work: int(burstTime.Milliseconds())})
}
