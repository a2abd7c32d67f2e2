package erasure

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func TestMain(m *testing.M) { cluster.Main(m) }

// lab is a cluster whose first node watches all keys.
type lab struct {
	b     *testing.B
	nodes []*cluster.Node
	keys  int
}

func start(b *testing.B, s cluster.Setup) (*cluster.Cluster, *lab) {
	c, nodes := cluster.Start(b, 3, s)
	nodes[0].Watch()
	expect.Eventually(b, "the watch is current", func() (bool, any) {
		seen := nodes[0].Watched()
		return len(seen) > 0 && seen[len(seen)-1].Kind == paxoskv.Current, seen
	})
	return c, &lab{b: b, nodes: nodes}
}

// put puts a fresh key on a node.
func (l *lab) put(n *cluster.Node, o cluster.Options) (key etf.Atom, r cluster.Result) {
	l.keys++
	key = etf.Atom(fmt.Sprintf("%s%d", l.b.Name(), l.keys))
	r, err := n.Put(key, 1, o)
	require.NoError(l.b, err)
	return key, r
}

// erased waits until a key is erased, and returns when the watch reported that.
func (l *lab) erased(key etf.Atom) (at int64) {
	expect.Eventually(l.b, string(key)+" is erased", func() (bool, any) {
		seen := l.nodes[0].Watched()
		for _, s := range slices.Backward(seen) {
			if s.Kind == paxoskv.Erased && s.Key == key {
				at = s.At
			}
		}
		return at != 0, len(seen)
	})
	return at
}

// report reports the minimum, the median, the 99th percentile and the maximum of some
// times.
func report(b *testing.B, what string, times []time.Duration) {
	slices.Sort(times)
	b.ReportMetric(0, "ns/op") // it would be that of the whole experiment
	ms := func(d time.Duration, name string) {
		b.ReportMetric(float64(d.Microseconds())/1000, what+name+"-ms")
	}
	ms(times[0], "min")
	ms(times[len(times)/2], "median")
	ms(times[len(times)*99/100], "p99")
	ms(times[len(times)-1], "max")
}

func repeat(b *testing.B, times int, f func() time.Duration) {
	var all []time.Duration
	b.ResetTimer()
	for range b.N * times {
		all = append(all, f())
	}
	report(b, "", all)
}

// BenchmarkProcessExit: the process and the watch are on different nodes.
func BenchmarkProcessExit(b *testing.B) {
	_, l := start(b, cluster.Setup{Silence: expect.ProductSilence})
	repeat(b, 40, func() time.Duration {
		pid := l.nodes[1].Spawn()
		key, _ := l.put(l.nodes[2], cluster.Options{PIDs: []etf.Pid{pid}})
		began := agent.Now()
		l.nodes[1].KillPID(pid)
		return time.Duration(l.erased(key) - began)
	})
}

// BenchmarkNodeKill: the node's process is killed with SIGKILL, and started again after
// each round.
func BenchmarkNodeKill(b *testing.B) {
	_, l := start(b, cluster.Setup{Silence: expect.ProductSilence})
	repeat(b, 2, func() time.Duration {
		n := l.nodes[2]
		key, _ := l.put(l.nodes[1], cluster.Options{Nodes: []string{n.Name}})
		began := agent.Now()
		n.Kill()
		took := time.Duration(l.erased(key) - began)
		l.nodes[2] = n.Restart()
		for _, n := range l.nodes {
			n.WaitSeats(3, 3)
		}
		return took
	})
}

// BenchmarkDeadline: the time that passes after the deadline.
func BenchmarkDeadline(b *testing.B) {
	_, l := start(b, cluster.Setup{Silence: expect.ProductSilence})
	l.put(l.nodes[1], cluster.Options{Until: time.Now().Add(time.Minute)}) // it waits until the clocks are read
	repeat(b, 10, func() time.Duration {
		now, wall := agent.Now(), time.Now()
		until := time.UnixMilli(wall.Add(50 * time.Millisecond).UnixMilli())
		key, _ := l.put(l.nodes[1], cluster.Options{Until: until})
		return time.Duration(l.erased(key)-now) - until.Sub(wall)
	})
}

// BenchmarkGuardingKey: a process ends, so a key that is tied to it is erased, and so is
// the measured key, which is tied to that key.
func BenchmarkGuardingKey(b *testing.B) {
	_, l := start(b, cluster.Setup{Silence: expect.ProductSilence})
	repeat(b, 20, func() time.Duration {
		pid := l.nodes[1].Spawn()
		tie, _ := l.put(l.nodes[2], cluster.Options{PIDs: []etf.Pid{pid}})
		key, _ := l.put(l.nodes[1], cluster.Options{Keys: []any{tie}})
		began := agent.Now()
		l.nodes[1].KillPID(pid)
		return time.Duration(l.erased(key) - began)
	})
}
