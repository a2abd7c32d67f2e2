package disk

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/bbolt"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// openLarge opens a store with a large tree that has free pages, and returns its records.
func openLarge(t *testing.T) (*disk, []paxos.Write) {
	dir, all := memoryDir(t), votes(300, 4000)
	s := openSmall(t, dir, 1, 2)
	require.NoError(t, s.Append(all))
	require.NoError(t, s.Append(drops(all[:100], 1)))
	require.NoError(t, s.Close())
	return open(t, dir, 1).(*disk), all[100:]
}

type countingFile struct {
	io.ReaderAt
	bytes int64
}

func (f *countingFile) ReadAt(b []byte, at int64) (int, error) {
	f.bytes += int64(len(b))
	return f.ReaderAt.ReadAt(b, at)
}

func TestLargeTreeIsReadOnce(t *testing.T) {
	s, all := openLarge(t)
	require.Nil(t, s.db)
	counted := &countingFile{ReaderAt: s.tree}
	s.snapshot.Load().file = counted
	require.Equal(t, all, loaded(t, s))
	require.InEpsilon(t, s.Space().Used, counted.bytes, 0.05)
	require.Equal(t, []paxos.Run{{Incarnation: 1, Commits: 2}}, s.Runs())
}

func TestBoltAcceptsWrittenFreelist(t *testing.T) {
	s, _ := openLarge(t)
	used, err := s.snapshot.Load().check(nil)
	require.NoError(t, err)
	pages := int(s.snapshot.Load().pages)
	require.NoError(t, s.openForWriting(used))
	require.Equal(t, pages-used.count(), s.db.Stats().FreePageN)
	require.NoError(t, s.db.View(func(tx *bbolt.Tx) error {
		list, err := tx.Page(pages)
		require.NoError(t, err)
		require.Equal(t, "freelist", list.Type)
		return <-tx.Check()
	}))
}

func TestInterruptedLoadReturnsEarly(t *testing.T) {
	s, _ := openLarge(t)
	count := 0
	err := s.Load(func(paxos.Write) {
		count++
		s.InterruptLoad()
	})
	require.ErrorIs(t, err, ErrClosed)
	require.Equal(t, 1, count)
}
