package scripts

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/repo"
)

const (
	sampleParts = "part code '*.go'\npart manual manual\npart nightly\n"
	day         = 24 * time.Hour
)

// repository is a temporary git repository with .ci/selection and sampleParts.
type repository struct {
	t   *testing.T
	dir string
	now time.Time
	env []string
}

// newRepository returns a repository whose only commit is two days old.
func newRepository(t *testing.T) *repository {
	parts.Need(t, parts.History)
	t.Parallel()
	r := &repository{t: t, dir: t.TempDir(), now: time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)}
	script, err := os.ReadFile(repo.Path(".ci/selection"))
	require.NoError(t, err)
	r.write(".ci/selection", string(script))
	r.write(".ci/conditional-parts", sampleParts)
	r.run("git", "init", "-b", "main")
	r.commit("go.mod", "a/a.go", "manual/page.txt")
	r.now = r.now.Add(2 * day)
	return r
}

func (r *repository) run(command ...string) string {
	r.t.Helper()
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Dir = r.dir
	cmd.Env = append([]string{"PATH=" + os.Getenv("PATH"), "GIT_CONFIG_NOSYSTEM=1",
		"GIT_COMMITTER_DATE=" + r.now.Format(time.RFC3339)}, r.env...)
	out, err := cmd.CombinedOutput()
	require.NoError(r.t, err, "%v: %s", command, out)
	return string(out)
}

func (r *repository) write(file, text string) {
	path := filepath.Join(r.dir, file)
	require.NoError(r.t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(r.t, os.WriteFile(path, []byte(text), 0o644))
}

// commit changes some files, an hour after the previous commit.
func (r *repository) commit(files ...string) {
	r.now = r.now.Add(time.Hour)
	for _, file := range files {
		r.write(file, fmt.Sprintln(file, r.now))
	}
	r.run("git", "add", ".")
	r.run("git", "-c", "user.name=test", "-c", "user.email=test", "commit", "--allow-empty", "-m", "change")
}

func (r *repository) changed(paths ...string) []string {
	return strings.Fields(r.run(append([]string{"bash", ".ci/selection", "changed"}, paths...)...))
}

func (r *repository) decisions() string { return r.run("bash", ".ci/selection") }

func TestChangeWithoutBaseIsThatOfOneDay(t *testing.T) {
	r := newRepository(t)
	r.commit("older")
	r.commit("first")
	r.now = r.now.Add(day - 3*time.Hour)
	r.commit("second")
	r.commit("last")
	require.Equal(t, []string{"first", "last", "second"}, r.changed())
}

func TestChangeOfBranchBeginsAtMergeBase(t *testing.T) {
	r := newRepository(t)
	r.commit("shared")
	r.run("git", "switch", "-c", "topic")
	r.commit("first")
	r.run("git", "switch", "main")
	r.commit("beside")
	r.run("git", "switch", "topic")
	r.now = r.now.Add(2 * day)
	r.commit("last")
	require.Equal(t, []string{"first", "last"}, r.changed())

	r.run("git", "update-ref", "refs/remotes/origin/main", "main~2")
	require.Equal(t, []string{"first", "last", "shared"}, r.changed())
	r.env = []string{"CI_BASE=HEAD~1"}
	require.Equal(t, []string{"last"}, r.changed())
}

func TestChangeIncludesUncommittedAndMovedFiles(t *testing.T) {
	r := newRepository(t)
	r.run("git", "mv", "manual/page.txt", "page.txt")
	r.commit()
	r.write("a/a.go", "edited")
	r.write("b/new.go", "added")
	require.ElementsMatch(t, []string{"manual/page.txt", "page.txt", "a/a.go", "b/new.go"}, r.changed())
	require.ElementsMatch(t, []string{"a/a.go", "b/new.go"}, r.changed("*.go"))
}

func TestAllFilesAreChangedIfBaseIsMissing(t *testing.T) {
	r := newRepository(t)
	all := strings.Fields(r.run("git", "ls-files"))
	require.Equal(t, all, r.changed(), "a history of less than a day")
	r.commit()
	require.Empty(t, r.changed())
	r.env = []string{"CI_BASE=" + strings.Repeat("0", 40)}
	require.Equal(t, all, r.changed())
}

func TestPartRunsOnlyIfTouchedOrInFullRun(t *testing.T) {
	r := newRepository(t)
	r.commit("a/a.go", "unrelated")
	require.Regexp(t, `^runs +code +a/a.go has changed .*\nomitted +manual .*\nomitted +nightly .*\n$`, r.decisions())
	r.env = []string{"CI_FULL=true"}
	require.Regexp(t, `^runs +code .*\nruns +manual .*\nruns +nightly .*\n$`, r.decisions())
}

func TestSearchRunsIfAnythingThatItImportsChanges(t *testing.T) {
	r := newRepository(t)
	sources := map[string]string{
		".ci/conditional-parts": "part search $(imports ./search)\n",
		"go.mod":                "module sample\ngo 1.24\n",
		"search/search_test.go": "package search\nimport _ \"sample/a\"\n",
		"a/a.go":                "package a\nimport _ \"sample\"\n",
		"a/nested/nested.go":    "package nested\n",
		"root.go":               "package sample\nimport _ \"embed\"\n//go:embed table.txt\nvar table string\n",
		"table.txt":             "table",
	}
	for file, text := range sources {
		r.write(file, text)
	}
	r.commit()
	r.env = []string{"CI_BASE=HEAD", "GOCACHE=" + t.TempDir(), "GOPATH=" + t.TempDir()}
	for file, verdict := range map[string]string{
		"search/search_test.go": "runs", "search/testdata/seed": "runs", "a/a.go": "runs", "root.go": "runs",
		"table.txt": "runs", "go.mod": "runs", "a/nested/nested.go": "omitted", "README.md": "omitted",
	} {
		r.write(file, sources[file]+"\n")
		require.Regexp(t, "^"+verdict+" +search ", r.decisions(), file)
		r.commit()
	}

	r.write("a/a.go", "package a\nimport _ \"sample/missing\"\n")
	require.Regexp(t, `(?m)^runs +search `, r.decisions(), "the imports are unknown")
}

// After a move, a stale path would silently stop touching its part, and a stale name would omit
// nothing.
func TestTableMatchesRepository(t *testing.T) {
	parts.Need(t, parts.History)
	cmd := exec.Command("bash", "-efc", `imports() { echo "${@%/...}"; }
	part() {
		echo "$1"
		git ls-files --error-unmatch -- "${@:2}" >/dev/null
		[[ $1 != */* ]] || ls -d "${1#mutants:}" >/dev/null
	}
	. .ci/conditional-parts`)
	cmd.Dir = repo.Path(".")
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "correct .ci/conditional-parts: %s", out)
	for _, part := range []parts.Conditional{parts.ClientBuilds, parts.ElixirStore, parts.MiddleOTP, parts.NewestOTP, parts.MixedHosts} {
		require.Contains(t, strings.Fields(string(out)), string(part))
	}
}
