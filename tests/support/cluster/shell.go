package cluster

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// Shell is a node of the program cmd/node that a test controls through its shell. One
// command runs at a time.
type Shell struct {
	*spawn.Process
	Name    string
	Number  int
	cluster *Cluster
	mu      sync.Mutex
	lines   chan string // closed at the end of the output
	// prefix precedes each command. It is -, so that the shell continues after a failure. Release
	// 0.7 rejects that, and always continues.
	prefix string
}

func newShell(c *Cluster, number int, p *spawn.Process) *Shell {
	s := &Shell{Process: p, Name: Name(number), Number: number, cluster: c, lines: make(chan string, 100), prefix: "-"}
	go func() {
		defer close(s.lines)
		r := bufio.NewReader(p.Out)
		for {
			line, err := r.ReadString('\n')
			if err != nil {
				return
			}
			s.lines <- strings.TrimSuffix(line, "\n")
		}
	}()
	return s
}

// Do runs a command and returns its reply line.
func (s *Shell) Do(command string) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, err := io.WriteString(s.In, s.prefix+command+"\n"); err != nil {
		return "", fmt.Errorf("%w: %s: %w", spawn.ErrNoReply, s.Name, err)
	}
	timer := time.NewTimer(expect.Timeout)
	defer timer.Stop()
	select {
	case line, ok := <-s.lines:
		if !ok {
			return "", fmt.Errorf("%w: %s has exited", spawn.ErrNoReply, s.Name)
		}
		return line, nil
	case <-timer.C:
		return "", fmt.Errorf("%w: %s: %s timed out after %v", spawn.ErrNoReply, s.Name, command, expect.Timeout)
	}
}

// Put is like Node.Put, but ignores the options. The Result has only the value.
func (s *Shell) Put(key, value any, _ ...Options) (Result, error) {
	return s.valueOf("put " + term.Format(key) + " " + term.Format(value))
}

// Get is like Node.Get, but ignores the options. The Result has only the value.
func (s *Shell) Get(key any, _ ...Options) (Result, error) {
	return s.valueOf("get " + term.Format(key))
}

func (s *Shell) valueOf(command string) (r Result, err error) {
	line, err := s.Do(command)
	if err != nil {
		return r, err
	}
	answer, _ := term.Parse(line)
	if ok, _ := answer.(etf.Tuple); len(ok) == 2 && ok[0] == etf.Atom("ok") {
		r.Value = ok[1]
		return r, nil
	}
	return r, errors.New(line)
}

// Expect repeats a command until its reply equals want.
func (s *Shell) Expect(command, want string) {
	t := s.cluster.t
	t.Helper()
	expect.Eventually(t, fmt.Sprintf("%s: %s replies %s", s.Name, command, want), func() (bool, any) {
		got, err := s.Do(command)
		if err != nil {
			t.Fatal(err)
		}
		return got == want, got
	})
}

// Restart starts the node again after Kill.
func (s *Shell) Restart() *Shell { return s.cluster.StartShell(s.Number) }

// Exit shuts the node down gracefully and returns its exit status.
func (s *Shell) Exit() int {
	_, err := s.Do("exit")
	require.NoError(s.cluster.t, err)
	return s.Status()
}

// Status waits until the process exits and returns its exit status.
func (s *Shell) Status() int {
	select {
	case <-s.Exited:
	case <-time.After(expect.Timeout):
		require.FailNow(s.cluster.t, s.Name+" did not exit")
	}
	return s.Cmd.ProcessState.ExitCode()
}
