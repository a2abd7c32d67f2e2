// Package badvalue damages single values in the data directories of running nodes. The nodes need a
// Limits.Cache of 1, so that they keep no copy in memory.
package badvalue

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// padding keeps the marker of a value out of the sectors of other records.
var padding = strings.Repeat("x", 8<<10)

func markerOf(name string) string { return "marker_of_" + name + "_" }

// Named returns a long text that Damage can find. It has the marker twice, because the boundary of
// a sector may split one.
func Named(name string) string { return padding + strings.Repeat(markerOf(name), 2) + padding }

// Damage waits until each data directory has a value of Named, and changes a bit in its copies.
func Damage(t testing.TB, name string, dirs ...string) {
	t.Helper()
	for _, dir := range dirs {
		expect.Eventually(t, "the value in "+dir, func() bool { return damageCopies(t, name, dir) })
	}
}

// Lose damages a value of Named in all data directories below parent, until isLost reports that no
// node has repaired it from a copy that was still in memory.
func Lose(t testing.TB, name, parent string, isLost func() bool) {
	t.Helper()
	Damage(t, name, Directories(t, parent)...)
	expect.Eventually(t, "a lost value", func() bool {
		damageCopies(t, name, parent)
		return isLost()
	})
}

// Directories returns the sorted data directories below parent.
func Directories(t testing.TB, parent string) (dirs []string) {
	t.Helper()
	entries, err := os.ReadDir(parent)
	require.NoError(t, err)
	for _, e := range entries {
		dirs = append(dirs, filepath.Join(parent, e.Name()))
	}
	return dirs
}

// damageCopies damages the intact copies of a value below dir, and reports whether there was one.
func damageCopies(t testing.TB, name, dir string) (found bool) {
	t.Helper()
	require.NoError(t, filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			var hasCopy bool
			hasCopy, err = damageFile(path, []byte(markerOf(name)))
			found = found || hasCopy
		}
		if errors.Is(err, fs.ErrNotExist) { // the node has removed the file
			return nil
		}
		return err
	}))
	return found
}

func damageFile(path string, marker []byte) (found bool, _ error) {
	content, err := os.ReadFile(path)
	if err != nil || !bytes.Contains(content, marker) {
		return false, err
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return false, err
	}
	for at := bytes.Index(content, marker); at >= 0 && err == nil; at = bytes.Index(content, marker) {
		content[at] ^= 1
		_, err = f.WriteAt(content[at:at+1], int64(at))
	}
	return true, errors.Join(err, f.Close())
}
