package disk

import (
	"bytes"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func contentsOf(t *testing.T, dir string) map[string][]byte {
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	contents := make(map[string][]byte)
	for _, e := range entries {
		contents[e.Name()], err = os.ReadFile(filepath.Join(dir, e.Name()))
		require.NoError(t, err)
	}
	return contents
}

// requireReaderEqualsLoad compares the keys with a prefix, and returns their number.
func requireReaderEqualsLoad(t *testing.T, dir string, prefix paxos.Key) int {
	before := contentsOf(t, dir)
	r, err := OpenReader(dir)
	require.NoError(t, err)
	got, want := make(map[paxos.Key]paxos.KeyRecord), make(map[paxos.Key]paxos.KeyRecord)
	require.NoError(t, r.EachKey(prefix, func(key paxos.Key) (err error) {
		require.NotContains(t, got, key)
		got[key], err = r.Record(key)
		return err
	}))
	r.Close()
	require.Equal(t, before, contentsOf(t, dir))

	s, err := Open(dir, r.Self().Name, 1)
	require.NoError(t, err)
	defer s.Close()
	require.NoError(t, s.Load(func(w paxos.Write) {
		switch key := w.Record.Key; {
		case w.Kind == paxos.WriteMember:
			require.Equal(t, *w.Member, r.Member())
		case w.Kind == paxos.WriteSlot:
			require.Equal(t, w.Slot.Collected, r.collected[w.Slot.Slot])
		case !strings.HasPrefix(string(key), string(prefix)):
		case w.Kind == paxos.WriteRecord:
			want[key] = paxos.KeyRecord{Key: key, Held: w.Record.Held}
		case w.Kind == paxos.WriteProvisional:
			want[key] = paxos.KeyRecord{Key: key, Held: want[key].Held, Provisional: w.Record.Provisional}
		}
	}))
	require.Equal(t, want, got)
	return len(got)
}

func TestReaderCombinesTreeAndJournals(t *testing.T) {
	keys := 0
	for seed := range uint64(10) {
		dir, random := memoryDir(t), rand.New(rand.NewPCG(seed, 0))
		s := openSmall(t, dir, 1, 32)
		for range 40 {
			require.NoError(t, s.Append(drawWrites(random)))
		}
		require.NoError(t, s.Close())
		keys += requireReaderEqualsLoad(t, dir, []paxos.Key{"", "key1"}[seed%2])
	}
	require.Greater(t, keys, 50)
}

func TestReaderOpensEveryFormat(t *testing.T) {
	for f := formatNoJournals; f <= formatIntents; f++ {
		dirs, err := filepath.Glob(filepath.Join(unpack(t, f), "node*"))
		require.NoError(t, err)
		require.NotEmpty(t, dirs)
		for _, dir := range dirs {
			require.Positive(t, requireReaderEqualsLoad(t, dir, ""), "format %d", f)
		}
	}
}

func TestReaderAndNodeExcludeEachOther(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := openSmall(t, dir, 1, 8)
	_, err := OpenReader(dir)
	require.ErrorIs(t, err, ErrLocked)
	require.NoError(t, s.Close())

	r, err := OpenReader(dir)
	require.NoError(t, err)
	defer r.Close()
	_, err = Open(dir, nodeA, 1)
	require.ErrorIs(t, err, ErrLocked)
	for _, f := range []*os.File{r.disk.lock, r.disk.journals[0].file, r.disk.journals[1].file} {
		require.Error(t, f.Truncate(0), "%s is open for writing", f.Name())
	}
}

func TestReaderRejectsDamage(t *testing.T) {
	for name, whenMissing := range map[string]error{FileName: fs.ErrNotExist, JournalNames[0]: ErrDamaged} {
		dir := memoryDir(t)
		s := openSmall(t, dir, 1, 8)
		require.NoError(t, s.Append([]paxos.Write{record("too long for a journal", 1, 8*sectorSize)}))
		require.NoError(t, s.Append([]paxos.Write{record("journaled", 2, 10)}))
		require.NoError(t, s.Close())
		damaged := bytes.ReplaceAll(contentsOf(t, dir)[name], []byte("vvvv"), []byte("vvvw"))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), damaged, 0o600))
		_, err := OpenReader(dir)
		require.ErrorIs(t, err, ErrDamaged, name)

		require.NoError(t, os.Remove(filepath.Join(dir, name)))
		_, err = OpenReader(dir)
		require.ErrorIs(t, err, whenMissing)
		require.NotContains(t, err.Error(), resetAdvice)
	}
}
