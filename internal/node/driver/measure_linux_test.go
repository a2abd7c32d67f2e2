package driver

import (
	"math"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/node/memory"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// scaledStore reports a multiple of the size of a data directory, so that a small one can stand for
// one that is large for this machine.
type scaledStore struct {
	disk.Store
	factor int64
	// softLimit is that of the runtime when Load began.
	softLimit int64
}

func (s *scaledStore) Space() disk.Space {
	space := s.Store.Space()
	space.Used *= s.factor
	return space
}

func (s *scaledStore) Load(apply func(paxos.Write)) error {
	s.softLimit, s.factor = memory.ReadHeap().SoftLimit, 1
	return s.Store.Load(apply)
}

// The garbage of the load would otherwise exhaust a memory in which the node has run.
func TestSoftLimitIsSetBeforeLargeDataIsLoaded(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(math.MaxInt64))
	t.Setenv("GOMEMLIMIT", "")
	const dataBytes = 256 << 10
	limitWhileLoading := func(factor int64) int64 {
		n, p := drivertest.NewNode(t)
		dir := t.TempDir()
		first, err := OpenStorage(dir, n.Called)
		require.NoError(t, err)
		rev := paxos.Rev{Counter: 1, Proposer: first.Self()}
		held := paxos.Held{Ballot: rev, Entry: &paxos.Entry{Rev: rev, Value: paxos.Value(strings.Repeat("v", dataBytes))}}
		require.NoError(t, first.Append([]paxos.Write{{Kind: paxos.WriteRecord, Record: paxos.KeyRecord{Key: "k", Promised: rev, Held: held}}}))
		require.NoError(t, first.Close())

		reopened, err := OpenStorage(dir, n.Called)
		require.NoError(t, err)
		s, d := &scaledStore{Store: reopened, factor: factor}, unattached(n)
		defer d.Close()
		require.NoError(t, d.Attach(p, Options{Storage: s}, nil))
		require.NoError(t, d.Err())
		return s.softLimit
	}
	require.Equal(t, int64(math.MaxInt64), limitWhileLoading(1))
	require.Less(t, limitWhileLoading(memory.Total()/10/dataBytes), memory.Total())
}
