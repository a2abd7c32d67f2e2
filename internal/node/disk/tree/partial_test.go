package tree

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/tree/treetest"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

func openPartial(t *testing.T, files treetest.Files) (*Partial, error) {
	fsys, file := place(t, files)
	return OpenPartial(fsys, file, dir)
}

func recordsOf(c treetest.Content) map[paxos.Key]paxos.KeyRecord {
	all := make(map[paxos.Key]paxos.KeyRecord)
	for key, held := range c.Votes {
		all[key] = paxos.KeyRecord{Key: key, Held: held}
	}
	for key, vote := range c.Provisional {
		all[key] = paxos.KeyRecord{Key: key, Held: c.Votes[key], Provisional: &vote}
	}
	return all
}

// comparePartial returns the keys whose records are not right. Unless the state is lost, it
// requires that Record reports each of them, and that nothing else differs.
func comparePartial(t *testing.T, p *Partial, content treetest.Content, what string) (wrong []paxos.Key) {
	t.Helper()
	want, listed := recordsOf(content), make(map[paxos.Key]bool)
	require.NoError(t, p.EachKey(func(key paxos.Key) error {
		require.False(t, listed[key], what)
		listed[key] = true
		if want[key].Key != key && p.LostState == nil {
			require.Contains(t, p.DamagedKeys(), key, what)
		}
		return nil
	}), what)
	for key, record := range want {
		has, err := p.Has(key)
		require.NoError(t, err, what)
		require.Equal(t, listed[key], has, what)
		got, err := p.Record(key)
		if err != nil {
			require.ErrorIs(t, err, fault.ErrDamaged, what)
		} else if p.LostState == nil {
			require.Equal(t, record, got, what)
		}
		if err != nil || got.Held.Ballot != record.Held.Ballot {
			wrong = append(wrong, key)
		}
	}
	if p.LostState == nil {
		require.Equal(t, content.Member, p.Member, what)
	}
	return wrong
}

// overwrite returns the files with other bytes at an offset in one of them.
func overwrite(files treetest.Files, name string, at int, with ...byte) treetest.Files {
	changed := slices.Clone(files[name])
	copy(changed[at:], with)
	return files.With(name, changed)
}

func TestPartialHasAllOfIntactDirectory(t *testing.T) {
	for _, h := range treetest.All {
		p, err := openPartial(t, h.Last(t))
		require.NoError(t, err)
		require.NoError(t, p.LostState)
		require.Empty(t, comparePartial(t, p, h.LastContent(), h.Name))
		require.Equal(t, treetest.Node, p.Self.Name)
		for _, slot := range h.LastContent().Slots {
			require.Contains(t, p.Slots, slot)
		}
	}
	for format := formatNoJournals; format <= formatIntents; format++ {
		archive, err := os.ReadFile(fmt.Sprintf("../testdata/format%d.tar.gz", format))
		require.NoError(t, err)
		for name, files := range treetest.Unpack(t, archive) {
			want, err := read(t, files)
			require.NoError(t, err)
			p, err := openPartial(t, files)
			require.NoError(t, err)
			require.NoError(t, p.LostState)
			require.Empty(t, comparePartial(t, p, want, name))
		}
	}
}

// longValueAt returns the offset of the name of the longest value of the deep history.
func longValueAt(t *testing.T, files treetest.Files) int {
	sealed, err := open(t, files).sealedValue([]byte("klongh"))
	require.NoError(t, err)
	record := append([]byte("klongh"), sealed...)
	require.Positive(t, bytes.Count(files[treetest.FileName], record))
	for at := 0; ; at++ { // free pages have copies
		at += bytes.Index(files[treetest.FileName][at:], record)
		if _, err := read(t, overwrite(files, treetest.FileName, at+100, 0)); err != nil {
			return at
		}
	}
}

func TestDamageToOneValueAffectsOnlyItsKey(t *testing.T) {
	files := treetest.Deep.Last(t)
	at := longValueAt(t, files)
	flipped := func(offset int) treetest.Files {
		return overwrite(files, treetest.FileName, at+offset, files[treetest.FileName][at+offset]^4)
	}
	for what, damaged := range map[string]treetest.Files{
		"a bit of the kind":     flipped(0),
		"a bit of the key":      flipped(2),
		"a bit of the part":     flipped(5),
		"a bit of the checksum": flipped(7),
		"a bit of the content":  flipped(5000),
		"a zeroed sector":       overwrite(files, treetest.FileName, at+5000, make([]byte, sectorSize)...),
		"another key":           overwrite(files, treetest.FileName, at, []byte("klush")...),
	} {
		p, err := openPartial(t, damaged)
		require.NoError(t, err)
		require.NoError(t, p.LostState, what)
		require.Equal(t, []paxos.Key{"long"}, comparePartial(t, p, treetest.Deep.LastContent(), what), what)
		if what != "another key" {
			require.Equal(t, []paxos.Key{"long"}, p.DamagedKeys(), what)
		}
	}
}

// The first pages are the meta pages, and the others include the roots and the branches.
func TestUnreadablePageCostsPartOfTree(t *testing.T) {
	files, want := treetest.Deep.Last(t), treetest.Deep.LastContent()
	intact, _ := place(t, files)
	path, lost := filepath.Join(dir, treetest.FileName), 0
	for page := range int64(open(t, files).snapshot.pages) {
		fsys, what := intact.Clone(0), fmt.Sprint("page ", page)
		fsys.BreakSector(path, page*pageSize)
		file, err := fsys.Open(path, os.O_RDONLY)
		require.NoError(t, err)
		_, err = readFrom(fsys, file)
		if err == nil { // a free page
			continue
		}
		require.ErrorIs(t, err, fault.ErrDamaged, what)
		p, err := OpenPartial(fsys, file, dir)
		require.NoError(t, err, what)
		wrong := comparePartial(t, p, want, what)
		require.Less(t, len(wrong), len(want.Votes)*3/4, what)
		lost += len(wrong)
	}
	require.Positive(t, lost)
}

func TestKeysOfLostLeafAreNotAbsent(t *testing.T) {
	files := treetest.Deep.Last(t)
	at := longValueAt(t, files)
	p, err := openPartial(t, overwrite(files, treetest.FileName, at-at%pageSize, make([]byte, sectorSize)...))
	require.NoError(t, err)
	require.ErrorIs(t, p.LostState, fault.ErrDamaged)
	_, err = p.Record("long")
	require.ErrorIs(t, err, fault.ErrDamaged)
	_, err = p.Record("absent")
	require.NoError(t, err)
}

func TestPartialReportsAllDamage(t *testing.T) {
	for _, h := range []treetest.History{treetest.Mixed, treetest.Twins} {
		all, chance := h.Snapshots(t), rand.New(rand.NewPCG(4, 4))
		files, want, lost := h.Last(t), h.LastContent(), 0
		intact := files[treetest.FileName][:open(t, files).snapshot.length()]
		for round := range 300 {
			damaged := slices.Clone(intact)
			for range 1 + chance.IntN(4) {
				damageRandomly(chance, damaged[2*pageSize:], all[chance.IntN(len(all))][treetest.FileName][2*pageSize:])
			}
			p, err := openPartial(t, files.With(treetest.FileName, damaged))
			if err != nil {
				require.ErrorIs(t, err, errUnreadableNode)
				continue
			}
			lost += len(comparePartial(t, p, want, fmt.Sprint(h.Name, round)))
		}
		require.Positive(t, lost)
	}
}

func damageRandomly(chance *rand.Rand, b, earlier []byte) {
	at := chance.IntN(len(b))
	sector, page := at-at%sectorSize, at-at%pageSize
	switch chance.IntN(6) {
	case 0:
		b[at] ^= 1 << chance.IntN(8)
	case 1:
		b[page+chance.IntN(64)] ^= 1 << chance.IntN(8)
	case 2:
		clear(b[sector:][:sectorSize])
	case 3:
		for i := range sectorSize {
			b[sector+i] = byte(chance.Uint32())
		}
	case 4:
		copy(b[sector:][:sectorSize], earlier[min(sector, len(earlier)):])
	case 5:
		copy(b[page:][:pageSize], earlier[min(page, len(earlier)):])
	}
}

func TestBranchThatContainsItselfIsSkipped(t *testing.T) {
	files := treetest.Deep.Last(t)
	tree := open(t, files)
	_, err := tree.Has("long")
	require.NoError(t, err)
	root := tree.values.(*finder).path[0].id
	p, err := openPartial(t, overwrite(files, treetest.FileName, int(root)*pageSize+pageHeader+8, native.AppendUint64(nil, root)...))
	require.NoError(t, err)
	require.Error(t, p.LostState)
	require.NotContains(t, comparePartial(t, p, treetest.Deep.LastContent(), ""), paxos.Key("long"))
}

func TestTruncatedTreeKeepsItsStart(t *testing.T) {
	files := treetest.Deep.Last(t)
	p, err := openPartial(t, files.With(treetest.FileName, files[treetest.FileName][:open(t, files).snapshot.length()-pageSize-1]))
	require.NoError(t, err)
	require.Less(t, len(comparePartial(t, p, treetest.Deep.LastContent(), "")), len(treetest.Deep.LastContent().Votes))
}

func TestFlippedBitInJournalIsCorrected(t *testing.T) {
	files, chance := treetest.Deep.Last(t), rand.New(rand.NewPCG(5, 5))
	for round := range 20 {
		name := JournalNames[round%2]
		at := chance.IntN(len(files[name]))
		p, err := openPartial(t, overwrite(files, name, at, files[name][at]^1<<chance.IntN(8)))
		require.NoError(t, err)
		require.NoError(t, p.LostState)
		require.Empty(t, comparePartial(t, p, treetest.Deep.LastContent(), fmt.Sprint(name, at)))
	}
}

func TestDamagedJournalLosesOnlyItsChanges(t *testing.T) {
	files, want := treetest.Deep.Last(t), treetest.Deep.LastContent()
	for _, name := range JournalNames {
		for at := 0; at < len(files[name]); at += sectorSize {
			p, err := openPartial(t, overwrite(files, name, at, []byte(strings.Repeat("x", sectorSize))...))
			require.NoError(t, err)
			require.ErrorContains(t, p.LostState, name)
			require.LessOrEqual(t, len(comparePartial(t, p, want, name)), 8, "a commit has 8 writes")
		}
		p, err := openPartial(t, files.With(name, nil))
		require.NoError(t, err)
		require.ErrorIs(t, p.LostState, MissingJournal(name))
		require.Less(t, len(comparePartial(t, p, want, name)), len(want.Votes)/2)
	}
}

func TestChangeWithLostSectorIsNamed(t *testing.T) {
	files := treetest.Sizes.Snapshots(t)[1]
	p, err := openPartial(t, overwrite(files, JournalNames[0], 2*sectorSize, 0, 0, 0, 0))
	require.NoError(t, err)
	require.Equal(t, []paxos.Key{"b"}, p.DamagedKeys())
	require.Equal(t, []paxos.Key{"b"}, comparePartial(t, p, treetest.Sizes.Content(2), ""))
}
