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

const termsPage = "../../docs/reference/erlang-terms.md"

// startElixirClient starts an Elixir node with the client, configured with nodes of the cluster.
func startElixirClient(t *testing.T, o beam.OTP, name string, n beam.Network, nodes ...*cluster.Node) *beam.Node {
	t.Helper()
	libs := o.Output(t, erlclient.MixLibs)
	e := beam.StartElixir(t, o, name, n)
	e.Eval("for path <- Path.wildcard(%q), do: Code.append_path(path)", libs+"/*/ebin")
	require.Equal(t, ":ignore", e.Eval("PaxosKV.Client.start_link(nodes: %s, wait: 30_000)", strings.ReplaceAll(erlclient.List(nodes), "'node", ":'node")))
	return e
}

// elixirTasks returns the Elixir code of the pages on keys. The order matters, because the watch
// waits for a key that an earlier example writes.
func elixirTasks(t *testing.T) (examples []string) {
	t.Helper()
	const guides = "../../docs/guides/"
	basic := markdown.Read(t, guides+"keys.md").Table("Basic operations")
	for _, task := range append(basic, markdown.Read(t, termsPage).Table("Write-once keys and terms")...) {
		examples = append(examples, markdown.Code(task["Elixir"])...)
	}
	block := regexp.MustCompile("(?s)```elixir\n(.*?)```")
	for _, name := range []string{"keys", "watches", "locks", "leader-election", "service-registration", "leases"} {
		page, err := os.ReadFile(guides + name + ".md")
		require.NoError(t, err)
		blocks := block.FindAllSubmatch(page, -1)
		require.NotEmpty(t, blocks, name)
		for _, m := range blocks {
			examples = append(examples, string(m[1]))
		}
	}
	return examples
}

// The Elixir code of the guides works, and the keys that it creates can be read over HTTP.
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
	c.StartShell(4, "--http", at, "--http-token", "secret")

	for _, code := range elixirTasks(t) {
		require.Regexp(t, `^(:ok|{:ok, .*})$`, e.Eval("alias PaxosKV.Client; %s", code), code)
	}
	e.Eval("{:ok, _} = Agent.start_link(fn -> 0 end, name: {:via, PaxosKV.Client.Names, :tally})")
	for _, name := range []string{"PaxosKV.Client.Singleton, :leader", "PaxosKV.Client.Names, :tally"} {
		expect.Eventually(t, name+" is found", func() (bool, any) {
			return e.Eval("is_pid(GenServer.whereis({:via, %s}))", name) == "true", nil
		})
	}

	web := cluster.NewSite(t, "http://user:secret@"+at)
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
