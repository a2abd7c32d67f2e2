// Package ptytest provides a pseudo-terminal for tests. The program under test uses one end, and
// the test acts as the user on the other.
package ptytest

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// expectTimeout bounds the wait in Expect.
const expectTimeout = 20 * time.Second

// PTY is a pseudo-terminal that records its output.
type PTY struct {
	// Terminal is the end for the program under test.
	Terminal *os.File

	t      *testing.T
	master *os.File

	mu    sync.Mutex
	more  *sync.Cond
	shown strings.Builder
	seen  int // The offset in shown at which the last Expect match ended.
}

// Open opens a pseudo-terminal with 200 columns, and closes it when the test finishes.
func Open(t *testing.T) *PTY {
	t.Helper()
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	require.NoError(t, err)
	t.Cleanup(func() { master.Close() })
	number := unlock(t, master)
	terminal, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
	require.NoError(t, err)
	t.Cleanup(func() { terminal.Close() })

	p := &PTY{Terminal: terminal, t: t, master: master}
	p.more = sync.NewCond(&p.mu)
	go p.watch()
	return p
}

// unlock unlocks the pseudo-terminal, sets its size and returns its number. It avoids Fd, which
// would switch the file to blocking mode and make Close wait for a pending Read.
func unlock(t *testing.T, master *os.File) (number uint32) {
	t.Helper()
	conn, err := master.SyscallConn()
	require.NoError(t, err)
	var ioctl error
	require.NoError(t, conn.Control(func(fd uintptr) {
		ioctl = errors.Join(unix.IoctlSetPointerInt(int(fd), unix.TIOCSPTLCK, 0),
			unix.IoctlSetWinsize(int(fd), unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: 200}))
		if ioctl == nil {
			number, ioctl = unix.IoctlGetUint32(int(fd), unix.TIOCGPTN)
		}
	}))
	require.NoError(t, ioctl)
	return number
}

// watch collects the output until the terminal is closed.
func (p *PTY) watch() {
	buf := make([]byte, 4096)
	for {
		n, err := p.master.Read(buf)
		p.mu.Lock()
		p.shown.Write(buf[:n])
		p.more.Broadcast()
		p.mu.Unlock()
		if err != nil {
			return
		}
	}
}

// Type sends keys to the program as terminal input.
func (p *PTY) Type(keys string) {
	p.t.Helper()
	_, err := p.master.WriteString(keys)
	require.NoError(p.t, err)
}

// HangUp closes the master end, as closing a terminal window does.
func (p *PTY) HangUp() error { return p.master.Close() }

// Expect waits until text appears after the previous match, and returns the output between the two.
// It fails the test on timeout.
func (p *PTY) Expect(text string) string {
	p.t.Helper()
	late := false
	timer := time.AfterFunc(expectTimeout, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		late = true
		p.more.Broadcast()
	})
	defer timer.Stop()
	p.mu.Lock()
	defer p.mu.Unlock()
	for {
		rest := p.shown.String()[p.seen:]
		if i := strings.Index(rest, text); i >= 0 {
			p.seen += i + len(text)
			return rest[:i]
		}
		require.False(p.t, late, "%q was not shown, but %q", text, rest)
		p.more.Wait()
	}
}

// Answers types keys and then expects text.
func (p *PTY) Answers(keys, text string) {
	p.t.Helper()
	p.Type(keys)
	p.Expect(text)
}

// Settings returns the current terminal attributes.
func (p *PTY) Settings() unix.Termios {
	p.t.Helper()
	state, err := unix.IoctlGetTermios(int(p.Terminal.Fd()), unix.TCGETS)
	require.NoError(p.t, err)
	return *state
}
