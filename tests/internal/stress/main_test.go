package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/repo"
)

func write(t *testing.T, file string, lines ...string) {
	require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
	require.NoError(t, os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o644))
}

func runGit(t *testing.T, commands ...string) {
	for _, command := range commands {
		_, err := git(strings.Fields("-c user.name=test -c user.email=test@example.com -c commit.gpgsign=false " + command)...)
		require.NoError(t, err)
	}
}

func TestSelectsWhatBranchAddsOrChanges(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "a/a_test.go", "package a", "const limit = 1", "func TestEdited() {}", "func TestCommented() {\nf()\n}")
	write(t, "a/user_test.go", "package a", "func TestUser() { helper() }", "func helper() { f(limit) }", "func TestSame() {}")
	write(t, "old/old_test.go", "package old", "func TestMoved() {}", "func TestDeleted() {}")
	runGit(t, "init -q -b main", "add .", "commit -qm base", "checkout -qb branch", "rm -qr old")
	write(t, "a/a_test.go", "package a", "const limit = 2", "func TestEdited() { f() }", "func TestCommented() {\n// why\nf()\n}")
	runGit(t, "commit -qam edit")
	write(t, "new dir/b_test.go", "package b", "func TestMoved() {}", "func TestUntracked() {}", "func TestMain() {}")
	write(t, "clients/elixir/test/lock_test.exs")

	tests, err := changedTests("main")
	require.NoError(t, err)
	require.Equal(t, testsByDir{"a": {"TestEdited", "TestUser"}, "new dir": {"TestUntracked"}, "old": nil,
		"tests/clients": {"TestElixirClientSuitePasses"}}, tests)
}

func TestRareFailureFailsTheRun(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "go.mod", "module sample")
	write(t, "a_test.go", "package a", `import "testing"`, "var runs int",
		`func TestRare(t *testing.T) { runs++; if runs == 5 { t.Error("fifth run") } }`,
		`func TestRareUnselected(t *testing.T) { t.Fail() }`)
	var console strings.Builder
	require.NoError(t, stress(testsByDir{".": {"TestRare"}}, 4, &console), &console)
	require.Error(t, stress(testsByDir{".": {"TestRare"}}, 5, &console))
	require.Contains(t, console.String(), "fifth run")
}

func TestBEAMSuitesExist(t *testing.T) {
	declarations, err := declarationsIn(repo.Path("tests/clients"))
	require.NoError(t, err)
	for dir, test := range beamSuites {
		require.DirExists(t, repo.Path(dir))
		require.True(t, slices.ContainsFunc(declarations, func(d declaration) bool { return d.names[0] == test }), test)
	}
}
