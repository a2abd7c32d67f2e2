package clients

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/markdown"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

const recipesPage = "../../docs/recipes.md"

// startElixirClient starts an Elixir node with the client, configured with nodes of the cluster.
func startElixirClient(t *testing.T, o beam.OTP, name string, n beam.Network, nodes ...*cluster.Node) *beam.Node {
	t.Helper()
	libs := o.Output(t, erlclient.MixLibs)
	e := beam.StartElixir(t, o, name, n)
	e.Eval("for path <- Path.wildcard(%q), do: Code.append_path(path)", libs+"/*/ebin")
	require.Equal(t, ":ignore", e.Eval("PaxosKV.Client.start_link(nodes: %s, wait: 30_000)", strings.ReplaceAll(erlclient.List(nodes), "'node", ":'node")))
	return e
}

// The Elixir code of the recipes works, and the keys that it creates can be read over HTTP.
func TestDocumentedTasksWorkFromElixirAndHTTP(t *testing.T) {
	beam.Need(t, beam.Elixir)
	t.Parallel()
	c, nodes := cluster.Start(t, 3, cluster.Setup{EPMD: true, Silence: expect.ProductSilence}) // as cmd/node
	e := startElixirClient(t, beam.All()[0], "tasks@127.0.0.1", erlclient.Network(c), nodes...)
	e.Eval(`defmodule MyApp.Leader do
		use Agent
		def start_link(_), do: Agent.start_link(fn -> 0 end)
	end`)
	at := fmt.Sprintf("localhost:%d", ports.Free(t, 1)[0])
	c.StartShell(4, "--http", at)

	var examples []string
	for _, table := range []string{"Basic operations", "Write-once keys and terms"} {
		for _, task := range markdown.Read(t, recipesPage).Table(table) {
			examples = append(examples, markdown.Code(task["Elixir"])...)
		}
	}
	page, err := os.ReadFile(recipesPage)
	require.NoError(t, err)
	for _, m := range regexp.MustCompile("(?s)```elixir\n(.*?)```").FindAllSubmatch(page, -1) {
		examples = append(examples, string(m[1]))
	}
	for _, code := range examples {
		require.Regexp(t, `^(:ok|{:ok, .*})$`, e.Eval("alias PaxosKV.Client; %s", code), code)
	}
	for _, name := range []string{"PaxosKV.Client.Singleton, :leader", "PaxosKV.Client.Names, :tally"} {
		expect.Eventually(t, name+" is found", func() (bool, any) {
			return e.Eval("is_pid(GenServer.whereis({:via, %s}))", name) == "true", nil
		})
	}

	web := cluster.NewSite(t, "http://"+at)
	for _, key := range []string{"color", "job", "owner", "lease", "{paxos_kv_singleton,leader}", "{paxos_kv_names,tally}"} {
		web.Says("/v1/key?key="+key, http.StatusOK, `"found":true`)
	}
	web.Says("/v1/kv/app/hosts", http.StatusOK, "10.0.0.7")
	for range 2 { // the registration returns after a loss
		expect.Eventually(t, "the registration", func() bool { return e.Eval(`PaxosKV.Client.delete_key("workers/7")`) == ":ok" })
	}
	web.Says("/v1/kv/printer", http.StatusOK, "tasks@127.0.0.1")
	web.Says("/v1/keys", http.StatusOK, `"key":"color"`)
}
