package tree

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/tree/treetest"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

func planOf(t *testing.T, files treetest.Files) *Plan {
	t.Helper()
	plan, err := open(t, files).Plan(func(int64) error { return nil })
	require.NoError(t, err)
	return plan
}

// follow reads all values of an encoded plan. Before each step it truncates the file, and decodes
// the plan and the position again.
func follow(t *testing.T, encoded []byte, files treetest.Files, limit int64) (all []paxos.Write, _ error) {
	fsys, file := place(t, files)
	for position := []byte(nil); ; {
		plan, err := ReadPlan(encoded, fsys, file, dir)
		if err != nil {
			return nil, err
		}
		c := plan.First()
		if position != nil {
			c, err = plan.ReadCursor(position)
			require.NoError(t, err)
		}
		require.NoError(t, file.Truncate(plan.Unread(c)))
		ws, c, err := plan.Next(c, limit)
		if all = append(all, ws...); err != nil || c.IsAtEnd() {
			return all, err
		}
		position = c.Append(nil)
	}
}

func TestPlanReadsEachValueOnce(t *testing.T) {
	for _, h := range treetest.All {
		files, loaded := h.Last(t), 0
		require.NoError(t, open(t, files).Load(func(paxos.Write) { loaded++ }))
		for _, limit := range []int64{0, 5 * pageSize, 1 << 20} {
			all, err := follow(t, planOf(t, files).Append(nil), files, limit)
			require.NoError(t, err)
			require.Len(t, all, loaded)
			slices.SortFunc(all, func(a, b paxos.Write) int { return cmp.Compare(b.Kind, a.Kind) }) // promises last
			want := h.LastContent()
			want.Member = nil
			require.Equal(t, want, treetest.ContentOf(all), "%s, %d bytes", h.Name, limit)
		}
	}
}

func TestPlanDetectsLaterDamage(t *testing.T) {
	all := treetest.Mixed.Snapshots(t)
	files, refused := all[len(all)-1], 0
	plan := planOf(t, files)
	for id := range plan.Pages {
		for _, earlier := range all {
			damaged, old := slices.Clone(files[treetest.FileName]), earlier[treetest.FileName]
			copy(damaged[id*pageSize:][:pageSize], old[min(int(id)*pageSize, len(old)):])
			if plan.leaves.has(id) && !slices.Equal(damaged, files[treetest.FileName]) {
				_, err := follow(t, plan.Append(nil), files.With(treetest.FileName, damaged), 1<<20)
				require.ErrorIs(t, err, fault.ErrDamaged, "page %d", id)
				refused++
			}
		}
	}
	require.Greater(t, refused, 20)

	all = treetest.Sizes.Snapshots(t)
	_, err := follow(t, planOf(t, all[1]).Append(nil), all[0], 0)
	require.ErrorIs(t, err, fault.ErrDamaged, "the last commit was lost")
}

func TestTreeIsWholeWithoutUnusedRanges(t *testing.T) {
	for _, h := range treetest.All {
		plan := planOf(t, h.Last(t))
		fsys, file := place(t, h.Last(t))
		deallocate := func(f vfs.File, ranges []Range) {
			for _, r := range ranges {
				require.NoError(t, f.Deallocate(r.At, r.Length))
			}
		}
		deallocate(file, plan.FreePages())
		for i, name := range JournalNames {
			journal, err := fsys.Open(filepath.Join(dir, name), os.O_RDWR)
			require.NoError(t, err)
			deallocate(journal, plan.ObsoleteSectors(i))
		}
		got, err := readFrom(fsys, file)
		require.NoError(t, err)
		require.Equal(t, h.LastContent(), got)
	}
}

func TestPlanStopsWhenProgressFails(t *testing.T) {
	stop, calls := errors.New("stop"), 0
	_, err := open(t, treetest.Deep.Last(t)).Plan(func(int64) error {
		calls++
		return stop
	})
	require.ErrorIs(t, err, stop)
	require.Equal(t, 1, calls)
}
