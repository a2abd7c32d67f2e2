package access

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"
)

func newToken(t *testing.T, name string, rights ...string) (secret string, g Grant) {
	secret, g, err := NewToken(name, rights)
	require.NoError(t, err)
	return secret, g
}

func TestRightsAreReadAsTheyArePrinted(t *testing.T) {
	for text, want := range map[string]Right{
		"read:*/*":                {Read, Scope{}},
		"write:B/*":               {Write, Scope{Bucket: "B"}},
		"read:*/a/b:*":            {Read, Scope{Prefix: "a/b:"}},
		"write:%2A%2F/%20%23%2A*": {Write, Scope{"*/", " #*"}},
	} {
		got, err := ParseRight(text)
		require.NoError(t, err)
		require.Equal(t, want, got)
		require.Equal(t, text, got.String())
	}
	for _, text := range []string{"read", "admin:*/*", "read:*", "read:B", "read:/*", "read:B/a", "read:B*/*", "read:B/50%*", "read:B/\xe9*", "read:B/*,write:B/*"} {
		_, err := ParseRight(text)
		require.Error(t, err, text)
	}
}

func TestTruncatedFileGrantsNoMore(t *testing.T) {
	_, g := newToken(t, "shop", "write:PaxosKV/shop/*", "read:*/shared/*")
	line := g.String()
	for end := range len(line) {
		grants, _ := parse([]byte(line[:end]))
		require.Subset(t, g.Rights, grants[g.hash].Rights, line[:end])
	}
}

func TestFileIsReadAsEditorsSaveIt(t *testing.T) {
	_, a := newToken(t, "a", "write:PaxosKV/é/*")
	_, b := newToken(t, "a", "read:*/*")
	clean := "# teams\n" + strings.Replace(a.String(), "%C3%A9", "é", 1) + " # a comment\n\n" + b.String()
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(clean)
	require.NoError(t, err)
	for _, file := range []string{clean, "\uFEFF" + clean + "\n", strings.ReplaceAll(clean, "\n", "\r\n"), strings.ReplaceAll(clean, "\n", "\r"),
		strings.ReplaceAll(clean, " ", "\t"), strings.ReplaceAll(clean, " ", "\u00a0"), utf16} {
		grants, err := parse([]byte(file))
		require.NoError(t, err, file)
		require.Equal(t, map[hash]Grant{a.hash: a, b.hash: b}, grants)
	}
}

func TestInvalidFileNamesItsLineAndNoSecret(t *testing.T) {
	secret, g := newToken(t, "a", "read:*/*")
	for file, want := range map[string]string{
		" \n":                             "empty",
		"\na " + secret + " read:*/*":     "line 2: .*NAME sha256:HASH",
		g.String() + "\n" + g.String():    "line 2: .*hash.* of a",
		"\x1b[32m# teams\x1b[0m":          "line 1 .*invisible.*U[+]001B",
		g.String() + " write:B/a\u200b/*": "line 1 .*invisible.*U[+]200B",
		g.String() + " write:B":           `line 1: "write:B".*right`,
	} {
		_, err := parse([]byte(file))
		require.Error(t, err)
		require.Regexp(t, want, err.Error())
		require.NotContains(t, err.Error(), secret)
	}
}

func TestReloadRevokesOnlyChangedTokens(t *testing.T) {
	path := filepath.Join(t.TempDir(), "access")
	_, err := Load(path)
	require.ErrorIs(t, err, os.ErrNotExist)
	keptSecret, kept := newToken(t, "kept", "read:*/*")
	changedSecret, changed := newToken(t, "changed", "write:*/*")
	require.NoError(t, os.WriteFile(path, []byte(kept.String()+"\n"+changed.String()), 0o600))
	f, err := Load(path)
	require.NoError(t, err)
	keptToken, changedToken := f.Find(keptSecret), f.Find(changedSecret)

	changed.Rights = kept.Rights
	require.NoError(t, os.WriteFile(path, []byte(kept.String()+"\n"+changed.String()), 0o600))
	_, err = f.reload()
	require.NoError(t, err)
	require.NoError(t, keptToken.Valid.Err())
	require.Error(t, changedToken.Valid.Err())
	require.Equal(t, kept.Rights, f.Find(changedSecret).Rights)

	require.NoError(t, os.Remove(path))
	_, err = f.reload()
	require.Error(t, err)
	require.Same(t, keptToken, f.Find(keptSecret))
}
