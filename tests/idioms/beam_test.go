package idioms

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
)

// beamSuites are the tables in testdata, each in the module with the suffix _idioms.
var beamSuites = []string{"gen_server", "backlog", "gen_statem", "sys", "agent"}

func TestBEAM(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, members, network := erlclient.StartCluster(t)
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		t.Parallel()
		caller := erlclient.Start(t, o, "caller"+o.Release+"@127.0.0.1", network, members...)
		other := erlclient.Start(t, o, "other"+o.Release+"@127.0.0.1", network, members...)
		loadModules(t, o, caller, other)

		chosen := modes
		if o == beam.Ends()[1] { // tests/clients has what depends on the release of OTP
			chosen = append(slices.Clone(modes), keyed, message)
		}
		var all []expectation
		for _, suite := range beamSuites {
			idioms := listIdioms(t, caller, suite)
			for _, i := range idioms {
				all = append(all, i.expectation)
			}
			t.Run(suite, func(t *testing.T) {
				if suite == "agent" {
					loadElixir(t, o, caller, other)
				}
				for _, i := range idioms {
					t.Run(i.name, func(t *testing.T) { i.run(t, chosen, caller, other) })
				}
			})
		}
		t.Run("manual", func(t *testing.T) { requireListed(t, "Erlang and Elixir", all) })
	})
}

// beamIdiom is a row of a table in testdata.
type beamIdiom struct {
	suite, name string
	expectation
}

func listIdioms(t *testing.T, n *beam.Node, suite string) (idioms []beamIdiom) {
	for _, row := range parseRows[[3][]string](t, n.Eval("idiom_runner:list(%s_idioms)", suite)) {
		i := beamIdiom{suite, row[0][0], expectation{want: row[0][1]}}
		if d := row[1]; len(d) > 0 {
			i.differs = &difference{scope(d[0]), d[1], d[2]}
		}
		if d := row[2]; len(d) > 0 {
			i.repeatable = &repeatableDifference{topic: d[1], wants: d[2:]}
			for name := range strings.SplitSeq(strings.Trim(d[0], "[]"), ",") {
				i.repeatable.modes = append(i.repeatable.modes, mode(name))
			}
		}
		idioms = append(idioms, i)
	}
	require.NotEmpty(t, idioms)
	return idioms
}

// run runs the idiom in the chosen modes at once.
func (i beamIdiom) run(t *testing.T, chosen []mode, caller, other *beam.Node) {
	results, list := make(map[mode]string), strings.ReplaceAll(fmt.Sprint(chosen), " ", ",")
	text := caller.Eval("idiom_runner:run(%s_idioms, %q, %s, '%s')", i.suite, i.name, list, other.Name)
	for _, row := range parseRows[[]string](t, text) {
		results[mode(row[0])] = row[1]
	}
	for _, m := range chosen {
		i.check(t, m, results[m])
	}
}

// parseRows parses lists of ASCII strings, which Erlang prints as JSON does.
func parseRows[Row any](t *testing.T, text string) (rows []Row) {
	require.NoError(t, json.Unmarshal([]byte(text), &rows), text)
	return rows
}

// loadModules adds the modules of testdata to the code path of nodes.
func loadModules(t *testing.T, o beam.OTP, nodes ...*beam.Node) {
	tables, err := filepath.Glob("testdata/*_idioms.erl")
	require.NoError(t, err)
	require.Len(t, tables, len(beamSuites), "beamSuites must list each table")

	dir := o.Output(t, beam.Build{Sources: []string{"testdata"}, Script: "erlc -o out testdata/*.erl"})
	for _, n := range nodes {
		n.Eval("true = code:add_patha(%q)", dir)
	}
}

// loadElixir adds Elixir's standard library to Erlang nodes, which saves two further VMs.
func loadElixir(t *testing.T, o beam.OTP, nodes ...*beam.Node) {
	beam.Need(t, beam.Elixir)
	dir, err := o.Command(o.Dir(t), 0, "elixir", "-e", "IO.write(:code.lib_dir(:elixir))").Output()
	require.NoError(t, err)
	for _, n := range nodes {
		n.Eval("true = code:add_path(%q)", string(dir)+"/ebin")
	}
}
