package cronkv_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/go-co-op/gocron/v2"
	"github.com/google/uuid"
	"github.com/robfig/cron/v3"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/adapters/cronkv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// stores starts three nodes of a cluster.
func stores(t *testing.T) []*paxoskv.Store {
	c := apptest.Cluster(t, 3)
	return []*paxoskv.Store{c.Store(0), c.Store(1), c.Store(2)}
}

// schedule starts a scheduler with a job, which tells its number, and returns the errors of its
// locker.
func schedule(t *testing.T, number int, every time.Duration, ran chan<- int, option gocron.SchedulerOption) (missed chan error) {
	t.Helper()
	missed = make(chan error, 1000)
	s, err := gocron.NewScheduler(option)
	require.NoError(t, err)
	t.Cleanup(func() { _ = s.Shutdown() })
	_, err = s.NewJob(gocron.DurationJob(every), gocron.NewTask(func() { ran <- number }), gocron.WithName("job"),
		gocron.WithStartAt(gocron.WithStartImmediately()),
		gocron.WithEventListeners(gocron.AfterLockError(func(_ uuid.UUID, _ string, err error) { missed <- err })))
	require.NoError(t, err)
	s.Start()
	return missed
}

// One of three schedulers runs the job, also if the others come after it has ended.
func TestLockerRunsJobOnOneScheduler(t *testing.T) {
	t.Parallel()
	ran := make(chan int, 1000)
	kvs := stores(t)
	for i, kv := range kvs {
		missed := schedule(t, i, time.Hour, ran, gocron.WithDistributedLocker(cronkv.Locker(kv, time.Minute)))
		if i == 0 {
			require.Equal(t, 0, expect.Receive(t, "the run", ran))
		} else {
			require.ErrorIs(t, expect.Receive(t, "the refusal", missed), paxoskv.ErrLocked)
		}
	}
	require.Empty(t, ran)

	ctx, brief := apptest.Context(t), time.Second
	expect.Eventually(t, "the refusal says why", func() bool {
		_, err := cronkv.Locker(kvs[1], time.Minute).Lock(ctx, "job")
		require.ErrorIs(t, err, paxoskv.ErrLocked)
		return strings.Contains(err.Error(), "node0@127.0.0.1 has just run")
	})

	// The next run begins when its time has come, but not while this one goes on.
	first, err := cronkv.Locker(kvs[0], brief).Lock(ctx, "long")
	require.NoError(t, err)
	expect.Eventually(t, "the time for the next run comes", func() bool {
		_, err := kvs[1].Get(ctx, etf.Tuple{etf.Atom("began"), "long"})
		return errors.Is(err, paxoskv.ErrNotFound)
	})
	_, err = cronkv.Locker(kvs[1], brief).Lock(ctx, "long")
	require.ErrorIs(t, err, paxoskv.ErrLocked)
	require.NoError(t, first.Unlock(ctx))
	expect.Eventually(t, "the next run begins", func() bool {
		next, err := cronkv.Locker(kvs[2], brief).Lock(ctx, "long")
		return err == nil && next.Unlock(ctx) == nil
	})

	// Without a quorum nobody knows whose turn it is.
	require.NoError(t, kvs[0].Close())
	require.NoError(t, kvs[1].Close())
	expect.Eventually(t, "the quorum is lost", func() bool {
		l, err := cronkv.Locker(kvs[2], brief).Lock(ctx, "alone")
		if err == nil {
			require.NoError(t, l.Unlock(ctx))
		}
		return err != nil
	})
}

// One scheduler runs all jobs, and when it is gone, another.
func TestElectorFailsOverToAnotherScheduler(t *testing.T) {
	t.Parallel()
	ran := make(chan int, 100000)
	kvs := stores(t)
	for i, kv := range kvs {
		schedule(t, i, 10*time.Millisecond, ran, gocron.WithDistributedElector(cronkv.Elector(t.Context(), kv, "scheduler")))
	}
	leader := expect.Receive(t, "the first run", ran)
	for range 20 {
		require.Equal(t, leader, expect.Receive(t, "a run", ran))
	}
	require.NoError(t, kvs[leader].Close())
	expect.Eventually(t, "another leads", func() bool { return expect.Receive(t, "a run", ran) != leader })

	other := cronkv.Elector(t.Context(), kvs[leader], "scheduler")
	expect.Eventually(t, "it says why it does not lead", func() bool {
		return other.IsLeader(context.Background()) != nil && !errors.Is(other.IsLeader(context.Background()), paxoskv.ErrLocked)
	})
}

// The same for robfig/cron.
func TestOnceRunsRobfigJobOnOneScheduler(t *testing.T) {
	t.Parallel()
	ran, came := make(chan int, 1000), make(chan int, 1000)
	for i, kv := range stores(t) {
		c := cron.New()
		job := cronkv.Once(kv, "nightly", time.Minute)(cron.FuncJob(func() { ran <- i }))
		_, err := c.AddFunc("@every 1s", func() { job.Run(); came <- i })
		require.NoError(t, err)
		c.Start()
		t.Cleanup(func() { <-c.Stop().Done() })
	}
	for range 5 {
		expect.Receive(t, "a scheduler", came)
	}
	require.Len(t, ran, 1)
}

// A scheduler asks its elector before the first election has finished.
func TestElectorRunsJobThatStartsImmediately(t *testing.T) {
	kvs := stores(t)
	for round := range 5 {
		results := make(chan error, len(kvs))
		for _, kv := range kvs {
			go func() { results <- cronkv.Elector(t.Context(), kv, round).IsLeader(t.Context()) }()
		}
		leaders := 0
		for range kvs {
			if err := expect.Receive(t, "a result", results); err == nil {
				leaders++
			} else {
				require.ErrorIs(t, err, paxoskv.ErrLocked)
			}
		}
		require.Equal(t, 1, leaders)
	}

	ran := make(chan int, 1)
	schedule(t, 0, time.Hour, ran, gocron.WithDistributedElector(cronkv.Elector(t.Context(), kvs[0], "scheduler")))
	expect.Receive(t, "the first run", ran)
}

// logBuffer collects the lines of the default logger.
type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

// take returns what was logged since the last call.
func (b *logBuffer) take() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	defer b.text.Reset()
	return b.text.String()
}

func TestSkippedRunIsLoggedUnlessAnotherNodeHasIt(t *testing.T) {
	kvs, ctx, log := stores(t), apptest.Context(t), &logBuffer{}
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(log, nil)))
	here, there := cronkv.Locker(kvs[0], time.Minute), cronkv.Locker(kvs[1], time.Minute)
	skips := func(l gocron.Locker) string {
		_, err := l.Lock(ctx, "job")
		require.Error(t, err)
		return log.take()
	}

	run, err := here.Lock(ctx, "job")
	require.NoError(t, err)
	require.Empty(t, skips(there))
	require.Contains(t, skips(here), "still running")
	require.NoError(t, run.Unlock(ctx))
	require.Contains(t, skips(here), "has just run it")
	require.Empty(t, skips(there))

	require.NoError(t, cronkv.Elector(ctx, kvs[0], "scheduler").IsLeader(ctx))
	follower := cronkv.Elector(ctx, kvs[2], "scheduler")
	require.ErrorIs(t, follower.IsLeader(ctx), paxoskv.ErrLocked)
	require.Empty(t, log.take())

	require.NoError(t, kvs[1].Close())
	require.NoError(t, kvs[0].Close())
	expect.Eventually(t, "the elector logs a run that it skips without a quorum", func() bool {
		short, cancel := context.WithTimeout(ctx, 20*time.Millisecond)
		defer cancel()
		err := follower.IsLeader(short)
		return err != nil && !errors.Is(err, paxoskv.ErrLocked) && strings.Contains(log.take(), "skipped")
	})
	require.Contains(t, skips(cronkv.Locker(kvs[2], 40*time.Millisecond)), "skipped")
}
