package nodes

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	ergo "github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

var (
	memoryStretches = flag.Int("memory.stretches", 5, "how many equal stretches of work TestMemoryDoesNotGrowWithWork measures")
	memoryRounds    = flag.Int("memory.rounds", 8, "how many rounds of work each has, on each node and in each lane")
	memoryEach      = flag.Bool("memory.each", false, "measure after each stretch, not only after the first and the last")
	memoryProfiles  = flag.String("memory.profiles", "", "a directory for a heap profile of each node at each measurement")
)

// lanes is how many rounds of work a node does at a time.
const lanes = 32

// pooledObjects bounds what pooled batches and decoders still refer to on an idle node: the
// messages of earlier steps, and interned names. It varies with scheduling. The default run has
// enough rounds to expose one leaked object per round.
const pooledObjects = 2000

// stretch is a stretch of work on all nodes, with visitors.
type stretch struct {
	cluster *cluster.Cluster
	nodes   []*cluster.Node
	number  int
}

// work does the same in each stretch, under other names.
func (s *stretch) work(t *testing.T) {
	t.Helper()
	s.number++
	var all []func()
	for _, n := range s.nodes {
		all = append(all, func() {
			w := agent.Work{Prefix: fmt.Sprint(s.number, "/", n.Number, "/"), Rounds: *memoryRounds, Workers: lanes, Timeout: expect.Timeout}
			n.Work(w)
		})
	}
	all = append(all, func() {
		for i := range *memoryRounds {
			n := s.nodes[i%len(s.nodes)]
			for _, name := range []string{fmt.Sprintf("visitor-%d-%d@127.0.0.1", s.number, i), "regular@127.0.0.1"} {
				quorum, err := visit(context.Background(), s.cluster, n, name, etf.Atom("quorum"))
				require.NoError(t, err)
				require.Equal(t, true, quorum)
			}
		}
	})
	expect.Together(all...)
}

// visit is what a short-lived command does, or an Erlang node: it connects to a node, asks its
// cluster service, and ends.
func visit(ctx context.Context, c *cluster.Cluster, n *cluster.Node, name string, request etf.Term) (any, error) {
	_, address, _ := strings.Cut(c.At(n.Number), "@")
	ctx, cancel := context.WithTimeout(ctx, expect.Timeout)
	defer cancel()
	wire, visitor, err := dist.Start(ctx, name, ergo.Options{System: ergo.System{DisableAnonMetrics: true}},
		dist.Options{Cookie: c.Cookie(), Listen: "127.0.0.1:0", EPMD: dist.EPMD{Off: true},
			Addresses: map[string]string{n.Name: address}, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		return nil, err
	}
	defer wire.Stop()
	defer visitor.Stop()
	if err := wire.Dial(ctx, n.Name); err != nil {
		return nil, err
	}
	a, err := ergoext.Call(ctx, visitor, gen.ProcessID{Name: driver.ClusterName, Node: n.Name}, request)
	return a.Term, err
}

// use measures a node that has nothing left to do.
func (s *stretch) use(t *testing.T, n *cluster.Node) agent.Usage {
	t.Helper()
	profile := ""
	if *memoryProfiles != "" {
		profile = filepath.Join(*memoryProfiles, fmt.Sprintf("%d-%d.pprof", n.Number, s.number))
	}
	u := n.Usage(profile)
	held := n.Retained()
	u.Heap -= held.Changes // whose number is bounded, but not reached here
	t.Logf("after stretch %d, %s: %d KiB in %d objects, %d goroutines, %d promises",
		s.number, n.Name, u.Heap>>10, u.Objects, u.Goroutines, held.Promises)
	return u
}

// A node that runs for years uses as much memory as one that has just been started: nothing
// grows with what was done, only with what there is.
func TestMemoryDoesNotGrowWithWork(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c, nodes := cluster.Start(t, 3, cluster.Setup{})
	s := &stretch{cluster: c, nodes: nodes}
	first := make([]agent.Usage, len(nodes))
	for s.number < *memoryStretches {
		s.work(t)
		if s.number == 1 || s.number == *memoryStretches || *memoryEach {
			cluster.NothingLeft(t, nodes)
			for i, n := range nodes {
				if u := s.use(t, n); s.number == 1 {
					first[i] = u
				}
			}
		}
	}
	rounds := *memoryRounds * lanes * len(nodes) * (*memoryStretches - 1)
	for i, n := range nodes {
		expect.Eventually(t, "the memory of "+n.Name+" has not grown", func() (bool, any) {
			u, was := s.use(t, n), first[i]
			return u.Heap < was.Heap+1<<20+rounds*16 && u.Objects < was.Objects+pooledObjects+rounds/4 && u.Goroutines < was.Goroutines+10,
				fmt.Sprintf("after %d rounds %+v, before them %+v", rounds, u, was)
		})
	}
}
