package cronkv

import (
	"context"
	"time"

	"github.com/robfig/cron/v3"

	"github.com/paxoskv/paxoskv"
)

// Once does for a job of robfig/cron what Locker does for those of gocron. All schedulers have to
// give the job the same name.
//
//	c.AddJob("0 3 * * *", cronkv.Once(kv, "nightly", time.Minute)(cron.FuncJob(nightly)))
func Once(kv *paxoskv.Store, name string, apart time.Duration) cron.JobWrapper {
	locker := Locker(kv, apart)
	return func(job cron.Job) cron.Job {
		return cron.FuncJob(func() {
			run, err := locker.Lock(context.Background(), name)
			if err != nil {
				return // Lock has logged it, unless another node has the run
			}
			defer func() { _ = run.Unlock(context.Background()) }()
			job.Run()
		})
	}
}
