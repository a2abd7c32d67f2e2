package driver

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk"
)

const day, week = 24 * time.Hour, DefaultScrubInterval

// scrubModel runs a schedule in simulated time.
type scrubModel struct {
	schedule  scrubSchedule
	now       instant
	condition disk.Condition
	// bytes is the size of the directory, and step the duration of a step.
	bytes int64
	step  time.Duration
	// ends are the monotonic times at which scrubs have completed.
	ends []time.Duration
}

func newScrubModel(bytes int64) *scrubModel {
	start := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	return &scrubModel{schedule: newScrubSchedule("a@h", week), now: instant{wall: start}, condition: disk.Condition{Since: start},
		bytes: bytes, step: 5 * time.Millisecond}
}

func (m *scrubModel) pass(d time.Duration) { m.now = instant{m.now.wall.Add(d), m.now.monotonic + d} }

func (m *scrubModel) restart() { m.schedule = newScrubSchedule("a@h", week) }

func (m *scrubModel) addIncident() { m.condition.Incidents = append(m.condition.Incidents, m.now.wall) }

func (m *scrubModel) run(d time.Duration) {
	for c, until := &m.condition, m.now.monotonic+d; m.now.monotonic < until; {
		if c.Running.Began.IsZero() {
			wait := m.schedule.untilDue(m.now, c)
			if wait > 0 {
				m.pass(min(wait, scrubCheckInterval))
				continue
			}
			c.Running = disk.Scrub{Began: m.now.wall, Remaining: m.bytes}
		}
		m.pass(m.step)
		c.Running.Remaining -= scrubStepBytes
		if c.Running.Remaining <= 0 {
			c.Running.Ended, m.ends = m.now.wall, append(m.ends, m.now.monotonic)
			c.Completed, c.Running = c.Running, disk.Scrub{}
		}
		m.pass(m.schedule.pause(m.now, c, m.step))
	}
}

func TestScrubCompletesOncePerInterval(t *testing.T) {
	setBack := func(m *scrubModel, d time.Duration) { m.now.wall = m.now.wall.Add(-d) }
	for name, c := range map[string]struct {
		bytes int64
		// disturb is called every hour.
		disturb func(m *scrubModel, hour int)
	}{
		"an empty directory":                  {0, func(*scrubModel, int) {}},
		"a large directory":                   {600 << 30, func(*scrubModel, int) {}},
		"hourly restarts":                     {50 << 30, func(m *scrubModel, _ int) { m.restart() }},
		"a clock that is set back every hour": {1 << 30, func(m *scrubModel, _ int) { setBack(m, 50*time.Minute) }},
		"a restart with a clock that is a year behind": {1 << 30, func(m *scrubModel, hour int) {
			if hour == 75 {
				m.addIncident()
				setBack(m, 365*day)
				m.restart()
			}
		}},
	} {
		m := newScrubModel(c.bytes)
		for hour := range 3 * 7 * 24 {
			m.run(time.Hour)
			c.disturb(m, hour)
		}
		var last time.Duration
		for _, end := range append(m.ends, m.now.monotonic) {
			require.LessOrEqual(t, end-last, week, name)
			last = end
		}
		require.LessOrEqual(t, len(m.ends), 7, name)
	}
}

func TestScrubIsPacedByItsDeadlineAndYields(t *testing.T) {
	m := newScrubModel(0)
	m.condition.Running = disk.Scrub{Began: m.now.wall, Remaining: 1 << 30}
	require.Equal(t, slowestScrubStep, m.schedule.pause(m.now, &m.condition, time.Millisecond))
	require.Equal(t, 900*time.Millisecond, m.schedule.pause(m.now, &m.condition, 100*time.Millisecond))
	require.Equal(t, maxScrubPause, m.schedule.pause(m.now, &m.condition, time.Hour))
	m.pass(week)
	require.Equal(t, 9*time.Millisecond, m.schedule.pause(m.now, &m.condition, time.Millisecond))
	require.False(t, m.schedule.isOverdue(m.now, &m.condition))
	m.pass(2 * overdueGrace)
	require.True(t, m.schedule.isOverdue(m.now, &m.condition))
}

func TestIncidentMakesScrubDueWithoutLoop(t *testing.T) {
	m := newScrubModel(1 << 30)
	m.run(time.Hour)
	m.addIncident()
	m.run(10 * time.Minute)
	require.Len(t, m.ends, 1)
	m.restart()
	m.run(3 * day)
	require.Len(t, m.ends, 1)
	for range 3 * 24 {
		m.addIncident()
		m.run(time.Hour)
	}
	require.Len(t, m.ends, 4, "one a day")
}

func TestMembersBeginTheirScrubsAtDifferentTimes(t *testing.T) {
	var ages []time.Duration
	for i := range 5 {
		age := newScrubSchedule(fmt.Sprintf("node%d@127.0.0.1", i+1), week).beginAge
		for _, other := range ages {
			require.Greater(t, (age - other).Abs(), 10*time.Minute)
		}
		ages = append(ages, age)
	}
}

func TestLongestScrubIntervalDoesNotOverflow(t *testing.T) {
	m := newScrubModel(0)
	m.schedule = newScrubSchedule("a@h", math.MaxInt64)
	m.run(day)
	require.Empty(t, m.ends)
	require.False(t, m.schedule.isOverdue(m.now, &m.condition))
}
