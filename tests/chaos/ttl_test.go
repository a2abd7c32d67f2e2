//go:build linux

package chaos

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/hooks"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// clockedNode is a node of cmd/node whose clock the test sets.
type clockedNode struct {
	*cluster.Shell
	t          *testing.T
	clock, url string
}

const writeToken = "a-token-for-the-writes-of-this-test"

func (n *clockedNode) setClock(offset time.Duration) {
	file, err := os.OpenFile(n.clock, os.O_WRONLY|os.O_CREATE, 0o600)
	require.NoError(n.t, err)
	defer file.Close()
	_, err = file.Write(binary.NativeEndian.AppendUint64(nil, uint64(offset)))
	require.NoError(n.t, err)
}

// request returns the status of an HTTP request, and the rev and the deadline of the entry in its
// response.
func (n *clockedNode) request(line, body string) (status int, rev string, deadline time.Time) {
	method, path, _ := strings.Cut(line, " ")
	r, err := http.NewRequestWithContext(n.t.Context(), method, n.url+path, strings.NewReader(body))
	require.NoError(n.t, err)
	r.Header.Set("Authorization", "Bearer "+writeToken)
	if method == http.MethodPut {
		r.Header.Set("If-None-Match", "*")
	}
	response, err := http.DefaultClient.Do(r)
	require.NoError(n.t, err)
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	require.NoError(n.t, err)
	var entry struct {
		Rev  string
		Ties []string
	}
	require.NoError(n.t, json.Unmarshal(content, &entry))
	if len(entry.Ties) > 0 {
		deadline, err = time.Parse("until "+time.RFC3339, entry.Ties[0])
		require.NoError(n.t, err)
	}
	return response.StatusCode, entry.Rev, deadline
}

// requireTTLs checks that durations count from a time that is ahead of the test's by an offset, in
// the shell and over HTTP.
func (n *clockedNode) requireTTLs(key string, ahead time.Duration) {
	n.t.Helper()
	began := time.Now()
	requireDeadline := func(key string, ttl time.Duration) (rev string) {
		n.t.Helper()
		_, rev, deadline := n.request("GET /v1/key?key="+key, "")
		require.WithinRange(n.t, deadline, began.Add(ahead+ttl-time.Second), time.Now().Add(ahead+ttl+time.Minute), key)
		return rev
	}
	n.request("PUT /v1/key?timeout=1m&until=5m&key="+key, "1")
	rev := requireDeadline(key, 5*time.Minute)
	n.request("POST /v1/renew?timeout=1m&until=10m&key="+key, rev)
	requireDeadline(key, 10*time.Minute)
	key += "_shell"
	n.Expect("put "+key+" 1 --until +5m", "{ok,1}")
	n.Expect("swap "+key+" 2 --until +10m --rev "+requireDeadline(key, 5*time.Minute), "{ok,2}")
	n.Expect("renew "+key+" --until +15m --rev "+requireDeadline(key, 10*time.Minute), "{ok,2}")
	requireDeadline(key, 15*time.Minute)
}

func TestTTLIgnoresTheClockOfOneNode(t *testing.T) {
	parts.Long(t)
	dir, c, free := t.TempDir(), cluster.New(t, cluster.Setup{}), ports.Free(t, 4)
	build(t, dir, nil, "../../cmd/node")
	start := func(number int, offset time.Duration) *clockedNode {
		at := fmt.Sprint("127.0.0.1:", free[number-1])
		n := &clockedNode{t: t, clock: clockFile(dir, number), url: "http://" + at}
		n.setClock(offset)
		script := fmt.Sprintf("#!/bin/sh\n%s='%s' exec '%s' \"$@\"\n", hooks.ClockEnv, n.clock, filepath.Join(dir, "node"))
		require.NoError(t, os.WriteFile(n.clock+".sh", []byte(script), 0o700))
		n.Shell = c.StartProgram(n.clock+".sh", number, "--http", at, "--http-write-token", writeToken)
		return n
	}
	first, second, slow := start(1, 0), start(2, 0), start(3, -time.Hour)
	for _, n := range []*clockedNode{first, second, slow} {
		expect.Eventually(t, "three members", func() (bool, any) {
			reply, _ := n.Do("cluster")
			return strings.Count(reply, "@") == 3, reply
		})
	}
	slow.requireTTLs("slow", 0)
	_, rev, _ := slow.request("GET /v1/key?key=slow", "")
	status, _, _ := slow.request(fmt.Sprint("POST /v1/renew?key=slow&until=", time.Now().Add(-time.Minute).UnixMilli()), rev)
	require.Equal(t, http.StatusBadRequest, status)

	slow.setClock(time.Hour)
	slow.requireTTLs("jumped", 0)
	first.requireTTLs("correct", 0)
	spare := start(4, time.Hour)
	spare.requireTTLs("spare", 0)
	spare.Exit()

	// The serving node is set last, or it could read the other clocks after its own step and before
	// theirs.
	for _, n := range []*clockedNode{slow, second, first} {
		n.setClock(2 * time.Hour)
	}
	first.requireTTLs("all_jumped", 2*time.Hour)
}
