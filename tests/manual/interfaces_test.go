package manual_test

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/markdown"
)

// Each column of the table of operations names exactly what its interface offers. So an operation
// that is added to one interface needs a row, which shows the gaps in the others.
func TestOperationsTableMatchesInterfaces(t *testing.T) {
	const (
		beamHandles = "unwatch unsubscribe wait_for_quorum wait_for_bucket start_bucket connect "
		// beamVariants return a part of the result of a function in the table.
		beamVariants = "pid node ping nodes_and_cluster_size "
	)
	rows := markdown.Read(t, root+"/docs/reference/interfaces.md").Table("Operations")
	for name, c := range map[string]struct {
		column  string
		offered []string
		// unlisted are no operations of the store: they manage a node, a handle or a subscription,
		// or are deprecated.
		unlisted string
	}{
		"Store": {"`Store`", methodsOf[*paxoskv.Store](),
			"Bucket WithValue WaitForBucket WaitForQuorum Close Done Err Handler WritableHandler WhereisSingleton Config ProcessByName"},
		"Servers": {"`Servers`", methodsOf[paxoskv.Servers](),
			"DecodeMessage Unwatch UnwatchAll UnwatchPrefix UnwatchPresence Unsubscribe StartBucket Connect"},
		"Erlang": {"Erlang and Elixir", erlangFunctions(t), beamHandles + beamVariants + "fold_keys keys_after has_quorum"},
		"Elixir": {"Erlang and Elixir", elixirFunctions(t), beamHandles + beamVariants + "stream_keys child_spec start_link"},
		"HTTP":   {"HTTP", routes(t), ""},
		"command": {"`paxoskv`", commands(t),
			"node pid entity doctor local rename token bucket connect disconnect kill spawn"},
	} {
		t.Run(name, func(t *testing.T) {
			documented := strings.Fields(c.unlisted)
			for _, row := range rows {
				documented = append(documented, markdown.Code(row[c.column])...)
			}
			require.Equal(t, distinct(c.offered), distinct(documented))
		})
	}
}

func distinct(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

func methodsOf[T any]() (names []string) {
	for method := range reflect.TypeFor[T]().Methods() {
		names = append(names, method.Name)
	}
	return names
}

// matches returns the first group of each match of a pattern.
func matches(text, pattern string) (groups []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		groups = append(groups, m[1])
	}
	return groups
}

func readSource(t *testing.T, path string) string {
	source, err := os.ReadFile(filepath.Join(root, path))
	require.NoError(t, err)
	return string(source)
}

func erlangFunctions(t *testing.T) []string {
	source := readSource(t, "clients/erlang/paxos_kv/src/paxos_kv.erl")
	return matches(strings.Join(matches(source, `(?ms)^-export\(\[(.*?)\]\)`), ","), `(\w+)/\d`)
}

// elixirFunctions returns the functions of PaxosKV.Client, without the variants that end in ! or ?.
func elixirFunctions(t *testing.T) []string {
	return matches(readSource(t, "clients/elixir/lib/paxos_kv/client.ex"), `(?m)^  def (\w+)[(,]`)
}

// routes returns the operations of the OpenAPI file below /v1, except for that file itself.
func routes(t *testing.T) (all []string) {
	api := readOpenAPI(t)
	for path := range api.at(api, "paths") {
		for method := range api.at(api, "paths", path) {
			if strings.HasPrefix(path, "/v1/") && path != "/v1/openapi.json" && api.at(api, "paths", path, method) != nil {
				all = append(all, strings.ToUpper(method)+" "+path)
			}
		}
	}
	return all
}

// commands returns the commands in the table of cli.md, which is generated from the program.
func commands(t *testing.T) (names []string) {
	for _, row := range markdown.Read(t, root+"/docs/reference/cli.md").Table("Commands") {
		names = append(names, matches(row["Command"], "^`(?:paxoskv )?((?:kv )?[a-z]+)")...)
	}
	return names
}
