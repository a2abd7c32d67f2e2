package api_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// BenchmarkFootprint measures the figures of docs/operating/sizing.md: the heap and the stacks
// that one more item takes in a cluster of three. Keys, values, ids and states have 16 bytes.
//
//	go test ./tests/api -run '^$' -bench Footprint -benchtime 1x -timeout 30m
func BenchmarkFootprint(b *testing.B) {
	for _, c := range []struct {
		name  string
		count int
		setUp func(*footprint) (add func(i int) error)
	}{
		{"mutable key", 100_000, func(f *footprint) func(int) error { return f.keysSetBy(0) }},
		{"changed key", 100_000, func(f *footprint) func(int) error { return f.keysSetBy(0, 1, 2, 0) }},
		{"HTTP session", 10_000, (*footprint).httpSessions},
		{"running entity", 10_000, func(f *footprint) func(int) error { return f.entities(false, false) }},
		{"idle entity", 50_000, func(f *footprint) func(int) error { return f.entities(true, false) }},
		{"idle entity with alarm", 50_000, func(f *footprint) func(int) error { return f.entities(true, true) }},
		{"kind", 100, (*footprint).kinds},
		{"bucket", 100, (*footprint).buckets},
	} {
		b.Run(c.name, func(b *testing.B) {
			f := &footprint{TB: b, Cluster: apptest.Cluster(b, footprintMembers)}
			bytes := f.bytesPerItem(c.count, c.setUp(f))
			b.ReportMetric(bytes, "B/cluster")
			b.ReportMetric(bytes/footprintMembers, "B/member")
			b.ReportMetric(0, "ns/op")
		})
	}
}

const footprintMembers = 3

// footprint is a cluster whose memory is measured.
type footprint struct {
	testing.TB
	*paxoskvtest.Cluster
}

func sixteenBytes(i int) string { return fmt.Sprintf("%016d", i) }

// bytesPerItem returns the memory of each of count items. It first adds a fifth as many, so that
// buffers and the acceptors' open records have reached their sizes.
func (f *footprint) bytesPerItem(count int, add func(i int) error) float64 {
	memoryAfter := func(from, to int) float64 {
		var calls errgroup.Group
		calls.SetLimit(64)
		for i := from; i < to; i++ {
			calls.Go(func() error { return add(i) })
		}
		require.NoError(f, calls.Wait())
		time.Sleep(time.Second) // for releases and collections in the background
		runtime.GC()
		runtime.GC() // for what a pool held
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc + m.StackInuse)
	}
	before := memoryAfter(0, count/5)
	return (memoryAfter(count/5, count/5+count) - before) / float64(count)
}

// keysSetBy adds keys that the given nodes set, one after the other.
func (f *footprint) keysSetBy(nodes ...int) func(int) error {
	return func(i int) error {
		for value, node := range nodes {
			if _, err := f.Store(node).Text().Set(f.Context(), sixteenBytes(i), sixteenBytes(value)); err != nil {
				return err
			}
		}
		return nil
	}
}

func (f *footprint) httpSessions() func(int) error {
	const token = "token-of-the-benchmark"
	handler := f.Store(0).WritableHandler(token)
	return func(int) error {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "http://127.0.0.1/v1/sessions?ttl=1h", nil)
		r.Header.Set("Authorization", "Bearer "+token)
		handler.ServeHTTP(w, r)
		if w.Code != http.StatusCreated {
			return fmt.Errorf("status %d: %s", w.Code, w.Body)
		}
		return nil
	}
}

// savingEntity saves its request as its state.
type savingEntity struct {
	gen.Server
	stops, setsAlarm bool
}

func (e *savingEntity) HandleCall(p *gen.ServerProcess, from gen.ServerFrom, state etf.Term) (etf.Term, gen.ServerStatus) {
	var alarm time.Time
	if e.setsAlarm {
		alarm = time.Now().Add(24 * time.Hour)
	}
	err := entity.SaveWithAlarm(p, state, alarm)
	if err == nil && e.stops {
		return true, gen.ServerStatusStop
	}
	return true, err
}

func (*savingEntity) HandleAlarm(*gen.ServerProcess) error { return nil }

// entities adds entities that have saved a state.
func (f *footprint) entities(stop, setAlarm bool) func(int) error {
	kind := entity.Kind{Name: "accounts", Actor: &savingEntity{stops: stop, setsAlarm: setAlarm}, Idle: time.Hour}
	require.NoError(f, f.host(kind))
	return func(i int) error {
		// apptest.Context would stay in memory, and count toward the footprint.
		ctx, cancel := context.WithTimeout(context.Background(), expect.Timeout)
		defer cancel()
		return kind.Call(ctx, f.Node(i%footprintMembers), sixteenBytes(i), []byte(sixteenBytes(i)), nil)
	}
}

// kinds adds kinds with alarms, and without entities.
func (f *footprint) kinds() func(int) error {
	return func(i int) error { return f.host(entity.Kind{Name: sixteenBytes(i), Actor: new(savingEntity)}) }
}

// host starts a host of a kind on each node, and waits until the nodes know each other's hosts.
func (f *footprint) host(kind entity.Kind) error {
	for node := range footprintMembers {
		if _, err := f.Node(node).Spawn("", gen.ProcessOptions{}, apptest.Supervisor(kind.Host())); err != nil {
			return err
		}
	}
	for node := range footprintMembers {
		expect.Eventually(f, "the node knows all hosts", func() bool { return len(kind.Hosts(f.Node(node))) == footprintMembers })
	}
	return nil
}

// buckets adds empty buckets that run on each node.
func (f *footprint) buckets() func(int) error {
	return func(i int) error {
		for node := range footprintMembers {
			if _, err := f.Node(node).Spawn("", gen.ProcessOptions{}, sup.Bucket(sixteenBytes(i))); err != nil {
				return err
			}
			if err := f.Store(node).Bucket(sixteenBytes(i)).WaitForBucket(f.Context()); err != nil {
				return err
			}
		}
		return nil
	}
}
