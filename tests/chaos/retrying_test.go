//go:build linux

package chaos

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// The names of the retrying clients. Each has an emptiable bucket of its name.
const (
	commandClient = "command"
	libraryClient = "library"
)

const (
	// callTimeout is the shortest timeout of a call. The clients split a timeout between two nodes
	// only if it is above one second.
	callTimeout = 1400 * time.Millisecond
	// maxRounds limits how often a scenario is run with a paused node, each time with twice the
	// timeout, until its call succeeds through another node.
	maxRounds = 4
	// lateAttemptTime is how long a resumed node gets to execute an abandoned attempt. A correct
	// node does nothing, so there is no condition to wait for.
	lateAttemptTime = 100 * time.Millisecond
	// recentKeys is how many keys are read after each scenario.
	recentKeys = 8
)

// retryingClient puts, releases and empties through an interface that retries on other nodes. It
// makes one call at a time, on keys and a bucket of its own, so every change of them is its own
// doing. It reads through the Go API.
type retryingClient struct {
	w      *world
	name   string
	driver driver

	history []*operation
	keys    []keyID
	next    int // the number of the next scenario

	// The random source and the timeout of the current scenario.
	r       *rand.Rand
	timeout time.Duration
}

func (w *world) addRetryingClient(name string, d driver) {
	w.retrying = append(w.retrying, &retryingClient{w: w, name: name, driver: d})
}

// scenario is a call whose first attempt may be delayed, and calls after it that would expose that
// attempt.
type scenario struct {
	name string
	// prepare makes the calls before, and returns the call; nil if it cannot be made.
	prepare func(c *retryingClient) *operation
	follow  func(c *retryingClient, o *operation)
}

var scenarios = []scenario{
	{"empty, then put",
		func(c *retryingClient) *operation {
			c.do(c.newPut(c.name, untied))
			return &operation{kind: emptyOp, keyID: keyID{bucket: c.name}}
		},
		func(c *retryingClient, o *operation) {
			if o.outcome == unknown {
				c.empty()
			}
			c.do(c.newPut(c.name, untied))
		}},
	{"put tied to a process, then release",
		func(c *retryingClient) *operation { return c.newPut("", toProcess) }, (*retryingClient).release},
	{"put tied to a deadline, then release",
		func(c *retryingClient) *operation { return c.newPut("", toDeadline) }, (*retryingClient).release},
	{"put, then empty",
		func(c *retryingClient) *operation { return c.newPut(c.name, untied) },
		func(c *retryingClient, _ *operation) { c.empty() }},
	{"release, then put",
		func(c *retryingClient) *operation { return releaseOf(c.do(c.newPut("", toDeadline))) },
		func(c *retryingClient, o *operation) { c.do(c.put(o.keyID, toDeadline)) }},
	{"permanent put, then another",
		func(c *retryingClient) *operation { return c.newPut("", untied) },
		func(c *retryingClient, o *operation) { c.do(c.put(o.keyID, untied)) }},
}

// newPut returns a put of a new key.
func (c *retryingClient) newPut(bucket string, tie tieKind) *operation {
	c.keys = append(c.keys, keyID{bucket, fmt.Sprint(c.name, len(c.keys))})
	return c.put(c.keys[len(c.keys)-1], tie)
}

// put returns a put of a new value.
func (c *retryingClient) put(key keyID, tie tieKind) *operation {
	return &operation{kind: putOp, keyID: key, tie: tie, value: fmt.Sprint("v", c.w.values.Add(1))}
}

// releaseOf returns the release of the entry that a put has returned; nil if there is none.
func releaseOf(put *operation) *operation {
	if put.outcome != found {
		return nil
	}
	return &operation{kind: releaseOp, keyID: put.keyID, target: put.rev}
}

func (c *retryingClient) release(put *operation) {
	if o := releaseOf(put); o != nil {
		c.do(o)
	}
}

func (c *retryingClient) empty() { c.do(&operation{kind: emptyOp, keyID: keyID{bucket: c.name}}) }

// do makes a call and records it.
func (c *retryingClient) do(o *operation) *operation {
	o.begin, o.timeout = now(), c.timeout
	if o.kind == getOp {
		o.answer = c.w.getInGo(c.r, o)
	} else {
		o.answer = c.driver.do(c.r, o)
	}
	c.history = append(c.history, o)
	return o
}

// read reads the last n keys. It stops at the first failure, and returns its error.
func (c *retryingClient) read(n int) error {
	for _, key := range c.keys[max(0, len(c.keys)-n):] {
		if o := c.do(&operation{kind: getOp, keyID: key}); !o.succeeded() {
			return o.err
		}
	}
	return nil
}

// runNextScenario runs one scenario under the scheduled faults.
func (c *retryingClient) runNextScenario(r *rand.Rand) {
	s := scenarios[c.next%len(scenarios)]
	c.next++
	c.r, c.timeout = r, callTimeout<<r.IntN(2)
	if o := s.prepare(c); o != nil && c.driver.supports(o) {
		s.follow(c, c.do(o))
		_ = c.read(recentKeys) // a read may fail under faults
	}
}

// finish runs each scenario with a paused node, reads all keys, and returns the findings. The
// scheduled faults must be over, and the other clients stopped.
func (c *retryingClient) finish() (findings []string) {
	scheduled, began := len(c.history), time.Now()
	c.r = rand.New(rand.NewPCG(c.w.o.seed, 50))
	// On a loaded machine the time since the last heal may not have sufficed for each kind of call.
	for missingWork(c.history) != "" && time.Since(began) < expect.Timeout {
		c.runNextScenario(c.r)
	}
	if kind := missingWork(c.history); kind != "" {
		findings = append(findings, fmt.Sprintf("a client did no work: no %s of the %s succeeded", kind, c.name))
	}
	for _, s := range scenarios {
		if !c.runWithPause(s) {
			findings = append(findings, fmt.Sprintf("a client did no work: the %s never got past a paused node in %q; its last calls:\n%s",
				c.name, s.name, listOperations(c.history[max(0, len(c.history)-20):])))
			break
		}
	}
	c.timeout = time.Minute
	require.NoError(c.w.t, c.read(len(c.keys)))
	results := make(map[string]int)
	for _, o := range c.history[:scheduled] {
		results[fmt.Sprint(o.kind, map[outcome]string{unknown: " indeterminate", refused: " failed"}[o.outcome])]++
	}
	c.w.t.Logf("calls of the %s during the schedule: %v; its scenarios with paused nodes took %v",
		c.name, results, time.Since(began).Round(time.Millisecond))
	return append(checkHistory(c.history), findings...)
}

// runWithPause runs a scenario whose call waits in a paused node until the calls after it have
// returned. It reports false if the call never succeeded that way.
func (c *retryingClient) runWithPause(s scenario) bool {
	for round := range maxRounds {
		c.timeout = callTimeout << round
		o := s.prepare(c)
		if o == nil {
			continue
		} else if !c.driver.supports(o) {
			return true
		}
		h := c.w.pauseReceiver(o.kind, func() { c.do(o) })
		if h == nil {
			continue
		}
		o.paused = h.node.Name
		s.follow(c, o)
		h.node.Continue()
		c.w.set(h, h.node, false)
		c.w.waitSeats()
		time.Sleep(lateAttemptTime)
		c.timeout = time.Minute
		require.NoError(c.w.t, c.read(recentKeys))
		if o.succeeded() {
			return true
		}
	}
	return false
}

// pauseReceiver runs call, and pauses the first node to which the clients' machine sends a request
// of that kind, before the request arrives. It returns the host of the paused node; nil if there is
// none.
func (w *world) pauseReceiver(kind operationKind, call func()) *host {
	var err error
	receiver := w.intercept(kind, call, func(h *host) {
		w.set(h, h.node, true)
		err = h.node.Signal(unix.SIGSTOP)
	})
	require.NoError(w.t, err)
	return receiver
}

// intercept runs call, and calls before with the first node to which the clients' machine sends a
// request of that kind, before the request arrives. It returns the host of that node; nil if there
// is none.
func (w *world) intercept(kind operationKind, call func(), before func(*host)) *host {
	atom := append([]byte{byte(len(kind))}, kind...) // as the external term format encodes it
	var taken atomic.Bool
	receiver := make(chan *host, 1)
	w.SetTap(func(from, to int, packet []byte) {
		if from == w.nodes && bytes.Contains(packet, atom) && !taken.Swap(true) {
			before(w.hosts[to])
			receiver <- w.hosts[to]
		}
	})
	call()
	w.SetTap(nil)
	if taken.Swap(true) {
		return <-receiver
	}
	return nil
}
