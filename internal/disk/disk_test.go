package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// A start has a higher incarnation than all before it, even if the clock went back.
func TestIncarnationIncreasesWhenClockGoesBack(t *testing.T) {
	dir := t.TempDir()
	last := uint64(0)
	for i, draw := range []uint64{500, 400, 501, 502, 1000} {
		s := open(t, dir, draw)
		require.EqualValues(t, 500, s.Self().Incarnation)
		require.Equal(t, []uint64{500, 501, 502, 503, 1000}[i], s.Incarnation())
		require.Greater(t, s.Incarnation(), last)
		last = s.Incarnation()
		require.NoError(t, s.Close())
		require.ErrorIs(t, s.Append(nil), ErrClosed)
	}
}

// Whoever mistypes the name at the first start can correct it.
func TestUnusedDirectoryAcceptsAnotherName(t *testing.T) {
	dir := t.TempDir()
	for incarnation, name := range []string{"mistyped@1", nodeA, nodeA} {
		s, err := Open(dir, name, uint64(incarnation+1))
		require.NoError(t, err)
		require.Equal(t, paxos.NodeID{Name: name, Incarnation: uint64(min(incarnation+1, 2))}, s.Self())
		require.NoError(t, s.Close())
	}
}

func TestOpenRejectsInvalidFiles(t *testing.T) {
	write := func(b []byte) func(t *testing.T, dir string) {
		return func(t *testing.T, dir string) {
			require.NoError(t, os.WriteFile(filepath.Join(dir, FileName), b, 0o600))
		}
	}
	change := func(bucket, name string, value []byte) func(t *testing.T, dir string) {
		return func(t *testing.T, dir string) {
			require.NoError(t, open(t, dir, 1).Close())
			db, err := bbolt.Open(filepath.Join(dir, FileName), 0o600, nil)
			require.NoError(t, err)
			require.NoError(t, db.Update(func(tx *bbolt.Tx) error {
				b, err := tx.CreateBucketIfNotExists([]byte(bucket))
				require.NoError(t, err)
				return b.Put([]byte(name), seal([]byte(name), value))
			}))
			require.NoError(t, db.Close())
		}
	}
	for name, test := range map[string]struct {
		make func(t *testing.T, dir string)
		want error
	}{
		"a text":                {write([]byte("a text that is long enough to hold what could be a meta page of a file, but is not one at all")), ErrForeign},
		"an empty file":         {write(nil), ErrDamaged},
		"zeros":                 {write(make([]byte, 32768)), ErrForeign},
		"another format":        {change("about", "format", []byte{formatIntents + 1}), ErrFormat},
		"written by others":     {change("about", "theirs", []byte{2}), ErrDamaged},
		"a value under no name": {change("keys", "k?", []byte{2}), ErrDamaged},
		"another database": {func(t *testing.T, dir string) {
			db, err := bbolt.Open(filepath.Join(dir, FileName), 0o600, nil)
			require.NoError(t, err)
			require.NoError(t, db.Update(func(tx *bbolt.Tx) error {
				_, err := tx.CreateBucket([]byte("etcd"))
				return err
			}))
			require.NoError(t, db.Close())
		}, ErrForeign},
		"another node": {func(t *testing.T, dir string) {
			s, err := Open(dir, "b@127.0.0.1", 1)
			require.NoError(t, err)
			require.NoError(t, s.Append([]paxos.Write{{Kind: paxos.WriteSlot, Slot: &paxos.SlotState{}}}))
			require.NoError(t, s.Close())
		}, ErrOtherNode},
		"in use": {func(t *testing.T, dir string) { open(t, dir, 1) }, ErrLocked},
		"in use, and its lock was deleted": {func(t *testing.T, dir string) {
			open(t, dir, 1)
			require.NoError(t, os.Remove(filepath.Join(dir, lockName)))
			f, err := os.OpenFile(filepath.Join(dir, FileName), os.O_WRONLY, 0)
			require.NoError(t, err)
			_, err = f.WriteAt(make([]byte, 80), pageSize) // who reads it while it is written may find anything
			require.NoError(t, errors.Join(err, f.Close()))
		}, ErrLocked},
		"a link to a disk that is not mounted": {func(t *testing.T, dir string) {
			require.NoError(t, os.Symlink(filepath.Join(t.TempDir(), FileName), filepath.Join(dir, FileName)))
		}, fs.ErrNotExist},
		"a directory that is such a link": {func(t *testing.T, dir string) {
			require.NoError(t, os.Remove(dir))
			require.NoError(t, os.Symlink(filepath.Join(t.TempDir(), "away"), dir))
		}, fs.ErrNotExist},
		"a file instead of the directory": {func(t *testing.T, dir string) {
			require.NoError(t, os.Remove(dir))
			require.NoError(t, os.WriteFile(dir, nil, 0o600))
		}, ErrNotWritable},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			test.make(t, dir)
			s, err := Open(dir, nodeA, 5)
			require.ErrorIs(t, err, test.want)
			require.ErrorContains(t, err, dir)
			require.Nil(t, s)
			t.Log(err)
		})
	}
}

// An interrupted creation does not count as a start.
func TestOpenRecoversFromInterruptedCreation(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, newName), []byte("half"), 0o600))
	require.EqualValues(t, 9, open(t, dir, 9).Incarnation())
}

// After a failed write nothing more is written, because nobody knows what the file holds.
func TestFailedWriteStopsStore(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir, 1)
	s.(*disk).db.MaxSize = 1
	big := paxos.Write{Kind: paxos.WriteRecord, Record: paxos.KeyRecord{Key: "k",
		Held: paxos.Held{Ballot: paxos.Ballot{Counter: 1}, Entry: &paxos.Entry{Value: paxos.Value(make([]byte, 1<<20))}}}}
	require.ErrorIs(t, s.Append([]paxos.Write{big}), bolterrors.ErrMaxSizeReached)
	s.(*disk).db.MaxSize = 0
	err := s.Append(nil)
	require.ErrorIs(t, err, ErrFailed)
	require.ErrorIs(t, err, bolterrors.ErrMaxSizeReached)
	require.NoError(t, s.Close())
	require.Len(t, state(replica(t, open(t, dir, 2))), 1, "nothing but the member")
}

// The check of the pages accepts trees of several levels that grow and shrink.
func TestTreesOfManyKeys(t *testing.T) {
	parts.Long(t)
	for seed := range uint64(6) {
		dir, r := t.TempDir(), rand.New(rand.NewPCG(seed, 3))
		s := openSmall(t, dir, 1, 1)
		s.(*disk).db.NoSync = true
		b := paxos.Ballot{Counter: 1, Proposer: paxos.NodeID{Name: "n", Incarnation: 1}}
		pad, most := strings.Repeat("k", int(seed)*80), 1+r.IntN(4000)
		for batch := range 60 {
			var ws []paxos.Write
			growing := r.IntN(60) > batch
			for range r.IntN(600) {
				k := paxos.Key(fmt.Sprintf("%d%s", r.IntN(most), pad))
				w := paxos.Write{Kind: paxos.WriteDrop, Record: paxos.KeyRecord{Key: k, Promised: b}}
				if growing || r.IntN(5) == 0 {
					w.Kind = paxos.WriteRecord
					w.Record.Held = paxos.Held{Ballot: b, Entry: &paxos.Entry{Value: paxos.Value(pad[:r.IntN(1+len(pad))])}}
				}
				ws = append(ws, w)
			}
			require.NoError(t, s.Append(ws))
			require.NoError(t, s.(*disk).awaitCheckpoint())
			_, err := s.(*disk).snapshot.Load().check(nil)
			require.NoError(t, err, "seed %d batch %d", seed, batch)
		}
		replica(t, s)
		require.NoError(t, s.Close())
	}
}
