package releases

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// dataCluster is a persistent cluster of any versions, with a record of its acknowledged writes.
// Only requireData reads keys, because a read repairs what it finds.
type dataCluster struct {
	t *testing.T
	c *cluster.Cluster

	mu      sync.Mutex // held during a step of the writer, and to change nodes
	nodes   map[int]dataNode
	steps   int
	values  map[string]string
	deleted []string
}

// dataNode is a node with an HTTP server.
type dataNode struct {
	*cluster.Shell
	url string
}

const dataToken = "the-write-token-of-the-test"

// startWithData starts the members of a cluster, and creates, changes and deletes some keys.
func startWithData(t *testing.T, program string, size int) *dataCluster {
	d := &dataCluster{t: t, c: cluster.New(t, cluster.Setup{Size: size, Disk: t.TempDir()}),
		nodes: make(map[int]dataNode), values: make(map[string]string)}
	for number := 1; number <= size; number++ {
		d.nodes[number] = d.launch(program, number)
	}
	d.awaitMembers()
	d.write(3 * changeDelay)
	return d
}

func (d *dataCluster) launch(program string, number int, flags ...string) dataNode {
	address := fmt.Sprint("127.0.0.1:", ports.One(d.t))
	flags = append(flags, "--http", address, "--http-write-token", dataToken)
	return dataNode{d.c.StartProgram(program, number, flags...), "http://" + address}
}

// start adds a node, and waits until it is ready and connected to all others.
func (d *dataCluster) start(program string, number int, flags ...string) {
	d.t.Helper()
	n := d.launch(program, number, append(flags, "--no-bootstrap")...)
	cluster.NewSite(d.t, n.url).Says("/readyz?verbose", http.StatusOK)
	d.mu.Lock()
	d.nodes[number] = n
	d.mu.Unlock()
	d.awaitOnAll(metrics{"peers_connected": len(d.nodes) - 1})
}

// kill kills a node between two steps of the writer, and makes writes that the node misses.
func (d *dataCluster) kill(number int) {
	d.t.Helper()
	d.mu.Lock()
	d.nodes[number].Kill()
	delete(d.nodes, number)
	d.mu.Unlock()
	d.awaitOnAll(metrics{"peers_connected": len(d.nodes) - 1})
	d.write(6)
}

// restart gives a member another program.
func (d *dataCluster) restart(program string, number int) {
	d.t.Helper()
	d.kill(number)
	d.start(program, number)
	d.awaitMembers()
}

// reset gives a member another program and an empty directory.
func (d *dataCluster) reset(program string, number int) {
	d.t.Helper()
	d.kill(number)
	require.NoError(d.t, os.RemoveAll(d.c.Disk(number)))
	d.start(program, number)
	d.awaitMembers()
}

// resizeOn makes the running nodes the members, with the command of one of them.
func (d *dataCluster) resizeOn(number int) {
	d.t.Helper()
	command := cluster.Command{Program: d.nodes[number].Cmd.Path, Cookie: d.c.Cookie()}
	_, errs, status := command.Run(d.t, "resize", strconv.Itoa(len(d.nodes)), "--at", d.c.At(number))
	require.Zero(d.t, status, errs)
	d.awaitMembers()
}

// awaitMembers waits until all nodes are members that have finished their merges.
func (d *dataCluster) awaitMembers() {
	d.t.Helper()
	size := len(d.nodes)
	d.awaitOnAll(metrics{"cluster_size": size, "members_connected": size, "has_quorum": 1, "is_voting": 1, "merge_remaining_slots": 0})
}

// metrics has values by the names of their metrics, without the common prefix.
type metrics map[string]int

func (d *dataCluster) awaitOnAll(want metrics) {
	d.t.Helper()
	for number := range d.nodes {
		d.await(number, want)
	}
}

func (d *dataCluster) await(number int, want metrics) {
	d.t.Helper()
	expect.Eventually(d.t, fmt.Sprintf("node %d has %v", number, want), func() (bool, any) {
		got := d.nodes[number].metrics(slices.Collect(maps.Keys(want))...)
		if maps.Equal(got, want) {
			return true, got
		}
		time.Sleep(100 * time.Millisecond) // saves the CPU time of more reports
		return false, got
	})
}

// metrics returns those of the named metrics that the node reports as integers.
func (n dataNode) metrics(names ...string) metrics {
	_, text := n.request(http.MethodGet, "/metrics", "")
	found := make(metrics)
	for _, name := range names {
		_, rest, _ := strings.Cut(text, "\npaxoskv_"+name+" ")
		digits, _, _ := strings.Cut(rest, "\n")
		if value, err := strconv.Atoi(digits); err == nil {
			found[name] = value
		}
	}
	return found
}

// request returns the status and the body of the response, or 0 and an error's text. It repeats a
// request that has had no effect, because a resize with release 0.5 pauses the cluster.
func (n dataNode) request(method, path, body string) (status int, text string) {
	expect.Within(expect.Timeout, func() bool {
		status, text = n.requestOnce(method, path, body)
		return status != http.StatusServiceUnavailable
	})
	return status, text
}

func (n dataNode) requestOnce(method, path, body string) (int, string) {
	request, err := http.NewRequest(method, n.url+path, strings.NewReader(body))
	if err != nil {
		return 0, err.Error()
	}
	request.Header.Set("Authorization", "Bearer "+dataToken)
	response, err := (&http.Client{Timeout: expect.Timeout}).Do(request)
	if err != nil {
		return 0, err.Error()
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err.Error()
	}
	return response.StatusCode, string(text)
}

// changeDelay is the number of steps between the creation of a key and its change or deletion.
const changeDelay = 20

// step creates a key on the next node. Of three steps, one also deletes an earlier key, and one
// changes one. It reports whether the writes succeeded.
func (d *dataCluster) step() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.steps++
	n := d.nodes[slices.Sorted(maps.Keys(d.nodes))[d.steps/3%len(d.nodes)]]
	send := func(method, key string, want int) bool {
		status, text := n.request(method, "/v1/kv/"+key+"?timeout=50s", d.values[key])
		return assert.Equal(d.t, want, status, "%s of %s on %s: %s", method, key, n.Name, text)
	}
	key, earlier := fmt.Sprint("data/", d.steps), fmt.Sprint("data/", d.steps-changeDelay)
	d.values[key] = "created " + key
	switch {
	case !send(http.MethodPut, key, http.StatusCreated):
		return false
	case d.steps <= changeDelay, d.steps%3 == 0:
		return true
	case d.steps%3 == 1:
		d.values[earlier] = "changed " + earlier
		return send(http.MethodPut, earlier, http.StatusOK)
	}
	delete(d.values, earlier)
	d.deleted = append(d.deleted, earlier)
	return send(http.MethodDelete, earlier, http.StatusNoContent)
}

func (d *dataCluster) write(steps int) {
	d.t.Helper()
	for range steps {
		require.True(d.t, d.step())
	}
}

// whileWriting repeats step until changes returns.
func (d *dataCluster) whileWriting(changes func()) {
	var writer sync.WaitGroup
	defer writer.Wait()
	ctx, stop := context.WithCancel(d.t.Context())
	defer stop()
	writer.Go(func() {
		for ctx.Err() == nil && d.step() {
			time.Sleep(100 * time.Millisecond) // leaves the CPUs to the changes
		}
	})
	changes()
}

// requireData counts the keys on each node, and reads every key that was written on one of them.
func (d *dataCluster) requireData() {
	d.t.Helper()
	nodes := slices.Collect(maps.Values(d.nodes))
	for i, key := range slices.Concat(slices.Collect(maps.Keys(d.values)), d.deleted) {
		n := nodes[i%len(nodes)]
		status, text := n.request(http.MethodGet, "/v1/kv/"+key, "")
		if value, isLive := d.values[key]; isLive {
			require.Equal(d.t, value, text, "%s on %s", key, n.Name)
		} else {
			require.Equal(d.t, http.StatusNotFound, status, "the deleted %s on %s: %s", key, n.Name, text)
		}
	}
	for _, n := range nodes {
		_, page := n.request(http.MethodGet, "/v1/kv?prefix=data/&count", "")
		require.Regexp(d.t, fmt.Sprintf(`"count": ?%d\b`, len(d.values)), page, n.Name)
	}
}
