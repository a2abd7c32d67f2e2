//go:build unix

package local

import (
	"os"
	"syscall"
)

// pause sends SIGSTOP and waits until the process has stopped. Delivery is asynchronous, so without
// the wait the process could still handle a request.
func pause(p *os.Process) error {
	if err := p.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	return awaitStop(p.Pid)
}

func resume(p *os.Process) error { return p.Signal(syscall.SIGCONT) }
