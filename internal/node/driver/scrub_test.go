package driver

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/node/disk/disktest"
	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

const (
	fakeScrubSteps = 100
	fakeScrubStep  = 10 * time.Millisecond
)

// scrubbedDisk is a disk.Repairer whose scrubs take fakeScrubSteps.
type scrubbedDisk struct {
	disk.Store
	// beforeStep may block, or make the step fail.
	beforeStep func() error

	mu        sync.Mutex
	lostState error
	condition disk.Condition
	begun     int
}

func (d *scrubbedDisk) change(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
}

func (d *scrubbedDisk) LostState() (err error) {
	d.change(func() { err = d.lostState })
	return err
}

func (d *scrubbedDisk) Condition() (c disk.Condition) {
	d.change(func() { c = d.condition })
	return c
}

func (d *scrubbedDisk) TakeDamage() disk.Damage { return nil }

func (d *scrubbedDisk) DamagedSegments() int { return 0 }

func (d *scrubbedDisk) BeginScrub() {
	d.change(func() {
		d.condition.Running = disk.Scrub{Began: time.Now(), Remaining: fakeScrubSteps * scrubStepBytes}
		d.begun++
	})
}

func (d *scrubbedDisk) Scrub() error {
	if err := d.beforeStep(); err != nil {
		return err
	}
	d.change(func() {
		s := &d.condition.Running
		s.Verified, s.Remaining = s.Verified+scrubStepBytes, s.Remaining-scrubStepBytes
		if s.Remaining == 0 {
			s.Ended = time.Now()
			d.condition.Completed, *s = *s, disk.Scrub{}
		}
	})
	return nil
}

// scrubLab runs a scrubber in fake time, without a state machine.
type scrubLab struct {
	*Driver
	store *scrubbedDisk
	log   slowLog
}

func withScrubber(t *testing.T, prepare func(*scrubbedDisk), test func(*testing.T, *scrubLab)) {
	synctest.Test(t, func(t *testing.T) {
		l := &scrubLab{Driver: &Driver{name: "a@h"}, log: slowLog{lines: make(chan string, 100)},
			store: &scrubbedDisk{condition: disk.Condition{Since: time.Now()}}}
		l.store.beforeStep = func() error { time.Sleep(fakeScrubStep); return nil }
		prepare(l.store)
		l.Driver.log.Store(slog.New(slog.NewTextHandler(l.log, nil)))
		l.ctx, l.cancel = context.WithCancelCause(context.Background())
		l.startScrubber(l.store, 0)
		defer func() {
			l.stopped.Store(&stopReason{status.ErrClosed})
			l.cancel(status.ErrClosed)
			time.Sleep(fakeScrubStep) // the bubble's clock stops with this function
		}()
		test(t, l)
	})
}

// after returns the state of the scrubs after a time.
func (l *scrubLab) after(d time.Duration) status.Scrubs {
	time.Sleep(d)
	synctest.Wait()
	scrubs, _ := l.Integrity()
	return scrubs
}

func TestScrubberRunsPeriodically(t *testing.T) {
	withScrubber(t, func(*scrubbedDisk) {}, func(t *testing.T, l *scrubLab) {
		require.Equal(t, status.Scrubs{Interval: week.Milliseconds()}, l.after(3*day))
		done := l.after(3 * day).Completed
		require.EqualValues(t, fakeScrubSteps*scrubStepBytes, done.Verified)
		require.InEpsilon(t, (fakeScrubSteps * slowestScrubStep).Milliseconds(), done.Ended-done.Began, 0.05)
		require.Equal(t, 1, strings.Count(l.log.written(), "the scrub is complete"))
	})
}

func TestRequestReplacesRunningScrubAndIsFaster(t *testing.T) {
	withScrubber(t, (*scrubbedDisk).BeginScrub, func(t *testing.T, l *scrubLab) {
		require.Equal(t, 20, l.after(10*time.Second).Running.Percent())
		require.NoError(t, l.Scrub())
		require.True(t, l.after(0).Requested)
		require.Equal(t, 50, l.after(2*time.Second).Running.Percent())
		scrubs := l.after(2 * time.Second)
		require.False(t, scrubs.Requested)
		require.True(t, scrubs.Completed.Exists())
		require.False(t, l.after(day).Running.Exists())
		l.store.change(func() { require.Equal(t, 2, l.store.begun) })
	})
}

func TestScrubberWaitsForRejoin(t *testing.T) {
	withScrubber(t, func(d *scrubbedDisk) { d.lostState = errors.New("gone") }, func(t *testing.T, l *scrubLab) {
		require.NoError(t, l.Scrub())
		require.Equal(t, status.Scrubs{Interval: week.Milliseconds(), Requested: true}, l.after(time.Hour))
		l.store.change(func() { l.store.lostState = nil })
		require.True(t, l.after(10*time.Second).Completed.Exists())
	})
}

func TestFailingScrubIsLoggedOnceAndBecomesOverdue(t *testing.T) {
	fail := func(d *scrubbedDisk) { d.beforeStep = func() error { return errors.New("no permission") } }
	withScrubber(t, fail, func(t *testing.T, l *scrubLab) {
		scrubs := l.after(8 * day)
		require.True(t, scrubs.Overdue)
		require.Equal(t, "no permission", scrubs.Error)
		require.Equal(t, 1, strings.Count(l.log.written(), "cannot continue"))
	})
}

func TestIncidentsCountForThirtyDays(t *testing.T) {
	prepare := func(d *scrubbedDisk) {
		d.condition.Incidents = []time.Time{time.Now().Add(-31 * day), time.Now().Add(-29 * day), time.Now()}
	}
	withScrubber(t, prepare, func(t *testing.T, l *scrubLab) {
		require.True(t, l.after(time.Minute).Completed.Exists())
		_, damage := l.Integrity()
		require.Equal(t, 2, damage.Incidents)
	})
}

func TestHungScrubDelaysNeitherRequestsNorStop(t *testing.T) {
	t.Parallel()
	name, hangs := drivertest.NodeName(t), make(chan struct{})
	store := &scrubbedDisk{Store: new(disktest.Memory).Open(name, 1), condition: disk.Condition{Since: time.Now()},
		beforeStep: func() error { close(hangs); <-t.Context().Done(); return disk.ErrClosed }}
	d := drivertest.NewNet[*Driver](t).Start(name, withOptions(t, Options{Size: 1, Storage: store, Timing: fastTiming})).Store
	require.NoError(t, d.Scrub())
	expect.Receive(t, "a step", hangs)
	_, err := put(d, proposal{Key: "k", Value: 1})
	require.NoError(t, err)
	scrubs, _ := d.Integrity()
	require.True(t, scrubs.Requested)
	d.Close()
	require.ErrorIs(t, d.Scrub(), status.ErrClosed)
}

func TestInMemoryNodeRefusesScrub(t *testing.T) {
	require.ErrorIs(t, singleNode(t).Scrub(), status.ErrRefused)
}

func TestDamageLogSummarizes(t *testing.T) {
	var l damageLog
	var now time.Duration
	logged := func(damage status.Damage) string {
		var out strings.Builder
		l.update(slog.New(slog.NewTextHandler(&out, nil)), now, &damage)
		now += damageLogInterval
		return out.String()
	}
	require.Empty(t, logged(status.Damage{}))
	require.Contains(t, logged(status.Damage{Repaired: 3}), "records=3")
	require.Contains(t, logged(status.Damage{Repaired: 5}), "records=2")
	lost := status.Damage{Repaired: 5, Lost: 2, LostKeys: []string{"a", "b"}}
	require.Empty(t, logged(lost), "another node may connect")
	require.Contains(t, logged(lost), `values=2 first="a, b"`)
	lost.Lost++
	require.Empty(t, logged(lost))
	now += lostLogInterval
	require.Contains(t, logged(lost), "values=3")
	now += lostLogInterval
	require.Empty(t, logged(lost))
	require.Contains(t, logged(status.Damage{Repaired: 5}), "no value is lost")
}
