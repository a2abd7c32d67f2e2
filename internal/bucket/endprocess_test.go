package bucket_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/bucket/buckettest"
	"github.com/paxoskv/paxoskv/internal/driver"
	"github.com/paxoskv/paxoskv/internal/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/tests/expect"
)

// before is the monitor of an earlier release, which is not able to tell when keys are free.
type before struct{ *drivertest.Monitor }

func (before) Free([]string, etf.Pid, func()) {}

// While members of an earlier release are left, the end of a process is known when enough members
// have answered twice. Whoever waits in vain learns why.
func TestEndProcessWithMembersThatDoNotReportFreeKeys(t *testing.T) {
	host := buckettest.Alone(t, driver.Options{})
	ends := 0
	end := func() { ends++ }
	now := &drivertest.Monitor{}
	host.SetMonitor(now)
	require.NoError(t, host.EndProcess(t.Context(), etf.Pid{}, end))
	require.Empty(t, now.Asked)
	require.Positive(t, ends)

	old := before{&drivertest.Monitor{Votes: []bool{true}}}
	host.SetMonitor(old)
	require.NoError(t, host.EndProcess(t.Context(), etf.Pid{}, end))
	require.Equal(t, [][]string{{host.Name()}, {host.Name()}}, old.Asked)

	silent := before{&drivertest.Monitor{}}
	host.SetMonitor(silent)
	short, cancel := context.WithTimeoutCause(t.Context(), 100*time.Millisecond, errors.New("too late"))
	defer cancel()
	require.ErrorContains(t, host.EndProcess(short, etf.Pid{}, end), "too late")
	host.SetMonitor(nil)
	ends = 0
	require.ErrorIs(t, host.EndProcess(t.Context(), etf.Pid{}, end), status.ErrBusy)
	require.Equal(t, 1, ends, "it has ended all the same")
}

// ending is a monitor that ends with what it was asked: to end the process or, if told is set, what others know of it.
type ending struct {
	before
	told  bool
	asked chan struct{}
}

func (m ending) End(_ etf.Pid, _, told func()) {
	if m.told {
		told()
	} else {
		m.take()
	}
}

func (m ending) Connected([]string, string, uint32, func(bool)) { m.take() }

func (m ending) take() {
	select {
	case m.asked <- struct{}{}:
	default: // it has ended
	}
}

// If the monitor is started again meanwhile, the next one goes on.
func TestEndProcessSurvivesMonitorRestart(t *testing.T) {
	host := buckettest.Alone(t, driver.Options{})
	for _, told := range []bool{false, true} {
		m, ended := ending{told: told, asked: make(chan struct{}, 1)}, make(chan error, 1)
		host.SetMonitor(m)
		go func() { ended <- host.EndProcess(t.Context(), etf.Pid{}, func() {}) }()
		expect.Receive(t, "the question", m.asked)
		host.SetMonitor(&drivertest.Monitor{Votes: []bool{true}})
		require.NoError(t, expect.Receive(t, "the end", ended))
	}
}
