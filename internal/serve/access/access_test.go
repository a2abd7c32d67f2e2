package access

import (
	"log/slog"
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

// load returns a File with a text.
func load(t *testing.T, text string) *File {
	path := filepath.Join(t.TempDir(), "access")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	f, err := Load(path)
	require.NoError(t, err, text)
	return f
}

// edit replaces the text of a File, and polls it a number of times.
func edit(t *testing.T, f *File, text string, polls int) {
	require.NoError(t, os.WriteFile(f.source.Path, []byte(text), 0o600))
	poll(f, polls)
}

func poll(f *File, times int) {
	for range times {
		f.poll(slog.New(slog.DiscardHandler))
	}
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
		grants, _ := parse(line[:end])
		require.Subset(t, g.Rights, grants[g.hash].Rights, line[:end])
	}
}

func TestFileIsReadAsEditorsSaveIt(t *testing.T) {
	aSecret, a := newToken(t, "a", "write:PaxosKV/é/*")
	bSecret, b := newToken(t, "a", "read:*/*")
	clean := "# teams\n" + strings.Replace(a.String(), "%C3%A9", "é", 1) + " # a comment\n\n" + b.String()
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(clean)
	require.NoError(t, err)
	for _, file := range []string{clean, "\uFEFF" + clean + "\n", strings.ReplaceAll(clean, "\n", "\r\n"), strings.ReplaceAll(clean, "\n", "\r"),
		strings.ReplaceAll(clean, " ", "\t"), strings.ReplaceAll(clean, " ", "\u00a0"), utf16} {
		f := load(t, file)
		require.Equal(t, a, f.Find(aSecret).Grant, file)
		require.Equal(t, b, f.Find(bSecret).Grant, file)
	}
}

func TestInvalidFileNamesItsLineAndNoSecret(t *testing.T) {
	secret, g := newToken(t, "a", "read:*/*")
	for file, want := range map[string]string{
		"\na " + secret + " read:*/*":     "line 2: .*NAME sha256:HASH",
		g.String() + "\n" + g.String():    "line 2: .*hash.* of a",
		"\x1b[32m# teams\x1b[0m":          "line 1: .*invisible.*U[+]001B",
		g.String() + " write:B/a\u200b/*": "line 1: .*invisible.*U[+]200B",
		g.String() + " write:B":           `line 1: "write:B".*right`,
	} {
		_, err := parse(file)
		require.Error(t, err)
		require.Regexp(t, want, err.Error())
		require.NotContains(t, err.Error(), secret)
	}
}

func TestReloadRevokesOnlyChangedTokens(t *testing.T) {
	keptSecret, kept := newToken(t, "kept", "read:*/*")
	changedSecret, changed := newToken(t, "changed", "write:*/*")
	f := load(t, kept.String()+"\n"+changed.String())
	keptToken, changedToken := f.Find(keptSecret), f.Find(changedSecret)

	edit(t, f, "", 1) // an editor has truncated the file, and is about to write it
	changed.Rights = kept.Rights
	edit(t, f, kept.String()+"\n"+changed.String(), 2)
	require.NoError(t, keptToken.Valid.Err())
	require.Error(t, changedToken.Valid.Err())
	require.Equal(t, kept.Rights, f.Find(changedSecret).Rights)
}

func TestTokenWithoutValidLineIsRevoked(t *testing.T) {
	keptSecret, kept := newToken(t, "kept", "read:*/*")
	secret, removed := newToken(t, "removed", "write:*/*")
	for _, c := range []struct{ text, problem string }{
		{"", "^$"},
		{"mistyped\n" + kept.String(), "line 1"},
		{kept.String() + "\n" + removed.String() + " write:B", "line 2"},
	} {
		f := load(t, kept.String()+"\n"+removed.String())
		token := f.Find(secret)
		edit(t, f, c.text, 2)
		require.Nil(t, f.Find(secret), c.text)
		require.Error(t, token.Valid.Err())
		require.Equal(t, c.text != "", f.Find(keptSecret) != nil)
		require.Regexp(t, c.problem, f.Status()[0].Rejected)
	}
}

func TestDeletedFileRevokesAllTokensUntilItReturns(t *testing.T) {
	secret, g := newToken(t, "a", "read:*/*")
	f := load(t, g.String())
	require.NoError(t, os.Remove(f.source.Path))
	poll(f, 2)
	require.Nil(t, f.Find(secret))
	require.NotEmpty(t, f.Status()[0].Rejected)
	_, err := Load(f.source.Path)
	require.ErrorIs(t, err, os.ErrNotExist)

	edit(t, f, g.String(), 2)
	require.NotNil(t, f.Find(secret))
	require.Empty(t, f.Status()[0].Rejected)
}
