package archive

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func lineWithValue(value string) Line { return Line{Value: &value} }

func TestDraftOmitsRemovedLines(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	d := NewDraft()
	defer d.Close()
	require.NoError(t, d.Add("kept", lineWithValue("in memory\n")))
	require.NoError(t, d.Add("changed", lineWithValue("old")))
	require.NoError(t, d.Add("deleted", lineWithValue(strings.Repeat("x", maxSpoolMemory))))
	long := strings.Repeat("y", draftBuffer)
	require.NoError(t, d.Add("long", lineWithValue(long)))
	for _, key := range []string{"changed", "deleted", "absent"} {
		d.Remove(key)
	}
	require.NoError(t, d.Add("changed", lineWithValue("new")))

	var out bytes.Buffer
	written, err := d.WriteLines(&out)
	require.NoError(t, err)
	require.Equal(t, 3, written)
	require.Equal(t, `{"value":"in memory\n"}`+"\n"+`{"value":"`+long+`"}`+"\n"+`{"value":"new"}`+"\n", out.String())

	info, err := d.spool.file.Stat()
	require.NoError(t, err)
	require.Zero(t, info.Mode().Perm()&0o077, "other users can read the file")
	names, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, names, "a killed backup would leave the file")
}

func TestDraftReportsMissingDirectory(t *testing.T) {
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "missing"))
	d := NewDraft()
	defer d.Close()
	require.ErrorIs(t, d.Add("large", lineWithValue(strings.Repeat("x", maxSpoolMemory))), ErrNoSpool)
}
