package disk

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// BenchmarkAppend appends batches of new keys. It reports how many bytes the tree writes and
// occupies for each record.
func BenchmarkAppend(b *testing.B) {
	for _, length := range []int{16, 1000, 4000, 4096} {
		for _, order := range []string{"ascending", "random"} {
			b.Run(fmt.Sprint(length, "/", order), func(b *testing.B) { benchmarkAppend(b, length, order == "random") })
		}
	}
}

func benchmarkAppend(b *testing.B, length int, isRandom bool) {
	s, err := Open(b.TempDir(), nodeA, 1)
	require.NoError(b, err)
	defer s.Close()
	chance, batch, records := rand.New(rand.NewPCG(1, 1)), make([]paxos.Write, 32), 0
	for b.Loop() {
		for i := range batch {
			records++
			key := records
			if isRandom {
				key = chance.Int()
			}
			batch[i] = record(fmt.Sprintf("key/%020d", key), 1, length)
		}
		require.NoError(b, s.Append(batch))
	}
	require.NoError(b, s.(*disk).commit(func(*transaction) error { return nil }))
	stats := s.(*disk).db.Stats()
	b.ReportMetric(float64(stats.TxStats.GetPageAlloc())/float64(records), "written-B/record")
	b.ReportMetric(float64(s.Space().Used)/float64(records), "used-B/record")
}
