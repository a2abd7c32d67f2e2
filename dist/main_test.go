package dist_test

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/spawn"

	"github.com/stretchr/testify/require"
)

// There is one ergo node per OS process, because two in one share package globals. So
// tests with several nodes start this test binary again, as children that take commands.

// childEnv holds the configuration of a child, as JSON.
const childEnv = "PAXOSKV_DIST_CHILD"

func TestMain(m *testing.M) {
	if serveChild() {
		return
	}
	os.Exit(m.Run())
}

// patience is how long a test waits for something that must happen.
const patience = expect.Timeout

// child is a node in a process of its own.
type child struct {
	*spawn.Process
	t     testing.TB
	name  string
	mu    sync.Mutex
	calls spawn.Client
	port  int
}

// startChild starts a node. Fields of config that are left out get defaults.
func startChild(t testing.TB, config childConfig) *child {
	t.Helper()
	text, err := json.Marshal(config)
	require.NoError(t, err)
	exe, err := os.Executable()
	require.NoError(t, err)
	p, err := spawn.Start(spawn.Main(), &spawn.Logs{}, exe, nil, []string{childEnv + "=" + string(text)})
	require.NoError(t, err)
	t.Cleanup(func() {
		p.Kill()
		if fault := p.Logs.Fault(); fault != "" || t.Failed() {
			t.Errorf("%s %s logged:\n%s", config.Name, fault, p.Logs.Excerpt())
		}
	})
	c := &child{Process: p, t: t, name: config.Name, calls: spawn.NewClient(p)}
	c.do(&c.port, "start")
	return c
}

// said returns the lines that have all the texts, of those that the child has logged so far. The
// log arrives through a pipe, later than the results of commands: use awaitLog to expect a line.
func (c *child) said(texts ...string) (lines []string) {
	for line := range strings.Lines(c.Logs.String()) {
		lacks := func(text string) bool { return !strings.Contains(line, text) }
		if !slices.ContainsFunc(texts, lacks) {
			lines = append(lines, line)
		}
	}
	return lines
}

// awaitLog waits until the child has logged a line that contains text, and returns all such lines.
func (c *child) awaitLog(text string) []string {
	c.t.Helper()
	expect.Eventually(c.t, fmt.Sprintf("%s to log %q", c.name, text), func() bool { return len(c.said(text)) > 0 })
	return c.said(text)
}

// do runs a command in the child and stores its result in out.
func (c *child) do(out any, command string, args ...any) {
	c.t.Helper()
	require.NoError(c.t, c.try(out, command, args...), "%s: %s %v", c.name, command, args)
}

// get returns the result of a command in the child.
func get[T any](c *child, command string, args ...any) (result T) {
	c.t.Helper()
	c.do(&result, command, args...)
	return result
}

// try runs a command in the child. Arguments and results are encoded as JSON, because their types
// vary by command.
func (c *child) try(out any, command string, args ...any) error {
	call, err := json.Marshal(append([]any{command}, args...))
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	var result []byte
	if err := c.calls.Call("Run", call, &result, expect.Timeout); err != nil || out == nil {
		return err
	}
	return json.Unmarshal(result, out)
}

// address is where the child listens.
func (c *child) address() string { return fmt.Sprintf("127.0.0.1:%d", c.port) }

// connect has the child connect to a node and waits until it is.
func (c *child) connect(name string) {
	c.t.Helper()
	c.do(nil, "connect", name)
	c.do(nil, "wait", name)
}

// requireCall has the child call the agent of another node, which echoes.
func (c *child) requireCall(name, text string) {
	c.t.Helper()
	require.Equal(c.t, text, get[string](c, "call", name, text))
}

// join lets a dial b and waits until both are linked.
func join(t testing.TB, a, b *child) {
	t.Helper()
	a.do(nil, "address", b.name, b.address())
	a.connect(b.name)
	b.do(nil, "wait", a.name)
}
