//go:build linux

package chaos

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/chaos/internal/preload"
	"github.com/paxoskv/paxoskv/tests/support/hooks"
	"github.com/paxoskv/paxoskv/tests/support/overlay"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// build builds programs with edits and the hooks, into a folder.
func build(t *testing.T, dir string, edits []overlay.Edit, programs ...string) {
	t.Helper()
	list, err := overlay.Write(dir, "../..", slices.Concat(hooks.Edits, preload.Edits(t), edits))
	require.NoError(t, err)
	out, err := exec.Command("go", append([]string{"build", "-ldflags=-w", "-overlay", list, "-o", dir}, programs...)...).CombinedOutput()
	require.NoError(t, err, "%s", out)
}

// The hooks change the standard library, so the first build compiles every package again.
func TestBuildWithHooks(t *testing.T) {
	parts.Long(t)
	build(t, t.TempDir(), nil, "./cmd/agent", "../../cmd/node", "./planned/app")
}

// sector is the unit of a power cut, in bytes.
const sector = 512

// powerCut undoes the writes to the files of a folder that were not synced, after the
// node was killed. It returns the number of sectors that it changed.
func powerCut(dir, journals string, r *rand.Rand) (sectors int, err error) {
	all := r.IntN(2) == 0
	err = filepath.WalkDir(journals, func(path string, _ fs.DirEntry, err error) error {
		file, ok := strings.CutSuffix(path, hooks.JournalSuffix)
		if err != nil || !ok {
			return err
		}
		journal, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		n, err := takeBack(filepath.Join(dir, filepath.Base(file)), journal, func() bool { return all || r.IntN(2) == 0 })
		sectors += n
		if errors.Is(err, fs.ErrNotExist) { // it was renamed, which is done after all of it was synced
			err = nil
		}
		return errors.Join(err, os.Remove(path))
	})
	return sectors, err
}

// takeBack restores the old contents of the sectors that lost chooses, from the first
// journal entry for each.
func takeBack(path string, journal []byte, lost func() bool) (n int, err error) {
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	seen := make(map[int64]bool)
	for len(journal) >= 16 {
		offset, length := binary.LittleEndian.Uint64(journal), binary.LittleEndian.Uint64(journal[8:])
		if uint64(len(journal)-16) < length {
			break // the node was killed while it wrote this entry, before the write itself
		}
		before := journal[16 : 16+length]
		journal = journal[16+length:]
		for at := int64(offset); len(before) > 0; {
			part := before[:min(int64(len(before)), sector-at%sector)]
			if !seen[at] {
				seen[at] = true
				if lost() {
					n++
					if _, err := file.WriteAt(part, at); err != nil {
						return n, err
					}
				}
			}
			at, before = at+int64(len(part)), before[len(part):]
		}
	}
	return n, nil
}
