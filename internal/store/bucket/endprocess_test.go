package bucket_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// oldMonitor simulates members of release 0.1, which do not report when keys are free.
type oldMonitor struct{ *drivertest.Monitor }

func (oldMonitor) Free([]string, etf.Pid, func()) {}

// With members of release 0.1, EndProcess returns after enough members have replied twice.
// Otherwise it returns the cause.
func TestEndProcessWithMembersThatDoNotReportFreeKeys(t *testing.T) {
	t.Parallel()
	host := buckettest.Alone(t, driver.Options{})
	ends := 0
	end := func() { ends++ }
	now := &drivertest.Monitor{}
	host.Driver.SetMonitor(now)
	require.NoError(t, host.EndProcess(t.Context(), etf.Pid{}, end))
	require.Empty(t, now.Asked)
	require.Positive(t, ends)

	old := oldMonitor{&drivertest.Monitor{Votes: []bool{true}}}
	host.Driver.SetMonitor(old)
	require.NoError(t, host.EndProcess(t.Context(), etf.Pid{}, end))
	require.Equal(t, [][]string{{host.Name()}, {host.Name()}}, old.Asked)

	silent := oldMonitor{&drivertest.Monitor{}}
	host.Driver.SetMonitor(silent)
	short, cancel := context.WithTimeoutCause(t.Context(), 100*time.Millisecond, errors.New("too late"))
	defer cancel()
	require.ErrorContains(t, host.EndProcess(short, etf.Pid{}, end), "too late")
	host.Driver.SetMonitor(nil)
	ends = 0
	require.ErrorIs(t, host.EndProcess(t.Context(), etf.Pid{}, end), status.ErrBusy)
	require.Equal(t, 1, ends, "the process is terminated anyway")
}

// exitingMonitor exits without replying: to End or, if confirmsEnd is set, to Connected.
type exitingMonitor struct {
	oldMonitor
	confirmsEnd bool
	asked       chan struct{}
}

func (m exitingMonitor) End(_ etf.Pid, _, done func()) {
	if m.confirmsEnd {
		done()
	} else {
		m.take()
	}
}

func (m exitingMonitor) Connected([]string, string, uint32, func(bool)) { m.take() }

func (m exitingMonitor) take() {
	select {
	case m.asked <- struct{}{}:
	default: // it has exited
	}
}

func TestEndProcessSurvivesMonitorRestart(t *testing.T) {
	t.Parallel()
	host := buckettest.Alone(t, driver.Options{})
	for _, done := range []bool{false, true} {
		m, ended := exitingMonitor{confirmsEnd: done, asked: make(chan struct{}, 1)}, make(chan error, 1)
		host.Driver.SetMonitor(m)
		go func() { ended <- host.EndProcess(t.Context(), etf.Pid{}, func() {}) }()
		expect.Receive(t, "the question", m.asked)
		host.Driver.SetMonitor(&drivertest.Monitor{Votes: []bool{true}})
		require.NoError(t, expect.Receive(t, "the end", ended))
	}
}
