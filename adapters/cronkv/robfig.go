package cronkv

import (
	"context"
	"time"

	"github.com/robfig/cron/v3"

	"github.com/paxoskv/paxoskv"
)

// Once returns a robfig/cron job wrapper with the behaviour of Locker. All schedulers must use the
// same name for the job.
//
//	c.AddJob("0 3 * * *", cronkv.Once(kv, "nightly", time.Minute)(cron.FuncJob(nightly)))
func Once(kv *paxoskv.Store, name string, minInterval time.Duration) cron.JobWrapper {
	locker := Locker(kv, minInterval)
	return func(job cron.Job) cron.Job {
		return cron.FuncJob(func() {
			run, err := locker.Lock(context.Background(), name)
			if err != nil {
				return // Lock has logged the error, unless another node has claimed the run
			}
			defer func() { _ = run.Unlock(context.Background()) }()
			job.Run()
		})
	}
}
