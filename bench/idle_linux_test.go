package bench

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/paxoskv/paxoskv/actors"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func TestMain(m *testing.M) { cluster.Main(m) }

// idleTime is how long BenchmarkIdle measures idle nodes.
const idleTime = 20 * time.Second

// BenchmarkIdle starts members, and further nodes in this program. While there are no requests, it
// reports how much of a core a member takes, and each of the others, and the same while each of the
// others watches a key; how long a put then takes; and the heap that a member needs for each
// connection. In the cases "all" every node is connected to every other, and otherwise spares only
// to members.
func BenchmarkIdle(b *testing.B) {
	debug.SetGCPercent(400)
	for _, c := range []struct {
		members, count int
		all            bool
	}{{3, 3, true}, {3, 10, true}, {3, 60, true}, {5, 10, false}, {5, 100, false}, {5, 300, false}} {
		b.Run(fmt.Sprintf("nodes=%d/all=%v", c.count, c.all), func(b *testing.B) {
			x := &rest{b: b, cluster: cluster.New(b, cluster.Setup{Size: c.members, Silence: expect.ProductSilence}), addresses: make(map[string]string)}
			for i := range c.members {
				x.members = append(x.members, x.cluster.StartNode(i+1, func(a *agent.Config) { a.Timing = paxos.Timing{} }))
				name, port, _ := strings.Cut(x.cluster.At(i+1), ":")
				x.addresses[name] = "127.0.0.1:" + port
			}
			x.cluster.WaitReady(x.members...)
			alone := x.members[0].Usage("")
			for i := range c.count - c.members { // the mailboxes of each take 10 MB
				x.join(fmt.Sprintf("other%d@127.0.0.1", i), c.all)
			}
			x.cluster.WaitSeatsOnAll(c.count, c.members, x.members...)
			time.Sleep(5 * time.Second) // until all have read the clocks
			for b.Loop() {
				x.measure("")
				x.putOn(x.members[0])
				for _, name := range x.others {
					_, err := bucket.Subscribe(bucket.Any(name).Bucket(bucket.DefaultBucket), "k")
					require.NoError(b, err)
				}
				if len(x.others) > 0 {
					x.measure("watching-")
				}
			}
			if n := len(x.others); n > 0 {
				b.ReportMetric(float64(x.members[0].Usage("").Heap-alone.Heap)/float64(n)/1024, "KiB/connection")
			}
			b.ReportMetric(0, "ns/op")
		})
	}
}

// rest is a cluster without requests.
type rest struct {
	b         *testing.B
	cluster   *cluster.Cluster
	members   []*cluster.Node
	others    []string
	addresses map[string]string // of the nodes that others connect to
}

// join starts a node in this program.
func (x *rest) join(name string, all bool) {
	o := dist.Options{Cookie: x.cluster.Cookie(), EPMD: dist.EPMD{Off: true}, Listen: "127.0.0.1:0",
		Addresses: maps.Clone(x.addresses), Connect: slices.Collect(maps.Keys(x.addresses)), Log: slog.New(slog.DiscardHandler)}
	wire, n, err := dist.Start(context.Background(), name, node.Options{
		Applications: []gen.ApplicationBehavior{actors.Application(actors.Cluster(driver.Options{Size: len(x.members)}))}}, o)
	require.NoError(x.b, err)
	x.b.Cleanup(func() { n.Stop(); wire.Stop() })
	x.others = append(x.others, name)
	if all {
		x.addresses[name] = fmt.Sprintf("127.0.0.1:%d", wire.Port())
	}
}

func (x *rest) measure(what string) {
	const this = 0
	member := x.members[0].Cmd.Process.Pid
	of, others := x.used(member), x.used(this)
	time.Sleep(idleTime)
	percent := func(d time.Duration) float64 { return 100 * d.Seconds() / idleTime.Seconds() }
	x.b.ReportMetric(percent(x.used(member)-of), what+"%core/member")
	if n := len(x.others); n > 0 {
		x.b.ReportMetric(percent(x.used(this)-others)/float64(n), what+"%core/other")
	}
}

// used is the CPU time of a program; 0 means this one.
func (x *rest) used(pid int) time.Duration {
	const ofProcess = 2 // as clock_getcpuclockid has it
	var t unix.Timespec
	require.NoError(x.b, unix.ClockGettime(int32(^pid<<3|ofProcess), &t))
	return time.Duration(t.Nano())
}

func (x *rest) putOn(n *cluster.Node) {
	var took []time.Duration
	for i := range 100 {
		r, err := n.Put(fmt.Sprint("put", i), 1)
		require.NoError(x.b, err)
		took = append(took, r.Took)
	}
	slices.Sort(took)
	x.b.ReportMetric(float64(took[len(took)/2].Microseconds())/1e3, "put-ms")
}
