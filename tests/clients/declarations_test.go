package clients

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// Each dependency on a client that the last release has documented resolves against this tree. The
// Elixir client always comes with the Erlang client of its own release.
func TestReleasedDependencyDeclarationsResolve(t *testing.T) {
	beam.Need(t, beam.Elixir)
	parts.Need(t, parts.History)
	parts.ClientBuilds.SkipIfOmitted(t)
	t.Parallel()
	o := beam.All()[0] // the other has neither git nor rebar3
	tree := o.Dir(t, "../../clients")
	local := strings.NewReplacer(repository, clientsByGit(t), "../paxoskv", tree)
	// run writes a file into a new project, and runs a command there.
	run := func(file, text, line string) string {
		dir := o.Dir(t)
		require.NoError(t, os.Mkdir(dir+"/project", 0o755))
		o.Write(t, dir+"/project/"+file, local.Replace(text))
		out, err := o.Command(dir, 0, "env", "--chdir="+dir+"/project", "sh", "-c", line).CombinedOutput()
		require.NoError(t, err, "%s\n%s", text, out)
		return string(out)
	}

	for _, dependency := range releasedMatches(t, "clients/elixir/README.md", `\{:paxos_kv_client, .*?\}`) {
		project := `defmodule Project do
			use Mix.Project
			def project, do: [app: :project, version: "1.0.0", deps: [` + dependency + `]]
		end`
		require.Contains(t, run("mix.exs", project, "mix do deps.get, deps.tree"), "paxos_kv (../erlang/paxos_kv)")
	}
	for _, config := range releasedMatches(t, "clients/erlang/README.md", `(?s)\{deps, .*?\]\}\.\n`) {
		require.Regexp(t, `paxos_kv.*\(git_subdir repo\)`, run("rebar.config", config, "rebar3 tree"))
	}
}

// releasedMatches returns the distinct matches of a pattern in a file of the last release.
func releasedMatches(t *testing.T, file, pattern string) []string {
	t.Helper()
	text, err := exec.Command("git", "show", release.Commit(t)+":"+file).Output()
	require.NoError(t, err, "%s of the last release", file)
	found := regexp.MustCompile(pattern).FindAllString(string(text), -1)
	require.NotEmpty(t, found, "%s of the last release", file)
	slices.Sort(found)
	return slices.Compact(found)
}
