// Package mix is the client of the tests of conditions that last. It sends the writes of package
// writes to agent nodes, and verifies what the cluster stores afterwards.
package mix

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/writes"
)

const (
	// BatchSize is the number of concurrent writes.
	BatchSize = 32
	// trackedPrefix begins the keys whose values a Client records, and transientPrefix those that
	// are erased without it.
	trackedPrefix, transientPrefix = "tracked/", "transient/"
	// absent stands for the value of a key that has none.
	absent = ""
)

// Client sends writes from the goroutine of its test.
type Client struct {
	t      *testing.T
	Random *rand.Rand
	// Nodes get the writes.
	Nodes []*cluster.Node
	// Accepted, Refused and Indeterminate count the results by kind. Refused means paxoskv.ErrFull.
	Accepted, Refused, Indeterminate map[writes.Kind]int

	serial int
	// values has the possible values of each tracked key: several after an indeterminate write.
	values map[string][]string
}

// NewClient returns a client, and starts the hosts of its entities on the nodes.
func NewClient(t *testing.T, seed uint64, nodes []*cluster.Node) *Client {
	c := &Client{t: t, Random: rand.New(rand.NewPCG(seed, 920)), Nodes: nodes, values: make(map[string][]string),
		Accepted: make(map[writes.Kind]int), Refused: make(map[writes.Kind]int), Indeterminate: make(map[writes.Kind]int)}
	c.CallAll("StartBoxes", struct{}{})
	return c
}

// CallAll calls a method without a result on the agent of each node.
func (c *Client) CallAll(method string, argument any) {
	c.t.Helper()
	for _, n := range c.Nodes {
		require.NoError(c.t, n.Agent.Call(method, argument, &struct{}{}, 2*expect.Timeout), "%s on %s", method, n.Name)
	}
}

// Text returns a new text of a length, or a longer one if that is too short to be unique.
func (c *Client) Text(length int) string {
	c.serial++
	unique := fmt.Sprintf("%08d", c.serial)
	return unique + strings.Repeat("-", max(length-len(unique), 0))
}

// TrackedKey returns a new key whose values Verify checks.
func (c *Client) TrackedKey() string { return trackedPrefix + c.Text(0) }

// TransientKey returns a new key of about a length, which Verify ignores.
func (c *Client) TransientKey(length int) string { return transientPrefix + c.Text(length) }

// Try sends writes of different keys to random nodes, and returns their errors.
func (c *Client) Try(all ...writes.Write) (errs []error) {
	for batch := range slices.Chunk(all, BatchSize) {
		errs = append(errs, c.sendBatch(batch)...)
	}
	for i, w := range all {
		c.record(w, errs[i])
	}
	return errs
}

func (c *Client) sendBatch(batch []writes.Write) []error {
	errs, indexes := make([]error, len(batch)), make(map[*cluster.Node][]int)
	for i := range batch {
		n := c.Nodes[c.Random.IntN(len(c.Nodes))]
		indexes[n] = append(indexes[n], i)
	}
	var calls sync.WaitGroup
	for n, own := range indexes {
		calls.Go(func() {
			request := agent.Writes{Timeout: cluster.DefaultTimeout}
			for _, i := range own {
				request.Writes = append(request.Writes, batch[i])
			}
			var results []agent.WriteResult
			err := n.Agent.Call("Write", request, &results, expect.Timeout)
			for j, i := range own {
				if err != nil {
					errs[i] = fmt.Errorf("%s on %s: %w", batch[i], n.Name, err)
				} else if results[j].Err != nil {
					errs[i] = fmt.Errorf("%s on %s: %w", batch[i], n.Name, results[j].Err)
				}
			}
		})
	}
	calls.Wait()
	return errs
}

// Offer is Try for writes that a full cluster may refuse. It returns the accepted ones, and fails
// the test on an error other than that refusal, or an indeterminate result before the timeout.
func (c *Client) Offer(all ...writes.Write) (accepted []writes.Write) {
	c.t.Helper()
	for i, err := range c.Try(all...) {
		if err == nil {
			accepted = append(accepted, all[i])
		} else if !errors.Is(err, paxoskv.ErrFull) && !IsInterrupted(err) {
			require.NoError(c.t, err)
		}
	}
	return accepted
}

// Require is Try for writes that must succeed. It repeats an interrupted one, so they must be
// idempotent.
func (c *Client) Require(what string, all ...writes.Write) {
	c.t.Helper()
	c.repeat(what, all, IsInterrupted)
}

// Await repeats each write until it succeeds.
func (c *Client) Await(what string, all ...writes.Write) {
	c.t.Helper()
	c.repeat(what, all, func(error) bool { return true })
}

func (c *Client) repeat(what string, left []writes.Write, mayRepeat func(error) bool) {
	c.t.Helper()
	// attempt reports whether all writes have succeeded, and otherwise returns one error.
	attempt := func() (_ bool, failure any) {
		var failed []writes.Write
		for i, err := range c.Try(left...) {
			if err != nil {
				require.True(c.t, mayRepeat(err), "%s: %v", what, err)
				failed, failure = append(failed, left[i]), err
			}
		}
		left = failed
		return len(left) == 0, failure
	}
	if isDone, _ := attempt(); !isDone { // the first attempt may have many writes, and has no time limit
		expect.Eventually(c.t, what, attempt)
	}
}

// IsInterrupted reports whether a write was indeterminate before its timeout. That can happen
// without a fault, when the write meets a collection or a change of the configuration.
func IsInterrupted(err error) bool {
	return errors.Is(err, paxoskv.ErrIndeterminate) && !errors.Is(err, context.DeadlineExceeded)
}

func (c *Client) record(w writes.Write, err error) {
	isIndeterminate := errors.Is(err, paxoskv.ErrIndeterminate)
	switch {
	case err == nil:
		c.Accepted[w.Kind]++
	case isIndeterminate:
		c.Indeterminate[w.Kind]++
	case errors.Is(err, paxoskv.ErrFull):
		c.Refused[w.Kind]++
	}
	if !strings.HasPrefix(w.Key, trackedPrefix) || w.Kind == writes.Renew {
		return
	}
	keys := []string{w.Key}
	if w.Kind == writes.Transact {
		keys = append(keys, writes.Twin(w.Key))
	}
	for _, key := range keys {
		if c.values[key] == nil {
			c.values[key] = []string{absent}
		}
		if err == nil {
			c.values[key] = []string{w.Value}
		} else if isIndeterminate {
			c.values[key] = append(c.values[key], w.Value)
		}
	}
}

// Value returns the value of a tracked key, or "" if it has none or the value is uncertain.
func (c *Client) Value(key string) string {
	if len(c.values[key]) != 1 {
		return absent
	}
	return c.values[key][0]
}

// Keys returns the tracked keys that may have a value, in order.
func (c *Client) Keys() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.values)), func(key string) bool {
		return slices.Equal(c.values[key], []string{absent})
	})
}

// Verify requires that a listing on a node has each tracked key with its value, and none that was
// deleted or refused. It also gets some of the keys.
func (c *Client) Verify(n *cluster.Node) {
	c.t.Helper()
	const gets = 20
	listed, err := n.List(agent.ByScan, trackedPrefix, cluster.Options{Timeout: expect.Timeout})
	require.NoError(c.t, err, "the listing on %s", n.Name)
	keys := slices.Sorted(maps.Keys(c.values))
	for i, key := range keys {
		c.requireValue(n, key, listed[key].Value)
		if i%(len(keys)/gets+1) == 0 {
			c.requireValue(n, key, c.get(n, key))
		}
		delete(listed, key)
	}
	require.Empty(c.t, listed, "%s lists keys that were never written", n.Name)
}

func (c *Client) get(n *cluster.Node, key string) string {
	c.t.Helper()
	r, err := n.Get(key)
	if errors.Is(err, paxoskv.ErrNotFound) {
		return absent
	}
	require.NoError(c.t, err, "the get of %s on %s", key, n.Name)
	return fmt.Sprint(r.Value)
}

func (c *Client) requireValue(n *cluster.Node, key, value string) {
	c.t.Helper()
	require.True(c.t, slices.Contains(c.values[key], value), "%s has %.20q on %s instead of one of %.20q", key, value, n.Name, c.values[key])
}

// AwaitNoTransientKeys waits until a node lists none. They must all be released or about to expire.
func (c *Client) AwaitNoTransientKeys(n *cluster.Node) {
	c.t.Helper()
	expect.Eventually(c.t, n.Name+" lists no transient key", func() (bool, any) {
		listed, err := n.List(agent.ByKeys, transientPrefix, cluster.Options{})
		return err == nil && len(listed) == 0, fmt.Sprintf("%.200s %v", fmt.Sprint(slices.Sorted(maps.Keys(listed))), err)
	})
}
