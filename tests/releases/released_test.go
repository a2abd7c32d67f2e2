package releases

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// Scripts go on: every command and flag that was released is still taken. A hidden one is enough.
func TestReleasedFlagsAreAccepted(t *testing.T) {
	t.Parallel()
	r := release.Build(t)
	require.Empty(t, untaken(t, r.Program, cluster.Program(t)))
}

// The comparison of flags detects a flag that a program lacks.
func TestReleasedFlagsDetectsMissingFlag(t *testing.T) {
	t.Parallel()
	require.Contains(t, untaken(t, cluster.Program(t), release.Build(t).Program), " --in-memory")
}

var (
	commandInHelp = regexp.MustCompile(`(?m)^  ([a-z]+) {2,}\S`)
	flagInHelp    = regexp.MustCompile(`(?m)^ +(?:-\w, )?(--[a-z-]+)`)
)

// untaken are the commands and flags of a program that another one does not take.
func untaken(t *testing.T, program, by string) (lacks []string) {
	t.Helper()
	said := func(program string, args ...string) string {
		out, _ := exec.Command(program, args...).CombinedOutput() // the text tells
		return string(out)
	}
	commands := []string{""}
	for _, m := range commandInHelp.FindAllStringSubmatch(said(program, "--help"), -1) {
		commands = append(commands, m[1])
	}
	require.Contains(t, commands, "resize")
	for _, command := range commands {
		args := strings.Fields(command)
		help := said(by, append(args, "--help")...)
		if !strings.Contains(strings.ReplaceAll(help, "  ./node ", "  node "), "\n  node "+command) {
			lacks = append(lacks, command)
		}
		for _, m := range flagInHelp.FindAllStringSubmatch(said(program, append(args, "--help")...), -1) {
			flag := m[1]
			if !strings.Contains(help, flag+" ") && strings.Contains(said(by, append(args, flag+"=")...), "unknown flag") {
				lacks = append(lacks, command+" "+flag)
			}
		}
	}
	return lacks
}

// Programs that ask a node by HTTP go on: what the description of a release has is in
// today's, which is tested against the server.
func TestReleasedHTTPAPIIsServed(t *testing.T) {
	const description = "internal/serve/web/openapi.json"
	t.Parallel()
	r := release.Build(t)
	var old, now any
	require.NoError(t, json.Unmarshal([]byte(r.Read(t, description)), &old))
	require.NoError(t, json.Unmarshal([]byte(release.Current().Read(t, description)), &now))
	require.Empty(t, missing(old, now, ""))
	require.NotEmpty(t, missing(now, map[string]any{}, ""))
}

// missing lists what one description has and another lacks.
func missing(old, now any, at string) (lacks []string) {
	switch old := old.(type) {
	case map[string]any:
		now, _ := now.(map[string]any)
		for key, value := range old {
			if key == "additionalProperties" && value == false {
				continue // a schema may be opened
			}
			if there, ok := now[key]; !ok {
				lacks = append(lacks, at+"/"+key)
			} else if !slices.Contains([]string{"info", "summary", "description", "example"}, key) {
				lacks = append(lacks, missing(value, there, at+"/"+key)...)
			}
		}
	case []any:
		now, _ := now.([]any)
		for i, value := range old {
			if !slices.ContainsFunc(now, func(there any) bool { return len(missing(value, there, "")) == 0 }) {
				lacks = append(lacks, fmt.Sprintf("%s/%d", at, i))
			}
		}
	default:
		if !reflect.DeepEqual(old, now) {
			lacks = append(lacks, fmt.Sprintf("%s: %v", at, old))
		}
	}
	return lacks
}

// Erlang and Elixir nodes go on: the clients of the last release pass their own tests with nodes of
// today. The Elixir one uses the Erlang one.
func TestReleasedClientsPassTheirTests(t *testing.T) {
	beam.Need(t, beam.Elixir)
	t.Parallel()
	r := release.Build(t)
	_, nodes, network := erlclient.StartCluster(t)
	o := beam.All()[0]
	dir := o.Dir(t, r.Source+"/clients/erlang", r.Source+"/clients/elixir")
	o.Install(t, clientLibs(r), dir+"/elixir/_build/test/lib")
	env := []string{"PAXOSKV_COOKIE=" + network.Cookie, "PAXOSKV_NODES=" + erlclient.NodeNames(nodes[1:])}
	said := erlclient.Mix(t, o, dir, network, env, "test", "--no-compile", "--no-deps-check")
	require.Regexp(t, `[1-9]\d* tests, 0 failures\n`, said)
	require.NotContains(t, said, "left out")
}

// Dashboards and alerts go on: each metric has its name and labels, unless it has an upgrade step.
// The page that lists them is tested against the server.
func TestReleasedMetricsKeepNamesAndLabels(t *testing.T) {
	metrics := func(t *testing.T, r release.Release) []string {
		page := r.Read(t, "docs/reference/metrics.md")
		return regexp.MustCompile("`paxoskv_[a-z_]+(?:{[a-z,]+})?`").FindAllString(page, -1)
	}
	t.Parallel()
	r := release.Build(t)
	old := metrics(t, r)
	require.Greater(t, len(old), 20)
	_, steps, _ := strings.Cut(release.Current().Read(t, "CHANGELOG.md"), "\n## Unreleased\n")
	_, steps, _ = strings.Cut(steps, "\n### Upgrade steps\n")
	steps, _, _ = strings.Cut(steps, "\n#")
	kept := slices.DeleteFunc(old, func(metric string) bool {
		name, _, _ := strings.Cut(strings.Trim(metric, "`"), "{")
		return strings.Contains(steps, "`"+name+"`")
	})
	require.Subset(t, metrics(t, release.Current()), kept)
}
