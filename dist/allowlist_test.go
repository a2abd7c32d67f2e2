package dist

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// allowFile is a Wire with an allow file that the test polls itself.
type allowFile struct {
	*Wire
	t     *testing.T
	watch allowFileWatch
	lines strings.Builder
}

func newAllowFile(t *testing.T, text string, o Options) (*allowFile, error) {
	o.Cookie, o.AllowFile = "secret", filepath.Join(t.TempDir(), "allow")
	require.NoError(t, os.WriteFile(o.AllowFile, []byte(text), 0o600))
	w, err := New(o)
	if err != nil {
		return nil, err
	}
	t.Cleanup(w.Stop)
	f := &allowFile{Wire: w, t: t, watch: w.newAllowFileWatch()}
	w.log = slog.New(slog.NewTextHandler(&f.lines, nil))
	return f, nil
}

// write replaces the file, and polls it a number of times.
func (f *allowFile) write(text string, polls int) {
	require.NoError(f.t, os.WriteFile(f.opts.AllowFile, []byte(text), 0o600))
	for range polls {
		f.pollAllowFile(&f.watch)
	}
}

func TestAllowFileAcceptsCommonFormats(t *testing.T) {
	for _, text := range []string{
		"a@h,db*@h",
		"\uFEFFa@h\r\ndb*@h\r\n",
		"a@h # the first\rdb*@h\r",
		"# c@h\n a@h # the first\n\n'db*@h',\nv6@::1\n",
		"\xff\xfea\x00@\x00h\x00\r\x00\n\x00d\x00b\x00*\x00@\x00h\x00",
	} {
		f, err := newAllowFile(t, text, Options{AllowNodes: []string{"fixed@h"}})
		require.NoError(t, err, "%q", text)
		for name, allowed := range map[string]bool{"a@h": true, "db7@h": true, "fixed@h": true, "c@h": false} {
			require.Equal(t, allowed, f.allows(name), "%s in %q", name, text)
		}
	}
}

func TestInvalidAllowFileFailsTheStart(t *testing.T) {
	_, err := newAllowFile(t, "# nobody\n", Options{})
	require.ErrorIs(t, err, ErrOptions)
	require.ErrorContains(t, err, "lists no node")
	_, err = New(Options{Cookie: "secret", AllowFile: filepath.Join(t.TempDir(), "absent")})
	require.ErrorIs(t, err, os.ErrNotExist)
}

func TestAllowFileAdmitsOnlyItsValidLines(t *testing.T) {
	for text, want := range map[string]struct{ allowed, cause string }{
		"":                        {"", "lists no node"},
		"# nobody\n":              {"", "lists no node"},
		"a@host\nb":               {"a@host", "line 2"},
		"b@\na@host\nc@host":      {"a@host c@host", "line 1"},
		"a@host\nremoved: b@host": {"a@host", "line 2"},
		"a@host:9100\n":           {"", "line 1"},
		"a@*\n":                   {"", "line 1"},
		"a@host\n\x00\x00":        {"a@host", "line 2"},
		strings.Repeat("a@host\n", maxAllowFileBytes/4): {"", "larger than"},
	} {
		f, err := newAllowFile(t, "a@host\nb@host\n", Options{})
		require.NoError(t, err)
		f.write(text, 4)
		for _, name := range []string{"a@host", "b@host", "c@host"} {
			require.Equal(t, strings.Contains(want.allowed, name), f.allows(name), "%s in %.40q", name, text)
		}
		require.Equal(t, 1, strings.Count(f.lines.String(), want.cause), f.lines.String())
		require.Contains(t, f.Files()[0].Rejected, want.cause)
	}
}

func TestDeletedAllowFileLeavesOnlyFixedNodes(t *testing.T) {
	f, err := newAllowFile(t, "a@h\n", Options{AllowNodes: []string{"fixed@h"}})
	require.NoError(t, err)
	require.NoError(t, os.Remove(f.opts.AllowFile))
	f.pollAllowFile(&f.watch)
	require.True(t, f.allows("a@h"), "an editor may be replacing the file")
	f.pollAllowFile(&f.watch)
	require.False(t, f.allows("a@h"))
	require.True(t, f.allows("fixed@h"))

	f.write("a@h\n", 2)
	require.True(t, f.allows("a@h"))
	require.Empty(t, f.Files()[0].Rejected)
}

func TestAllowFileAppliesOnceItIsStable(t *testing.T) {
	f, err := newAllowFile(t, "a@h\nb@h\n", Options{})
	require.NoError(t, err)
	f.write("a@h\n", 1)
	require.True(t, f.allows("b@h"), "the file may be being written")
	f.write("a@h\nc@h", 2)
	require.False(t, f.allows("b@h"))
	require.True(t, f.allows("c@h"))
}
