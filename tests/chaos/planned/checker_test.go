//go:build linux

package planned

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// checker feeds the journal to a history. Each method first reads what has been appended.
type checker struct {
	t  *testing.T
	mu sync.Mutex
	// partial is the start of a line whose end has not been read.
	partial string
	lines   *bufio.Reader
	history *history
}

func follow(t *testing.T, journal string) *checker {
	file, err := os.Open(journal)
	require.NoError(t, err)
	t.Cleanup(func() { _ = file.Close() })
	return &checker{t: t, lines: bufio.NewReader(file), history: newHistory()}
}

// query returns the result of a function of the current history.
func query[T any](c *checker, f func(*history) T) T {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.catchUp(); !errors.Is(err, io.EOF) {
		c.history.violations = append(c.history.violations, err.Error())
	}
	return f(c.history)
}

func (c *checker) catchUp() error {
	for {
		text, err := c.lines.ReadString('\n')
		c.partial += text
		if err != nil {
			return err
		}
		e, err := ParseEvent(strings.TrimSuffix(c.partial, "\n"))
		c.partial = ""
		if err != nil {
			return err
		}
		c.history.add(e)
	}
}

// requireNoViolation must be called on the test's goroutine.
func (c *checker) requireNoViolation() {
	c.t.Helper()
	violations := query(c, func(h *history) []string { return h.violations })
	if len(violations) > 0 {
		c.t.Fatalf("violations:\n%s", strings.Join(violations[:min(len(violations), 10)], "\n"))
	}
}

func (c *checker) position() int { return query(c, func(h *history) int { return h.position }) }

func (c *checker) hasCompleted(node, step string, since int) bool {
	return query(c, func(h *history) bool { return h.latest[[2]string{node, step}] > since })
}

func (c *checker) missingMessage(before int) string {
	return query(c, func(h *history) string { return h.missingMessage(before) })
}

func (c *checker) missingProgress(activities map[string][]string, since int) string {
	return query(c, func(h *history) string { return h.missingProgress(activities, since) })
}

func (c *checker) missingHotWork(id, host string, since int) string {
	return query(c, func(h *history) string { return h.missingHotWork(id, host, since) })
}

func (c *checker) missingAlarm() string { return query(c, (*history).missingAlarm) }

func (c *checker) runningJob() string { return query(c, (*history).runningJob) }

func (c *checker) writtenCounters() map[string]int {
	return query(c, func(h *history) map[string]int { return maps.Clone(h.written) })
}

func (c *checker) summary() string {
	return query(c, func(h *history) string {
		return fmt.Sprintf("%d stops of nodes, %d writes of counters, %d turns with the lock, %d calls and casts, %d instances, "+
			"%d casts refused and %d handled in a deploy, %d calls by a via name, %d alarms set by init; "+
			"the hot entity: %d increments, of which %d saw a shared save, %d undone, %d indeterminate, %d confirmed reads, %d moves",
			h.counts[Exited], h.counts[Wrote], h.counts[Locked], h.counts[Acknowledged], h.counts[Started],
			h.counts[Refused], h.counts[Received], h.counts[Returned], h.counts[Fired],
			h.counts[Added], h.counts[Shared], h.counts[Undone], h.counts[Indeterminate], h.counts[Confirmed], h.hotMoves)
	})
}
