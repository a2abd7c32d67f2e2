package disk

import (
	"bytes"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/tree/treetest"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs/vfstest"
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

// requireReaderEqualsLoad compares the keys, and returns their number.
func requireReaderEqualsLoad(t *testing.T, dir string) int {
	before := contentsOf(t, dir)
	r, err := OpenReader(dir)
	require.NoError(t, err)
	got, want := make(map[paxos.Key]paxos.KeyRecord), make(map[paxos.Key]paxos.KeyRecord)
	require.NoError(t, r.EachKey(func(key paxos.Key) (err error) {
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
		case w.Kind == paxos.WriteRecord:
			want[key] = paxos.KeyRecord{Key: key, Held: w.Record.Held}
		case w.Kind == paxos.WriteProvisional:
			want[key] = paxos.KeyRecord{Key: key, Held: want[key].Held, Provisional: w.Record.Provisional}
		}
	}))
	require.Equal(t, want, got)
	return len(got)
}

func TestReaderHasWhatLoadHas(t *testing.T) {
	keys := 0
	for seed := range uint64(10) {
		dir, random := memoryDir(t), rand.New(rand.NewPCG(seed, 0))
		s := openSmall(t, dir, 1, smallSegment)
		for range 40 {
			provisional := provisionalVote(fmt.Sprintf("key%d-", random.IntN(40)), 200)
			require.NoError(t, s.Append(append(drawWrites(random), provisional)))
		}
		require.NoError(t, s.Close())
		keys += requireReaderEqualsLoad(t, dir)
	}
	require.Greater(t, keys, 50)
}

func TestReaderAndNodeExcludeEachOther(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := open(t, dir, 1)
	_, err := OpenReader(dir)
	require.ErrorIs(t, err, ErrLocked)
	require.NoError(t, s.Close())

	r, err := OpenReader(dir)
	require.NoError(t, err)
	defer r.Close()
	_, err = Open(dir, nodeA, 1)
	require.ErrorIs(t, err, ErrLocked)
	require.Error(t, r.disk.anchor.file.Truncate(0), "the anchor is open for writing")
	require.Error(t, r.disk.log.Probe(), "the log is open for writing")
}

// A start cannot use an intent or a provisional vote without its value, but a salvage can.
func TestReaderHasLostEntries(t *testing.T) {
	dir := memoryDir(t)
	s := open(t, dir, 1)
	intent := record("intent", 1, 5000)
	intent.Record.Held.Entry.Value = "\xfe" + intent.Record.Held.Entry.Value
	provisional := provisionalVote("provisional", 1)
	provisional.Record.Provisional.Entry.Value = intent.Record.Held.Entry.Value[1:]
	require.NoError(t, s.Append([]paxos.Write{record("long", 1, 5000), intent, provisional}))
	require.NoError(t, s.Append([]paxos.Write{record("short", 1, 1)}))
	require.NoError(t, s.Close())
	corrupt(t, segmentsIn(t, vfs.OS{}, dir)[0], strings.Repeat("v", 300))
	before := contentsOf(t, dir)

	r, err := OpenReader(dir)
	require.NoError(t, err)
	defer r.Close()
	require.NoError(t, r.LostState())
	require.ErrorIs(t, r.Damage(), ErrDamaged)
	require.Equal(t, []paxos.Key{"intent", "long", "provisional"}, r.DamagedKeys())
	isLost := make(map[paxos.Key]bool)
	require.NoError(t, r.EachKey(func(key paxos.Key) error {
		got, err := r.Record(key)
		isLost[key] = got.HasLostEntry() || got.Provisional.Proposed().IsLost()
		return err
	}))
	require.Equal(t, map[paxos.Key]bool{"intent": true, "long": true, "provisional": true, "short": false}, isLost)
	require.Equal(t, before, contentsOf(t, dir))
}

func TestReaderReportsDamageToLog(t *testing.T) {
	intact := vfstest.New(vfstest.Options{})
	s, err := openOld(intact, treetest.Node)
	require.NoError(t, err)
	for _, batch := range append(slices.Clone(treetest.Deep.Batches), nil) {
		require.NoError(t, s.Append(batch))
	}
	require.NoError(t, s.Close())
	want, right := treetest.Deep.LastContent(), 0
	const seeds = 60
	for seed := range uint64(seeds) {
		fsys := intact.Clone(seed)
		what := fmt.Sprintf("seed %d: %s", seed, damageOldFile(t, fsys, rand.New(rand.NewPCG(seed, 3)), nil))
		right += requireReaderReportsDamage(t, fsys, want, what)
	}
	require.Greater(t, right, seeds*len(want.Votes)*9/10)
}

func TestReaderRejectsDirectoryWithoutLog(t *testing.T) {
	dir := memoryDir(t)
	s := open(t, dir, 1)
	require.NoError(t, s.Append([]paxos.Write{record("first", 1, 1)}))
	require.NoError(t, s.Close())
	requireRefusal := func(want error) {
		_, err := OpenReader(dir)
		require.ErrorIs(t, err, want)
		require.NotContains(t, err.Error(), fault.ResetAdvice, "the directory may be the last copy")
	}
	require.NoError(t, os.Remove(segmentsIn(t, vfs.OS{}, dir)[0]))
	requireRefusal(ErrDamaged)
	require.NoError(t, os.Remove(filepath.Join(dir, FileName)))
	requireRefusal(fs.ErrNotExist)
}

// corrupt flips a bit in each occurrence of a text in a file.
func corrupt(t *testing.T, path, text string) {
	t.Helper()
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	require.True(t, bytes.Contains(content, []byte(text)))
	flipped := append([]byte{text[0] ^ 1}, text[1:]...)
	require.NoError(t, os.WriteFile(path, bytes.ReplaceAll(content, []byte(text), flipped), 0o600))
}

// A long anchor may have had the last segments, so a start must not replace it.
func TestOnlyReaderAcceptsLongBlankAnchor(t *testing.T) {
	dir := memoryDir(t)
	s := open(t, dir, 1)
	require.NoError(t, s.Append([]paxos.Write{record("key", 1, 1)}))
	require.NoError(t, s.Close())
	require.NoError(t, os.WriteFile(filepath.Join(dir, FileName), make([]byte, 3*anchorBytes), 0o600))
	before := contentsOf(t, dir)

	r, err := OpenReader(dir)
	require.NoError(t, err)
	has, err := r.Has("key")
	r.Close()
	require.NoError(t, err)
	require.True(t, has)
	require.ErrorIs(t, r.LostState(), ErrDamaged)
	require.ErrorIs(t, r.Damage(), ErrDamaged)
	_, err = Open(dir, nodeA, 1)
	require.ErrorIs(t, err, ErrDamaged)
	require.Equal(t, before, contentsOf(t, dir))
}
