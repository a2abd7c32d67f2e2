package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// BenchmarkMillionStart reads what a node with a million keys of 11 bytes has on its disk, with
// values of 16 and of 1,000 bytes: nearly all that such a node does when it starts. open-s is how
// long it takes to check and open the file, load-s to read it into the replica. The others are the
// CPU times.
func BenchmarkMillionStart(b *testing.B) {
	for _, size := range []int{16, 1000} {
		b.Run(fmt.Sprintf("value=%d", size), func(b *testing.B) {
			const name = "start@127.0.0.1"
			dir := b.TempDir()
			fillDisk(b, dir, name, size)
			info, err := os.Stat(filepath.Join(dir, disk.FileName))
			require.NoError(b, err)
			for b.Loop() {
				load(b, dir, name)
			}
			b.ReportMetric(float64(info.Size())/(1<<20), "MiB")
			b.ReportMetric(0, "ns/op")
		})
	}
}

const million = 1_000_000

// fillDisk writes the file of a node.
func fillDisk(b *testing.B, dir, name string, size int) {
	s, err := driver.OpenStorage(dir, name)
	require.NoError(b, err)
	value, err := term.Encode(make([]byte, size))
	require.NoError(b, err)
	const batch = 20_000
	for i := 0; i < million; i += batch {
		ws := make([]paxos.Write, 0, batch)
		for n := i; n < i+batch; n++ {
			k, err := term.Key(fmt.Sprintf("seed%07d", n))
			require.NoError(b, err)
			at := paxos.Ballot{Counter: uint64(n + 1), Proposer: s.Self()}
			ws = append(ws, paxos.Write{Kind: paxos.WriteRecord, Record: paxos.KeyRecord{
				Key: paxos.Key("\x07" + bucket.DefaultBucket + string(k)), Promised: at,
				Held: paxos.Held{Ballot: at, Epoch: 1, Own: true, Entry: &paxos.Entry{Rev: at, Value: paxos.Value(value)}}}})
		}
		require.NoError(b, s.Append(ws))
	}
	require.NoError(b, s.Close())
}

// load opens it and reads it into a replica.
func load(b *testing.B, dir, name string) {
	began, used := time.Now(), cpuTime(b)
	s, err := driver.OpenStorage(dir, name)
	require.NoError(b, err)
	b.ReportMetric(time.Since(began).Seconds(), "open-s")
	b.ReportMetric((cpuTime(b) - used).Seconds(), "open-cpu-s")
	r := machine.NewReplica(s.Self(), 1, 3, 1, paxos.DefaultTiming)
	began, used = time.Now(), cpuTime(b)
	require.NoError(b, s.Load(r.Load))
	b.ReportMetric(time.Since(began).Seconds(), "load-s")
	b.ReportMetric((cpuTime(b) - used).Seconds(), "load-cpu-s")
	require.NoError(b, s.Close())
}

// cpuTime is the CPU time that this program has used.
func cpuTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	require.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
