// Package http_test runs the examples of the text interface.
package http_test

import (
	"bufio"
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

const token = "a-token-for-the-examples"

// output has the lines of all instances in the order of their arrival, each after the name of its
// instance.
type output struct {
	mu    sync.Mutex
	lines []string
}

// await waits for a line with a prefix, and returns its index and its rest.
func (o *output) await(t *testing.T, prefix string) (index int, rest string) {
	t.Helper()
	expect.Eventually(t, prefix, func() (bool, any) {
		o.mu.Lock()
		defer o.mu.Unlock()
		index = slices.IndexFunc(o.lines, func(line string) bool { return strings.HasPrefix(line, prefix) })
		if index >= 0 {
			rest = strings.TrimSpace(strings.TrimPrefix(o.lines[index], prefix))
		}
		return index >= 0, slices.Clone(o.lines)
	})
	return index, rest
}

// has reports whether a line has a prefix.
func (o *output) has(prefix string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.ContainsFunc(o.lines, func(line string) bool { return strings.HasPrefix(line, prefix) })
}

// start runs an instance with a name, which also begins its lines, until kill is called or the test
// ends.
func (o *output) start(t *testing.T, program []string, name string, urls ...string) (kill func()) {
	c := exec.CommandContext(t.Context(), program[0], program[1], name)
	c.Env = append(os.Environ(), "STORE="+strings.Join(urls, ","), "TOKEN="+token, "no_proxy=127.0.0.1")
	stdout, err := c.StdoutPipe()
	require.NoError(t, err)
	c.Stderr = c.Stdout
	require.NoError(t, c.Start())
	var reading sync.WaitGroup
	reading.Go(func() {
		for lines := bufio.NewScanner(stdout); lines.Scan(); {
			o.mu.Lock()
			o.lines = append(o.lines, name+" "+lines.Text()+"\n")
			o.mu.Unlock()
		}
	})
	kill = sync.OnceFunc(func() {
		_ = c.Process.Kill() // it may have exited
		reading.Wait()
		_ = c.Wait()
	})
	t.Cleanup(kill)
	return kill
}

// A site is a cluster of three with an HTTP server on each node.
type site struct {
	*paxoskvtest.Cluster
	first *httptest.Server
	urls  []string
	// frozen is held while the first server sends nothing.
	frozen sync.RWMutex
}

// freezable is a response of the first server.
type freezable struct {
	http.ResponseWriter
	site *site
}

func (s *site) awaitThaw() {
	s.frozen.RLock()
	defer s.frozen.RUnlock()
}

func (w freezable) FlushError() error {
	w.site.awaitThaw()
	return http.NewResponseController(w.ResponseWriter).Flush()
}

func startSite(t *testing.T) *site {
	// The watches of a partitioned node end after the silence timeout, so it keeps its default.
	s := &site{Cluster: paxoskvtest.Start(t, 3)}
	for i := range 3 {
		handler := s.Store(i).WritableHandler(token)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if i == 0 {
				w = freezable{w, s}
				defer s.awaitThaw()
			}
			handler.ServeHTTP(w, r)
		}))
		t.Cleanup(server.Close)
		s.first, s.urls = cmp.Or(s.first, server), append(s.urls, server.URL)
	}
	return s
}

// faults make the first node fail.
var faults = map[string]func(*testing.T, *site){
	"killed": func(_ *testing.T, s *site) {
		s.Stop(0)
		_ = s.first.Listener.Close() // the server closes it again
		s.first.CloseClientConnections()
	},
	"partitioned": func(_ *testing.T, s *site) { s.Partition(0) },
	"unresponsive": func(t *testing.T, s *site) {
		s.frozen.Lock()
		t.Cleanup(s.frozen.Unlock)
		s.Partition(0)
	},
}

// forEachLeader runs a test for each fault, with a leader in each language. The tests wait for
// timeouts, so all of them run at once.
func forEachLeader(t *testing.T, names []string, test func(t *testing.T, fault func(*testing.T, *site), leader, follower []string)) {
	parts.Need(t, parts.Scripts)
	t.Parallel()
	python, javascript := []string{"python3", "service.py"}, []string{"node", "service.mjs"}
	var all sync.WaitGroup
	for _, name := range names {
		for _, pair := range [][2][]string{{python, javascript}, {javascript, python}} {
			all.Go(func() {
				t.Run(fmt.Sprintf("the node of %s is %s", pair[0][0], name), func(t *testing.T) { test(t, faults[name], pair[0], pair[1]) })
			})
		}
	}
	all.Wait()
}

// Both instances start on the node that fails.
func TestInstancesSurviveTheirNodeAndTheirRestart(t *testing.T) {
	forEachLeader(t, []string{"killed", "partitioned", "unresponsive"}, func(t *testing.T, fault func(*testing.T, *site), leader, follower []string) {
		s, out := startSite(t), new(output)
		kill := out.start(t, leader, "a", s.urls...)
		_, firstToken := out.await(t, "a leading with fencing token")
		out.start(t, follower, "b", s.urls...)
		out.await(t, "a instances: services/a services/b")
		out.await(t, "b instances: services/a services/b")

		fault(t, s)
		kv := s.Store(2).Text()
		_, err := kv.Set(t.Context(), "services/c", "registered after the fault")
		require.NoError(t, err)
		out.await(t, "a instances: services/a services/b services/c")
		out.await(t, "b instances: services/a services/b services/c")
		holder, err := kv.Get(t.Context(), "leader")
		require.NoError(t, err)
		require.Equal(t, []any{"a", number(t, firstToken)}, []any{holder.Value, holder.Rev.Token})

		kill()
		restarted := new(output)
		restarted.start(t, leader, "a", s.urls...)
		restarted.await(t, "a registered")
		expect.Eventually(t, "the next leader", func() bool { return out.has("b leading") || restarted.has("a leading") })
		for _, key := range []string{"services/a", "services/b"} {
			_, err = kv.Get(t.Context(), key)
			require.NoError(t, err, "%s outlasts the TTL, and the session of the first run", key)
		}
		require.False(t, out.has("a lost") || out.has("b lost") || restarted.has("a lost"))
		expect.Eventually(t, "the configuration", func() (bool, any) {
			config, _ := kv.Get(t.Context(), "config")
			return strings.ReplaceAll(fmt.Sprint(config.Value), " ", "") == `{"known":["a","b"]}`, config.Value
		})
	})
}

// The leader knows only the node that fails.
func TestLeaderStepsDownBeforeItsSuccessorLeads(t *testing.T) {
	forEachLeader(t, []string{"killed", "partitioned"}, func(t *testing.T, fault func(*testing.T, *site), leader, follower []string) {
		s, out := startSite(t), new(output)
		out.start(t, leader, "a", s.urls[0])
		_, firstToken := out.await(t, "a leading with fencing token")
		out.start(t, follower, "b", s.urls[1])
		out.await(t, "b instances: services/a services/b")

		fault(t, s)
		lost, _ := out.await(t, "a lost the session")
		leading, secondToken := out.await(t, "b leading with fencing token")
		require.Less(t, lost, leading)
		require.Less(t, number(t, firstToken), number(t, secondToken))
		out.await(t, "b instances: services/b\n")
	})
}

func number(t *testing.T, text string) uint64 {
	n, err := strconv.ParseUint(text, 10, 64)
	require.NoError(t, err)
	return n
}
