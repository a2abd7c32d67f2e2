package command

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/markdown"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	"github.com/paxoskv/paxoskv/tests/support/repo"
)

// writeArchivePages runs the step of .ci/release that adds the pages to an archive in dir.
func writeArchivePages(dir string) (string, error) {
	out, err := exec.Command(repo.Path(".ci/release-pages"), dir, "0123abc").CombinedOutput()
	return string(out), err
}

func TestArchivePagesLinkToOwnManualAndToRepositoryAtCommit(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	out, err := writeArchivePages(dir)
	require.NoError(t, err, out)
	const repository = "](https://github.com/paxoskv/paxoskv/blob/0123abc/"
	for page, links := range map[string][]string{
		"README.md":                {"](docs/README.md)", repository + "README.md)"},
		"CHANGELOG.md":             {"](docs/"},
		"docs/README.md":           {"](operating/install.md)", repository + "clients/erlang/README.md)"},
		"docs/operating/backup.md": {"](../reference/backup.md)"},
	} {
		text, err := os.ReadFile(filepath.Join(dir, page))
		require.NoError(t, err)
		for _, link := range links {
			require.Contains(t, string(text), link, page)
		}
		require.NotRegexp(t, `0123abc/(https:|docs/|\.\.)`, string(text), page)
	}
}

func TestDanglingLinkInArchiveFailsRelease(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(dir, "deploy"), 0o755))
	page := "[a](gone1.md#b)\n![a](gone2.md 'b')\n[a]: gone3.md\n<img src=\"gone4.md\">\n" +
		"[a](../README.md#b) [a](#b) [a](https://example.com) `Get[int](ctx)`\n```go\nGet[int](ctx)\n```\n"
	require.NoError(t, os.WriteFile(filepath.Join(dir, "deploy", "notes.md"), []byte(page), 0o644))
	out, err := writeArchivePages(dir)
	require.Error(t, err)
	require.Regexp(t, `^(.*deploy/notes\.md .* gone\d\.md[^#\n]*\n){4}$`, out)
}

// The first command of the README starts the shell in which the second block is typed.
func TestCommandsOfArchiveReadmeWork(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	dir := t.TempDir()
	out, err := writeArchivePages(dir)
	require.NoError(t, err, out)
	require.NoError(t, os.Symlink(cluster.Program(t), filepath.Join(dir, "paxoskv")))
	readme := markdown.Read(t, filepath.Join(dir, "README.md"))
	cmd := exec.Command("sh", "-ec", readme.Block("sh"))
	cmd.Env = append(parts.Environ(), "HOME="+dir, fmt.Sprint("ERL_EPMD_PORT=", ports.One(t)))
	cmd.Dir, cmd.Stdin = dir, strings.NewReader(readme.Block("text"))
	replies, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", replies)
	require.Contains(t, string(replies), `{ok,<<"fast">>}`)
}
