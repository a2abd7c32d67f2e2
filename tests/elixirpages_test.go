package tests

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/beam"
	"github.com/paxoskv/paxoskv/tests/cluster"
)

// startElixirClient starts an Elixir node with the client, configured with nodes of the cluster.
func startElixirClient(t *testing.T, o beam.OTP, name string, n beam.Network, nodes ...*cluster.Node) *beam.Node {
	t.Helper()
	dir := o.Dir(t, "../clients/erlang", "../clients/elixir")
	out, err := o.Command(dir, 0, "env", "--chdir="+dir+"/elixir", "mix", "compile").CombinedOutput()
	require.NoError(t, err, "%s", out)
	e := beam.StartElixir(t, o, name, n)
	e.Eval("for path <- Path.wildcard(%q), do: Code.append_path(path)", dir+"/elixir/_build/dev/lib/*/ebin")
	require.Equal(t, ":ignore", e.Eval("PaxosKV.Client.start_link(nodes: %s, wait: 30_000)", strings.ReplaceAll(erlangList(nodes), "'node", ":'node")))
	return e
}

var inTable = regexp.MustCompile("`([^`]+)`")

// bar stands for one that parts no cells.
const bar = "\x00"

// column has the code in each cell of a column, of the tables on a page that have it.
func column(t *testing.T, page, title string) (cells [][]string) {
	t.Helper()
	text, err := os.ReadFile(page)
	require.NoError(t, err)
	at := -1
	for line := range strings.Lines(string(text)) {
		row := strings.Split(strings.ReplaceAll(line, `\|`, bar), "|")
		switch {
		case strings.HasPrefix(line, "| ---"):
		case !strings.HasPrefix(line, "|"):
			at = -1
		case at < 0:
			at = slices.IndexFunc(row, func(cell string) bool { return strings.TrimSpace(cell) == title })
		case at < len(row):
			var cell []string
			for _, code := range inTable.FindAllStringSubmatch(row[at], -1) {
				cell = append(cell, strings.ReplaceAll(code[1], bar, "|"))
			}
			cells = append(cells, cell)
		}
	}
	require.NotEmpty(t, cells, "%s has no column %s", page, title)
	return cells
}

// What the page for people who know the calls says, can be said.
func TestDocumentedElixirCallsWork(t *testing.T) {
	beam.Need(t, beam.Elixir)
	t.Parallel()
	_, nodes, network := mapped(t)
	o := beam.All()[0]
	elixir := startElixirClient(t, o, "elixir@127.0.0.1", network, nodes...)
	require.Equal(t, ":ok", elixir.Eval("PaxosKV.Client.start_bucket(:jobs)"))
	erlang := startErlangClient(t, o, "erlang@127.0.0.1", network, nodes...)
	for title, e := range map[string]*beam.Node{"Elixir": elixir, "Erlang": erlang} {
		for _, code := range slices.Concat(column(t, "../docs/beam.md", title)...) {
			if !strings.HasPrefix(code, "mix ") { // TestMixTaskRunsCluster runs that
				require.Regexp(t, `^:?ok$|^{:?ok, ?:?(me|true)}$|^true$`, e.Eval("%s", code), code)
			}
		}
	}
	require.Equal(t, ":quorum_reached", elixir.Eval("receive do told -> told end"))
	require.Equal(t, "true", elixir.Eval("GenServer.call({PaxosKV.Cluster, :\"%s\"}, :quorum)", nodes[0].Name))
}
