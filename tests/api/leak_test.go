package api_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"
	"weak"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/leaks"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

// starter starts nodes, each with a logger of its own. The store and the connections of a
// node refer to its logger, so they have been collected once the logger has.
type starter struct{ loggers []weak.Pointer[slog.Logger] }

func (s *starter) start(ctx context.Context, name string, opts ...paxoskv.StartOption) (*paxoskv.Store, error) {
	log := slog.New(slog.NewTextHandler(io.Discard, nil))
	s.loggers = append(s.loggers, weak.Make(log))
	return paxoskv.Start(ctx, name, append([]paxoskv.StartOption{paxoskv.Cookie("secret"), paxoskv.Logger(log),
		paxoskv.HTTP("127.0.0.1:0"), paxoskv.EmptiableBuckets("jobs"), storetest.LongSilence()}, opts...)...)
}

// leavesNothing checks that the nodes that f starts release everything.
func leavesNothing(t *testing.T, f func(*starter)) {
	var s starter
	leaks.Check(t, func() { f(&s) })
	leaks.Collected(t, s.loggers)
}

func TestCloseLeavesNothing(t *testing.T) {
	ctx, dir := apptest.Context(t), t.TempDir()
	leavesNothing(t, func(s *starter) {
		member, err := s.start(ctx, "stays@127.0.0.1", paxoskv.Size(1), paxoskv.DataDir(dir))
		require.NoError(t, err)
		defer member.Close()
		for i := range 3 {
			kv, err := s.start(ctx, fmt.Sprintf("leaves%d@127.0.0.1", i), paxoskv.InMemory(), paxoskv.Size(1), paxoskv.Join("stays@127.0.0.1"))
			require.NoError(t, err)
			_, err = kv.Put(ctx, i, i)
			require.NoError(t, err)
			_, err = kv.WatchAll(ctx) // nobody reads it, and ctx outlives the node
			require.NoError(t, err)
			_, err = kv.WatchCluster(ctx)
			require.NoError(t, err)
			_, err = kv.Lock(ctx, fmt.Sprint("lock", i))
			require.NoError(t, err)
			require.NoError(t, kv.Close())
		}
	})
}

func TestCanceledStartLeavesNothing(t *testing.T) {
	parts.Long(t)
	dir := t.TempDir()
	leavesNothing(t, func(s *starter) {
		// The node never has a quorum. The delays cancel it before, during and after each stage.
		for delay := time.Duration(0); delay < 100*time.Millisecond; delay += delay/5 + 50*time.Microsecond {
			ctx, cancel := context.WithTimeout(context.Background(), delay)
			_, err := s.start(ctx, "canceled@127.0.0.1", paxoskv.DataDir(dir), paxoskv.Join("absent@127.0.0.1"))
			cancel()
			require.ErrorIs(t, err, context.DeadlineExceeded)
		}
	})
}

func TestStartCanceledWhileEPMDHangsLeavesNothing(t *testing.T) {
	hung, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer hung.Close()
	t.Setenv(epmd.PortEnv, fmt.Sprint(hung.Addr().(*net.TCPAddr).Port))
	ctx, cancel := context.WithCancel(apptest.Context(t))
	defer cancel()
	leavesNothing(t, func(s *starter) {
		go func() {
			if conn, err := hung.Accept(); err == nil {
				defer conn.Close()
				cancel()
				_, _ = io.Copy(io.Discard, conn)
			}
		}()
		_, err := s.start(ctx, "hung@127.0.0.1", paxoskv.InMemory())
		require.ErrorIs(t, err, context.Canceled)
	})
}

// A closed store that the program still refers to does not keep its records.
func TestClosedStoreReleasesItsRecords(t *testing.T) {
	const size = 8 << 20
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	ctx := apptest.Context(t)
	kv, err := new(starter).start(ctx, "closed@127.0.0.1", paxoskv.InMemory(), paxoskv.Size(1))
	require.NoError(t, err)
	before := heap()
	for i := range 4 {
		_, err = kv.Put(ctx, i, make([]byte, size))
		require.NoError(t, err)
	}
	require.NoError(t, kv.Close())
	expect.Eventually(t, "the values are collected", func() bool { return heap() < before+size })
	runtime.KeepAlive(kv)
}

func TestFailedStartLeavesNothing(t *testing.T) {
	ctx, dir := apptest.Context(t), t.TempDir()
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer taken.Close()
	leavesNothing(t, func(s *starter) {
		first, err := s.start(ctx, "first@127.0.0.1", paxoskv.InMemory(), paxoskv.Size(1))
		require.NoError(t, err)
		defer first.Close()
		for why, option := range map[string]paxoskv.StartOption{
			"HTTP port taken": paxoskv.HTTP(taken.Addr().String()),
			"node port taken": paxoskv.Listen(taken.Addr().String()),
			"no directory":    paxoskv.DataDir(file),
			"bad peer":        paxoskv.Join("no name"),
			"bad limits":      paxoskv.Limits{Value: -1},
		} {
			_, err := s.start(ctx, "fails@127.0.0.1", paxoskv.DataDir(dir), option)
			require.Error(t, err, why)
		}
		_, err = s.start(ctx, "first@127.0.0.1", paxoskv.DataDir(t.TempDir()))
		require.Error(t, err, "name taken")
	})
}
