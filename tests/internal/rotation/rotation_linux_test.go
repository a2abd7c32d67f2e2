package rotation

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
	sampleParts = "all_parts=(go.mod)\npart code '*.go'\npart manual manual\n"
	period      = 4
	day         = 24 * time.Hour
)

// repository is a temporary git repository with .ci/rotation and sampleParts.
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
	script, err := os.ReadFile(repo.Path(".ci/rotation"))
	require.NoError(t, err)
	r.write(".ci/rotation", string(script))
	r.write(".ci/rotating-parts", sampleParts)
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
	return strings.Fields(r.run(append([]string{"bash", ".ci/rotation", "changed"}, paths...)...))
}

func (r *repository) decisions() string { return r.run("bash", ".ci/rotation") }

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

func TestUntouchedPartRunsOnceInEachPeriod(t *testing.T) {
	r := newRepository(t)
	r.commit("a/a.go")
	var all string
	for range period {
		r.commit("unrelated")
		all += r.decisions()
	}
	for pattern, count := range map[string]int{
		"runs code a/a.go has changed":        period,
		"runs manual this commit is its turn": 1,
		"omitted manual untouched":            period - 1,
	} {
		require.Equal(t, count, strings.Count(strings.Join(strings.Fields(all), " "), pattern), "%s in\n%s", pattern, all)
	}
}

func TestCommonPathAndFullRunOmitNothing(t *testing.T) {
	r := newRepository(t)
	r.commit()
	require.Regexp(t, `^omitted +code .*\nomitted +manual .*\n$`, r.decisions())
	r.env = []string{"CI_FULL=true"}
	require.Regexp(t, `^runs +code .*\nruns +manual .*\n$`, r.decisions())
	r.env = nil
	r.write("go.mod", "edited")
	require.Regexp(t, `^runs +code +go.mod .*\nruns +manual +go.mod .*\n$`, r.decisions())
}

// After a move, a stale path would silently stop touching its part, and a stale name would omit
// nothing.
func TestTableMatchesRepository(t *testing.T) {
	parts.Need(t, parts.History)
	cmd := exec.Command("bash", "-efc", `part() {
		echo "$1"
		git ls-files --error-unmatch -- "${@:2}" "${all_parts[@]}" >/dev/null
		[[ $1 != */* ]] || ls -d "$1" >/dev/null
	}
	. .ci/rotating-parts`)
	cmd.Dir = repo.Path(".")
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "correct .ci/rotating-parts: %s", out)
	for _, part := range []parts.Rotating{parts.OldReleases, parts.ClientBuilds, parts.ElixirStore, parts.MiddleOTP} {
		require.Contains(t, strings.Fields(string(out)), string(part))
	}
}
