package ergoext

import "github.com/ergo-services/ergo/gen"

// BeforeExit returns the state with which to run a process loop of ergo's, so that prepare runs
// before that loop receives the process's own exit signal. The process must trap exits.
func BeforeExit(ps gen.ProcessState, prepare func(reason string)) gen.ProcessState {
	channels := ps.ProcessChannels()
	signals, forwarded := channels.GracefulExit, make(chan gen.ProcessGracefulExitRequest)
	self, done := ps.Self(), ps.Context().Done()
	go func() {
		for {
			select {
			case signal := <-signals:
				if signal.From == self {
					prepare(signal.Reason)
				}
				select {
				case forwarded <- signal:
				case <-done:
				}
			case <-done:
				return
			}
		}
	}()
	channels.GracefulExit = forwarded
	ps.Process = withChannels{ps.Process, channels}
	return ps
}

// withChannels is a process whose loop reads other channels.
type withChannels struct {
	gen.Process
	channels gen.ProcessChannels
}

func (p withChannels) ProcessChannels() gen.ProcessChannels { return p.channels }
