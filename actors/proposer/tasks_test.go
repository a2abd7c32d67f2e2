package proposer

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/ergoext"
	"github.com/paxoskv/paxoskv/internal/request"
)

// testActor stands for the actor of some tasks. The test's goroutine runs it.
type testActor struct {
	gen.Process
	tasks
	wakes   chan struct{}
	batches int
}

func (*testActor) Self() etf.Pid { return etf.Pid{} }

func (a *testActor) Send(any, etf.Term) error {
	a.wakes <- struct{}{}
	return nil
}

func inBubble(t *testing.T, f func(*testing.T, *testActor)) {
	synctest.Test(t, func(t *testing.T) {
		a := &testActor{wakes: make(chan struct{}, 100)}
		a.tasks = tasks{workers: new(workers), woken: ergoext.NewInbox[*task](a), batch: func(submit func()) { a.batches++; submit() }}
		f(t, a)
		a.runFor(time.Hour) // a worker that stayed would be reported as a deadlock
	})
}

// runFor serves the wakeups for some time.
func (a *testActor) runFor(d time.Duration) {
	for end := time.After(d); ; {
		select {
		case <-a.wakes:
			a.poll()
		case <-end:
			synctest.Wait()
			return
		}
	}
}

// testJob returns progress from each poll. In a goroutine, it finishes when its context is done.
type testJob struct {
	task     task
	progress bucket.Progress
	polls    int
	ends     chan error
}

func (j *testJob) poll(bucket.Waker) bucket.Progress {
	j.polls++
	return j.progress
}

func (j *testJob) finish(ctx context.Context) {
	if ctx.Done() != nil {
		<-ctx.Done()
	}
	j.ends <- context.Cause(ctx)
}

func (a *testActor) startJob(ctx context.Context, p bucket.Progress, timeout time.Duration) *testJob {
	j := &testJob{progress: p, ends: make(chan error, 2)}
	a.start(&j.task, j, ctx, request.Target{Timeout: timeout})
	return j
}

func TestFastTasksShareBatchesAndGetNoGoroutine(t *testing.T) {
	inBubble(t, func(t *testing.T, a *testActor) {
		jobs := []*testJob{a.startJob(t.Context(), bucket.Pending, time.Second), a.startJob(t.Context(), bucket.Pending, time.Second)}
		a.poll()
		for _, j := range jobs {
			j.progress = bucket.Ready
			j.task.Wake()
			j.task.Wake()
		}
		a.runFor(time.Minute)
		require.Equal(t, 2, a.batches)
		for _, j := range jobs {
			j.task.interrupt(context.Canceled)
			require.NoError(t, <-j.ends)
			require.Empty(t, j.ends)
			require.Equal(t, 2, j.polls)
			require.Nil(t, j.task.cancel)
		}
	})
}

func TestTimeoutCountsFromStartOfTask(t *testing.T) {
	for _, p := range []bucket.Progress{bucket.Pending, bucket.Blocking} {
		for _, timeout := range []time.Duration{time.Millisecond, promotionPeriod + 1, 4*promotionPeriod + 1, time.Minute} {
			inBubble(t, func(t *testing.T, a *testActor) {
				a.startJob(t.Context(), bucket.Ready, time.Second) // so that the next task waits for two periods
				j := a.startJob(t.Context(), p, timeout)
				a.poll()
				a.runFor(timeout - 1)
				require.Empty(t, j.ends)
				a.runFor(1)
				require.Len(t, j.ends, 1)
				require.ErrorIs(t, <-j.ends, context.DeadlineExceeded)
			})
		}
	}
}

func TestPolledTaskIsCanceledAtOnce(t *testing.T) {
	cause := errors.New("the cause")
	for _, byExit := range []bool{false, true} {
		inBubble(t, func(t *testing.T, a *testActor) {
			lifetime, end := context.WithCancelCause(t.Context())
			defer end(nil)
			polled := a.startJob(lifetime, bucket.Pending, time.Hour)
			a.poll()
			fresh := a.startJob(lifetime, bucket.Pending, time.Hour)
			if byExit {
				end(cause)
				a.close()
			} else {
				polled.task.interrupt(cause)
				fresh.task.interrupt(cause)
				a.poll()
			}
			synctest.Wait()
			for _, j := range []*testJob{polled, fresh} {
				require.Len(t, j.ends, 1)
				require.ErrorIs(t, <-j.ends, cause)
			}
			require.Zero(t, fresh.polls, "its goroutine owns the job")
		})
	}
}

func TestTasksRunAlthoughMailboxIsNeverEmpty(t *testing.T) {
	inBubble(t, func(t *testing.T, a *testActor) {
		j := a.startJob(t.Context(), bucket.Ready, time.Second)
		for range maxSkippedPolls {
			require.Empty(t, j.ends)
			a.afterMessage()
		}
		require.Len(t, j.ends, 1)
	})
}

func TestWorkersAreReusedAndDismissed(t *testing.T) {
	inBubble(t, func(t *testing.T, a *testActor) {
		w, blocked := a.workers, make(chan struct{})
		idle := func() int {
			synctest.Wait()
			w.mu.Lock()
			defer w.mu.Unlock()
			return len(w.idle)
		}
		w.run(func() { <-blocked })
		for range 3 {
			w.run(func() {})
			require.Equal(t, 1, idle())
		}
		a.runFor(maxWorkerIdleTime)
		require.Zero(t, idle())
		close(blocked)
	})
}
