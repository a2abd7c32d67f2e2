package clients

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// mixProject is an Elixir application that depends on the client. Nothing listens on its EPMD port.
type mixProject struct {
	t    *testing.T
	o    beam.OTP
	dir  string
	epmd uint16
	env  []string
}

// newMixProject writes a project in dir with the guide's singleton, and with the given definition
// of children.
func newMixProject(t *testing.T, o beam.OTP, dir, client, children string) *mixProject {
	p := &mixProject{t: t, o: o, dir: dir, epmd: uint16(ports.Free(t, 1)[0])}
	p.run("mkdir lib test")
	o.Write(t, dir+"/mix.exs", `defmodule Tick.MixProject do
		use Mix.Project
		def project, do: [app: :tick, version: "1.0.0", deps: [{:paxos_kv_client, path: "`+client+`"}]]
		def application, do: [mod: {Tick, []}]
	end`)
	o.Write(t, dir+"/lib/tick.ex", readGuide(t, elixirPages...).take("defmodule Tick.Clock")+`
	defmodule Tick do
		def start(_, _) do
			`+children+`
			Supervisor.start_link(children, strategy: :one_for_one)
		end
	end`)
	return p
}

func (p *mixProject) command(line string) *exec.Cmd {
	cmd := p.o.Command(p.dir, p.epmd, "env", "--chdir="+p.dir, "sh", "-c", line)
	cmd.Env = append(append(cmd.Env, "MIX_ENV=test"), p.env...)
	return cmd
}

func (p *mixProject) run(line string) string {
	p.t.Helper()
	out, err := p.command(line).CombinedOutput()
	require.NoError(p.t, err, "%s: %s", line, out)
	return string(out)
}

func (p *mixProject) fails(line string) string {
	p.t.Helper()
	out, err := p.command(line).CombinedOutput()
	require.Error(p.t, err, "%s: %s", line, out)
	return string(out)
}

// storeTests prints the process ID of the store, and blocks until it reads a line.
const storeTests = `defmodule TickTest do
	use ExUnit.Case
	alias PaxosKV.Client

	test "the store is private" do
		assert Client.quorum?()
		assert {:ok, _, _, true} = Client.put(:color, :red, created: true)
		lock = Client.lock!(:printer)
		IO.puts("store #{elem(Port.info(:sys.get_state(Client.Store).port, :os_pid), 1)} runs")
		IO.gets("")
		assert Client.unlock(lock) == :ok

		:ok = Application.stop(:tick)
		refute Client.quorum?()
		start_supervised!({Client.Store, private: true, buckets: [Jobs]})
		assert Client.get(:color) == {:error, :not_found}
		assert Client.put(:color, :blue, bucket: Jobs) == {:ok, :blue}
	end
end`

// Plain mix test gets a private store, which stops with the VM.
func TestMixTestRunsPrivateStore(t *testing.T) {
	beam.Need(t, beam.Elixir)
	t.Parallel()
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		t.Parallel()
		dir := o.Dir(t, "../../clients", cluster.Program(t))
		p := newMixProject(t, o, dir, "clients/elixir", readGuide(t, elixirPages...).take("private: true},\n"))
		o.Install(t, erlclient.MixLibs, dir+"/_build/test/lib")
		o.Write(t, dir+"/test/test_helper.exs", "ExUnit.start()")
		o.Write(t, dir+"/test/tick_test.exs", storeTests)
		require.Regexp(t, "executable is missing.*mix paxos_kv.build", p.fails("nice mix test"))
		if o.Release == "25" {
			require.Regexp(t, "PAXOSKV_BINARY.*not an executable", p.fails("PAXOSKV_BINARY=node mix test"))
		}

		p.run("chmod +x node")
		p.env = []string{"PAXOSKV_BINARY=node", "PAXOSKV_NO_SHELL=true", "PAXOSKV_DATA_DIR=" + dir + "/data"} // a private store ignores two of them
		start := func() (run *terminal, store string) {
			run = open(t, p.command("exec mix test --no-compile"))
			run.reads(" runs\n")
			return run, regexp.MustCompile(`store (\d+) runs`).FindStringSubmatch(run.printed())[1]
		}
		first, firstStore := start() // its store serves EPMD
		second, secondStore := start()
		first.kill()
		awaitExit(t, firstStore)
		second.enter("continue")
		require.NoError(t, second.cmd.Wait(), "%s", second.printed())
		require.Contains(t, second.printed(), "1 test, 0 failures")
		require.NotContains(t, second.printed(), "paxos_kv: store:")
		awaitExit(t, secondStore)
	})
}

// awaitExit waits until an operating system process has exited. A container may have no init that
// reaps it.
func awaitExit(t *testing.T, pid string) {
	t.Helper()
	expect.Eventually(t, "process "+pid+" exits", func() (bool, any) {
		stat, err := os.ReadFile("/proc/" + pid + "/stat")
		return err != nil || strings.Contains(string(stat), ") Z "), string(stat)
	})
}

// The guide's command puts the executable into a release, whose named store node joins a cluster.
func TestElixirReleaseIncludesStoreNode(t *testing.T) {
	beam.Need(t, beam.Elixir)
	parts.ElixirStore.SkipIfOmitted(t)
	t.Parallel()
	c, nodes := cluster.Start(t, 2, cluster.Setup{EPMD: true, Size: 3, Silence: expect.ProductSilence})
	o, g := beam.All()[0], readGuide(t, elixirPages...)
	dir := o.Dir(t)
	client, err := filepath.Abs("../../clients/elixir")
	require.NoError(t, err)
	child := strings.NewReplacer("store@10.0.0.1", "store@127.0.0.1", "store@10.0.0.2", nodes[0].Name, "store@10.0.0.3", nodes[1].Name,
		"/var/lib/kv", dir+"/data").Replace(g.take("join:"))
	p := newMixProject(t, o, dir, client, "children = ["+child+"]")
	// The build has its own home directory. It needs this user's Go caches, and the Go settings
	// too, because build flags are part of the cache key.
	cluster.Program(t)
	for _, name := range []string{"GOCACHE", "GOMODCACHE", "GOENV"} {
		path, err := exec.Command("go", "env", name).Output()
		require.NoError(t, err)
		p.env = append(p.env, name+"="+strings.TrimSpace(string(path)))
	}
	// The Elixir client is compiled here, because it records where the store's sources are.
	o.Install(t, erlclient.MixLibs, dir+"/_build/prod/lib")
	require.NoError(t, os.RemoveAll(dir+"/_build/prod/lib/paxos_kv_client"))
	p.run("nice env " + g.take("paxos_kv.build"))

	p.epmd, p.env = c.EPMDPort(), []string{"ERL_FLAGS=-start_epmd false"}
	start := strings.NewReplacer("10.0.0.1", "127.0.0.1", "SECRET", c.Cookie(), "9100", fmt.Sprint(ports.One(t)),
		"_build/prod/rel/tick/", "exec moved/").Replace(g.take("RELEASE_NODE"))
	release := open(t, p.command("mv _build/prod/rel/tick moved && rm -r _build && "+start))
	release.reads("tick@127.0.0.1 ticks: 0")
	nodes[0].WaitSeats(3, 3)
	require.DirExists(t, dir+"/data")
	require.Contains(t, p.fails(strings.Replace(start, "RELEASE_NODE=tick", "ERL_CRASH_DUMP="+dir+"/dump RELEASE_NODE=other", 1)),
		"exited with status 1", "the node's name and directory are taken")
	release.kill()
	nodes[0].WaitSeats(2, 2)
}
