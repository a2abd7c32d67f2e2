// Package preload gives the cluster of a chaos run or a planned run data and a bandwidth limit, so
// that a copy of the data is slow. It measures the copies, and checks that every member has the
// data in the end. No client reads the data before that, because a read would repair it.
package preload

import (
	"context"
	"flag"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/tests/chaos/internal/throttle"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// Bucket has the data. Every node must run it.
const Bucket = "preloaded"

const (
	// concurrency is the number of requests in flight while all keys are written or read.
	concurrency = 48
	// sampleInterval is the time between two readings of a node's metrics.
	sampleInterval = 500 * time.Millisecond
	// minChangePause is the least mean time between two changes.
	minChangePause = 200 * time.Millisecond
)

// Options are the flags of a run. The zero value selects no data and no limit.
type Options struct{ Megabytes, MegabitsPerSecond int }

// DefineFlags binds the options to -data and -bandwidth.
func (o *Options) DefineFlags() {
	flag.IntVar(&o.Megabytes, "data", 0, "preload this many MB")
	flag.IntVar(&o.MegabitsPerSecond, "bandwidth", 0,
		"with -data, limit what each node receives to this many Mbit/s, and require slow copies")
}

// Data is the preloaded data of a run. Without any, Await has a fixed timeout, and nothing is
// loaded, limited or checked. Only ChangeNext may be called outside the test's goroutine.
type Data struct {
	t             testing.TB
	options       Options
	nodes         func() []Node
	bandwidthFile string
	keys          []*key
	// constant are the keys that never change, and pending those that have yet to.
	constant, pending []*key
	// isUncertain reports that an attempt to change the first pending key has failed.
	isUncertain bool
	// sampling keeps the samples of each node in order.
	sampling sync.Mutex
	copies   *copies
}

// New returns data that is not loaded yet. nodes returns the store nodes that may be running, and
// must be safe for concurrent use.
func New(t testing.TB, o Options, nodes func() []Node) *Data {
	bytes := o.Megabytes * 1e6
	d := &Data{t: t, options: o, nodes: nodes, bandwidthFile: filepath.Join(t.TempDir(), "bandwidth"),
		keys: generate(bytes), copies: newCopies(bytes)}
	for _, k := range d.keys {
		if k.changes() {
			d.pending = append(d.pending, k)
		} else {
			d.constant = append(d.constant, k)
		}
	}
	d.LimitBandwidth(false)
	return d
}

// Exists reports whether the run has data.
func (d *Data) Exists() bool { return len(d.keys) > 0 }

// Environment returns the variables that a store node needs.
func (d *Data) Environment() []string {
	if !d.isSlow() {
		return nil
	}
	return []string{throttle.FileEnv + "=" + d.bandwidthFile}
}

func (d *Data) isSlow() bool { return d.Exists() && d.options.MegabitsPerSecond > 0 }

// LimitBandwidth turns the limit on or off for all nodes. It is off at first.
func (d *Data) LimitBandwidth(on bool) {
	rate := 0
	if on {
		rate = d.options.MegabitsPerSecond * 1e6 / 8
	}
	require.NoError(d.t, os.WriteFile(d.bandwidthFile+".new", []byte(strconv.Itoa(rate)), 0o600))
	require.NoError(d.t, os.Rename(d.bandwidthFile+".new", d.bandwidthFile))
}

// Load writes the keys, and waits until every member stores them. It then measures the copies
// until the test ends.
func (d *Data) Load() {
	if !d.Exists() {
		return
	}
	began := time.Now()
	require.NoError(d.t, d.eachKey(func(n Node, k *key) error {
		line := "PUT " + k.target() + "&timeout=30s"
		if k.kind == permanent {
			line += "&permanent"
		}
		_, err := n.Send(expect.Timeout, line, string(k.value))
		return err
	}))
	d.awaitStored()
	d.t.Logf("preloading %d keys with %d MB took %v", len(d.keys), d.options.Megabytes, time.Since(began).Round(100*time.Millisecond))

	var sampler sync.WaitGroup
	d.t.Cleanup(sampler.Wait)
	sampler.Go(func() {
		for sleep.For(d.t.Context(), sampleInterval) {
			for _, n := range d.nodes() {
				_, _ = d.sample(n) // it may be down
			}
		}
	})
}

// sample reads and records the metrics of a node.
func (d *Data) sample(n Node) (sample, error) {
	d.sampling.Lock()
	defer d.sampling.Unlock()
	s, err := n.sample()
	if err == nil {
		d.copies.observe(n.Name, s, time.Now())
	}
	return s, err
}

// eachKey calls visit for each key, with the nodes in turn, until the first error.
func (d *Data) eachKey(visit func(Node, *key) error) error {
	visits, ctx := errgroup.WithContext(context.Background())
	visits.SetLimit(concurrency)
	nodes := d.nodes()
	for i, k := range d.keys {
		if ctx.Err() != nil {
			break
		}
		visits.Go(func() error { return visit(nodes[i%len(nodes)], k) })
	}
	return visits.Wait()
}

// ChangePause returns the mean time between calls of ChangeNext that spreads them over a run.
func (d *Data) ChangePause(runTime time.Duration) time.Duration {
	return max(minChangePause, runTime/time.Duration(len(d.pending)+1))
}

// ChangeNext overwrites or deletes another key, if one is left. After an error, the next call
// repeats the change. send has the contract of Node.Send. Calls must not overlap.
func (d *Data) ChangeNext(send func(line, body string, expected ...int) error) error {
	if len(d.pending) == 0 {
		return nil
	}
	k := d.pending[0]
	var value []byte
	var err error
	switch {
	case k.kind == overwritten:
		value = slices.Concat(k.value, []byte(overwritten))
		err = send("PUT "+k.target(), string(value))
	case d.isUncertain:
		err = send("DELETE "+k.target(), "", http.StatusNotFound)
	default:
		err = send("DELETE "+k.target(), "")
	}
	d.isUncertain = err != nil
	if err == nil {
		k.value, d.pending = value, d.pending[1:]
	}
	return err
}
