package disk

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// BenchmarkAppend appends batches of new keys. It reports how many bytes the store writes and
// occupies for each record.
func BenchmarkAppend(b *testing.B) {
	for _, length := range []int{16, 1000, 4000, 4096} {
		for _, order := range []string{"ascending", "random"} {
			b.Run(fmt.Sprint(length, "/", order), func(b *testing.B) { benchmarkAppend(b, length, order == "random") })
		}
	}
}

func benchmarkAppend(b *testing.B, length int, isRandom bool) {
	var written int64
	s, err := openWith(b.TempDir(), nodeA, 1, options{fs: writeCounter{written: &written}})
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
	b.ReportMetric(float64(written)/float64(records), "written-B/record")
	b.ReportMetric(float64(s.Space().Used)/float64(records), "used-B/record")
}

// BenchmarkOverwrite overwrites random ones of 200 MB of values in batches of 32, so the cleaner
// runs. It reports the slowest commits. Run it with -benchtime 3000x.
func BenchmarkOverwrite(b *testing.B) {
	s, err := Open(b.TempDir(), nodeA, 1)
	require.NoError(b, err)
	defer s.Close()
	chance, all := rand.New(rand.NewPCG(1, 1)), votes(50_000, 4096)
	for batch := range slices.Chunk(all, 256) {
		require.NoError(b, s.Append(batch))
	}
	var durations []time.Duration
	for batch := make([]paxos.Write, 32); b.Loop(); {
		for i := range batch {
			batch[i] = all[chance.IntN(len(all))]
		}
		began := time.Now()
		require.NoError(b, s.Append(batch))
		durations = append(durations, time.Since(began))
	}
	slices.Sort(durations)
	b.ReportMetric(durations[len(durations)*99/100].Seconds()*1000, "p99-ms")
	b.ReportMetric(slices.Max(durations).Seconds()*1000, "max-ms")
}

// writeCounter is the real file system, and counts the bytes that are written.
type writeCounter struct {
	vfs.OS
	written *int64
}

func (c writeCounter) Open(path string, flag int) (vfs.File, error) {
	f, err := c.OS.Open(path, flag)
	if err != nil {
		return nil, err
	}
	return countedFile{f, c.written}, nil
}

type countedFile struct {
	vfs.File
	written *int64
}

func (f countedFile) WriteAt(b []byte, at int64) (int, error) {
	*f.written += int64(len(b))
	return f.File.WriteAt(b, at)
}
