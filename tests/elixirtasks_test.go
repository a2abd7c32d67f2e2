package tests

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/beam"
	"github.com/paxoskv/paxoskv/tests/cluster"
	"github.com/paxoskv/paxoskv/tests/expect"
	"github.com/paxoskv/paxoskv/tests/ports"
)

// tasksPage has the table of the same tasks, done in several ways.
const tasksPage = "../docs/tasks.md"

// Each task in the table can be done from Elixir as it says there, and seen by HTTP.
func TestDocumentedTasksWorkFromElixirAndHTTP(t *testing.T) {
	beam.Need(t, beam.Elixir)
	t.Parallel()
	c, nodes := cluster.Start(t, 3, cluster.Setup{EPMD: true})
	e := startElixirClient(t, beam.All()[0], "tasks@127.0.0.1", beam.Network{Cookie: c.Cookie(), EPMDPort: c.EPMDPort()}, nodes...)
	e.Eval(`defmodule MyApp.Leader do
		use Agent
		def start_link(_), do: Agent.start_link(fn -> 0 end)
	end`)
	at := fmt.Sprintf("localhost:%d", ports.Free(t, 1)[0])
	c.StartShell(4, "--http", at)
	seen := site{t, "http://" + at}
	elixir, web := column(t, tasksPage, "Elixir"), column(t, tasksPage, "HTTP")
	require.Len(t, elixir, 10)
	for task, codes := range elixir {
		for i, code := range codes {
			switch {
			case strings.HasPrefix(code, "{PaxosKV"): // a child
				code = "Supervisor.start_link([" + code + "], strategy: :one_for_one)"
			case strings.HasPrefix(code, "{:paxos_kv"): // a message
				code = "receive do " + code + " -> {:ok, event} end"
			case strings.HasPrefix(code, "GenServer.whereis("):
				expect.Eventually(t, code, func() (bool, any) { return e.Eval("is_pid(%s)", code) == "true", nil })
				continue
			}
			require.Regexp(t, `^(:ok|{:ok, .*})$`, e.Eval("%s", code), code)
			if i == 0 && len(web[task]) > 0 {
				_, path, _ := strings.Cut(strings.TrimSuffix(web[task][0], "'"), "localhost:8080")
				if strings.Contains(path, "?key=") {
					seen.says(path, http.StatusOK, `"found":true`)
				} else {
					seen.says(path, http.StatusOK, `"key":"color"`)
				}
			}
		}
	}
}
