package clients

import (
	"fmt"
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
)

// The guides for existing software work as written, and so do the process groups, the semaphore and
// the RabbitMQ backend in examples, between the oldest and the newest Elixir. They share one
// cluster and two VMs, because starting those takes most of the time.
func TestIntegrationRecipes(t *testing.T) {
	beam.Need(t, beam.Elixir)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	page := readIntegrationPage(t)
	a := startIntegrated(t, beam.Ends()[0], "a", page, network, nodes)
	b := startIntegrated(t, beam.Ends()[1], "b", page, network, nodes)
	a.Eval("peer = :%q; true = Node.connect(peer)", b.Name)
	b.Eval("peer = :%q", a.Name)

	checkStartRace(t, a, b)
	checkContendedSemaphore(t, a)
	for _, pair := range [][2]*beam.Node{{a, b}, {b, a}} {
		t.Log("from", pair[0].Name, "to", pair[1].Name)
		checkRegistry(t, pair[0], pair[1])
		checkWrappedSupervisor(t, pair[0], pair[1])
		checkGroup(t, pair[0], pair[1])
		checkSemaphore(t, pair[0], pair[1])
		checkPeerDiscovery(t, pair[0], pair[1])
	}
	checkRecipesAfterNodeCrash(t, a, b)
	checkRecipesWithoutQuorum(t, b, nodes)
}

// examplesDir is the directory of the programs that the manual links to.
const examplesDir = "../../examples/"

// integrationPage has the code blocks of those guides, and of the READMEs of those examples.
type integrationPage struct {
	// registry is the adapter for Commanded.
	registry string
	// functions binds a variable to a function for each of the other Elixir blocks.
	functions string
}

var lastBinding = regexp.MustCompile(`(?s).*(?:^|\n)(\w+) =\s`)

func readIntegrationPage(t *testing.T) (page integrationPage) {
	const dir = "../../docs/guides/"
	g := readGuide(t, dir+"via-registry.md", dir+"singleton-supervisor.md",
		examplesDir+"process-groups/README.md", examplesDir+"semaphore/README.md", examplesDir+"rabbitmq/README.md")
	page.registry = g.take("defmodule MyApp.Registry")
	for name, text := range map[string]string{
		"start_cart":      "Agent.start_link",
		"plain_children":  "child: {Scheduler",
		"fenced_children": "token: token",
		"jobs":            ":jobs",
		"export":          "MyApp.export()",
	} {
		// A function returns the last variable that its block binds, which would be unused.
		code := g.take(text)
		if bound := lastBinding.FindStringSubmatch(code); bound != nil {
			code += bound[1] + "\n"
		}
		page.functions += fmt.Sprintf("%s = fn ->\n%send\n", name, code)
	}
	g.end()
	return page
}

// startIntegrated starts an Elixir node with the client, and compiles the page's module and the
// examples, which must cause no warning.
func startIntegrated(t *testing.T, o beam.OTP, name string, page integrationPage,
	network beam.Network, nodes []*cluster.Node,
) *beam.Node {
	dir := o.Dir(t, examplesDir+"process-groups/group.ex", examplesDir+"semaphore/semaphore.ex",
		examplesDir+"rabbitmq/rabbit_paxos_kv.erl", examplesDir+"rabbitmq/advanced.config")
	o.Write(t, dir+"/registry.ex", page.registry)
	e := beam.StartElixir(t, o, name+"@127.0.0.1", network)
	e.Eval(`Enum.each(Path.wildcard(%q), &Code.prepend_path/1); File.cd!(%q)
		:logger.set_primary_config(:level, :none)
		{:ok, _, warnings} = Kernel.ParallelCompiler.require(Path.wildcard("*.ex"), return_diagnostics: true)
		true = warnings in [[], %%{compile_warnings: [], runtime_warnings: []}]

		{:ok, [config]} = :file.consult("advanced.config")
		backend = config[:rabbit][:cluster_formation][:peer_discovery_backend]
		[_ | _] = config[:paxos_kv][:nodes]
		{:ok, ^backend, code, []} = :compile.file(~c"rabbit_paxos_kv.erl", [:binary, :return, :warn_missing_spec])
		{:module, _} = :code.load_binary(backend, ~c"rabbit_paxos_kv.erl", code)

		Application.load(:paxos_kv)
		Application.put_env(:paxos_kv, :nodes, Enum.map(String.split(%q, ","), &String.to_atom/1))
		:ok = backend.init()
		:ok = PaxosKV.Client.wait_for_quorum(60_000)
		Probe.start()`,
		o.Output(t, integrationSupport)+"/*/ebin", dir, erlclient.NodeNames(nodes))
	e.Eval("%s", page.functions)
	e.Eval(`{:ok, [], meta} = MyApp.Registry.child_spec(Bank, [])
		Probe.supervise([{DynamicSupervisor, name: Aggregates}])
		handler = fn name ->
			%%{id: name, start: {MyApp.Registry, :start_link, [meta, name, Aggregate, name, []]}}
		end
		child_of = fn supervisor -> elem(hd(Supervisor.which_children(supervisor)), 1) end`)
	return e
}

// integrationSupport is the build of both clients, and of the stand-ins for the software that the
// guides and the examples integrate.
var integrationSupport = beam.Build{
	Base:    &erlclient.MixLibs,
	Sources: []string{"../testdata/integration.exs"},
	Script:  "ERL_LIBS=out elixirc -o out/support/ebin integration.exs",
}

// holds requires that each expression is true.
func holds(t *testing.T, e *beam.Node, expressions ...string) {
	t.Helper()
	for _, expression := range expressions {
		require.Equal(t, "true", e.Eval("%s", expression), "%s: %s", e.Name, expression)
	}
}

// awaitTrue waits until an Elixir expression is true.
func awaitTrue(t *testing.T, e *beam.Node, expression string) {
	t.Helper()
	beam.AwaitEval(t, e, expression, "true")
}

// One of the concurrent starts of a name runs init, and all of them return its pid.
func checkStartRace(t *testing.T, a, b *beam.Node) {
	a.Eval("cart = start_cart.(); Process.unlink(cart)")
	holds(t, a, "start_cart.() == cart")
	holds(t, b, "node(start_cart.()) == peer",
		"GenServer.whereis({:via, PaxosKV.Client.Cached, {:cart, 42}}) == start_cart.()")

	a.Eval(`results = Probe.race([node(), peer], MyApp.Registry, :start_child,
			[meta, "account", Aggregates, {Aggregate, []}])
		[{:ok, account}] = Enum.uniq(results)`)
	holds(t, a,
		`Enum.sum(for n <- [node(), peer], do: :erpc.call(n, Probe, :add, [{:inits, :aggregate}, 0])) == 1`,
		`MyApp.Registry.whereis_name(meta, "account") == account`,
		`GenServer.whereis(MyApp.Registry.via_tuple(meta, "account")) == account`,
		`MyApp.Registry.start_child(meta, "account", Aggregates, Aggregate) == {:ok, account}`,
		`{:ok, [], other} = MyApp.Registry.child_spec(Shop, [])
		MyApp.Registry.whereis_name(other, "account") == :undefined`,
		`spec = MyApp.Registry.supervisor_child_spec(meta, DynamicSupervisor, [])
		is_pid(child_of.(Probe.supervise([spec])))`,
		`MyApp.Registry.handle_info(:unknown, :state) == {:noreply, :state}`)
}

func checkRegistry(t *testing.T, first, second *beam.Node) {
	// Both supervisors have the same child, before and after its crash.
	first.Eval("top = Probe.supervise([handler.(node())]); old = child_of.(top)")
	second.Eval("top = Probe.supervise([handler.(peer)]); old = child_of.(top)")
	holds(t, second, "node(old) == peer", "Process.exit(old, :kill)")
	awaitTrue(t, first, "new = child_of.(top); new != old and new == MyApp.Registry.whereis_name(meta, node())")
	awaitTrue(t, second, "new = child_of.(top); new != old and new == MyApp.Registry.whereis_name(meta, peer)")

	// A name that the store has not freed yet is simulated by a key with a deadline.
	holds(t, first, `dead = :erpc.call(peer, Probe, :exited, [])
		{:via, _, name} = MyApp.Registry.via_tuple(meta, dead)
		{:ok, _} = PaxosKV.Client.put({:paxos_kv_names, name}, {dead, dead}, ttl_ms: 300)
		{:ok, pid} = MyApp.Registry.start_child(meta, dead, Aggregates, Aggregate)
		Probe.alive?(pid)`)
}

// awaitScheduler waits until the page's call reaches the scheduler on a node.
func awaitScheduler(t *testing.T, from, on *beam.Node) {
	t.Helper()
	beam.AwaitEval(t, from, "try do jobs.() catch _, reason -> reason end", fmt.Sprintf("{:%q, 60000}", on.Name))
}

// The standby starts the tree only after the slow worker of the previous one has exited.
func checkWrappedSupervisor(t *testing.T, first, second *beam.Node) {
	first.Eval("application = Probe.supervise(plain_children.())")
	awaitScheduler(t, second, first)

	// The worker has a local name, so a restart has to wait for its predecessor.
	first.Eval("old = Process.whereis(Scheduler.Worker); Process.exit(Process.whereis(Scheduler), :kill)")
	awaitTrue(t, first, "Process.whereis(Scheduler.Worker) not in [nil, old]")
	second.Eval("application = Probe.supervise(plain_children.())")
	awaitScheduler(t, second, first)

	first.Eval("Supervisor.stop(application)")
	awaitScheduler(t, first, second)
	holds(t, second, "Probe.get(:overlaps) == 0")
	second.Eval("Supervisor.stop(application)")
	holds(t, first, "jobs.() == {:error, :not_running}")
}

func checkGroup(t *testing.T, first, second *beam.Node) {
	group := strconv.Quote(first.Name)
	first.Eval(`group = %s
		[leaver, crasher, evicted] = members = for _ <- 1..3, do: Probe.background(:idle, fn -> :ok end)
		join = fn pid, group -> {:ok, _} = Probe.run(pid, fn -> MyApp.Group.join(group) end) end
		{:ok, watch} = join.(leaver, group)
		join.(leaver, group <> " with a suffix")`, group)
	second.Eval("group = %s; Probe.follow(:members, group)", group)
	expectMembers := func(want string) {
		t.Helper()
		first.Eval("want = Enum.sort(%s)", want)
		awaitTrue(t, first, "Enum.sort(elem(:erpc.call(peer, MyApp.Group, :members, [group]), 1)) == want")
		awaitTrue(t, first, ":erpc.call(peer, Probe, :get, [:members]) == want")
	}
	first.Eval("join.(crasher, group); {:ok, lost} = join.(evicted, group)")
	holds(t, second, "length(elem(MyApp.Group.members(group), 1)) == 3")
	expectMembers("members")

	for range 2 {
		holds(t, first, "Probe.run(leaver, fn -> MyApp.Group.leave(group, watch) end) == :ok",
			"leaver not in elem(MyApp.Group.members(group), 1)")
	}
	first.Eval("Process.exit(crasher, :kill)")
	expectMembers("[evicted]")

	// A member that has lost its key is notified, and can join again.
	first.Eval(`key = {MyApp.Group, group, evicted}
		{:ok, _, rev} = PaxosKV.Client.get(key, rev: true)
		:ok = PaxosKV.Client.delete(key, rev)`)
	awaitTrue(t, first, "match?({_, [{:paxos_kv, ^lost, {:lost, ^key, _, _}}]}, Process.info(evicted, :messages))")
	expectMembers("[]")
	first.Eval("join.(evicted, group)")
	expectMembers("[evicted]")

	// A real watch falls behind only after faults.
	holds(t, first, "Process.info(leaver, :messages) == {:messages, []}",
		"MyApp.Group.update(MapSet.new(members), :behind) == MapSet.new(members)")
}

// Twenty processes on two nodes share three permits, whose revs increase with each holder.
func checkContendedSemaphore(t *testing.T, e *beam.Node) {
	e.Eval("results = Probe.race([node(), peer], MyApp, :contend, [node()])")
	holds(t, e, "Enum.all?(results, &(&1.holders <= 3 and &1.permit in 1..3))",
		`by_permit = results |> Enum.sort_by(& &1.order) |> Enum.group_by(& &1.permit, & &1.rev)
		Enum.all?(by_permit, fn {_, revs} -> revs == Enum.sort(Enum.uniq(revs)) end)`)

	// One process can hold several permits.
	holds(t, e, "match?([{:ok, _, {1, _}}, {:ok, _, {2, _}}], for(_ <- 1..2, do: MyApp.Semaphore.acquire(:two, 2)))")
}

// takeAllPermits binds holders to three processes that run the page's example.
func takeAllPermits(t *testing.T, e *beam.Node) {
	t.Helper()
	e.Eval("holders = for _ <- 1..3, do: Probe.background(:export, export)")
	awaitTrue(t, e, "Enum.all?(holders, &MyApp.exporting?/1)")
}

// startFirstWaiter binds waiter to a process that runs the page's example, and finds no permit.
func startFirstWaiter(t *testing.T, e *beam.Node) {
	t.Helper()
	e.Eval("waiter = Probe.background(:export, export)")
	awaitTrue(t, e, "match?({_, {MyApp.Semaphore, :take, _}}, Process.info(waiter, :current_function))")
}

func checkSemaphore(t *testing.T, first, second *beam.Node) {
	takeAllPermits(t, first)

	// The waiter tries the permits at its start and at the event current, however long it waits.
	// The bound allows for one more event.
	second.Eval("try_lock = {PaxosKV.Client, :try_lock, 2}; 1 = :erlang.trace_pattern(try_lock, true, [:call_count])")
	startFirstWaiter(t, second)
	second.Eval("others = for(_ <- 1..3, do: Probe.background(:export, export)); Process.sleep(300)")
	awaitTrue(t, second, "elem(:erlang.trace_info(try_lock, :call_count), 1) >= 3")
	holds(t, second, "elem(:erlang.trace_info(try_lock, :call_count), 1) <= 9",
		"not Enum.any?([waiter | others], &MyApp.exporting?/1)")

	// The first waiter exits. Each of the other waiters gets a permit that is freed in another way.
	second.Eval("Process.exit(waiter, :kill)")
	for i, free := range []string{
		"send(hd(holders), :finish)",
		"Process.exit(Enum.at(holders, 1), :kill)",
		`{:links, [lock]} = Process.info(List.last(holders), :links)
		{:ok, entries} = PaxosKV.Client.keys(prefix: {MyApp.Semaphore, :exports}, entries: true)
		[:ok] = for {key, _, rev, ties} <- entries, ties[:pid] == lock, do: PaxosKV.Client.delete(key, rev)`,
	} {
		first.Eval("%s", free)
		beam.AwaitEval(t, second, "Enum.count(others, &MyApp.exporting?/1)", strconv.Itoa(i+1))
	}
	awaitTrue(t, first, "Enum.map(holders, &Process.alive?/1) == [true, false, false]")
	holds(t, first, "Process.info(hd(holders), :messages) == {:messages, []}")
	second.Eval("Enum.each(others, &send(&1, :finish))")
	beam.AwaitEval(t, second, "PaxosKV.Client.keys(prefix: {MyApp.Semaphore, :exports})", "{:ok, []}")
}

// The callbacks run in the order of RabbitMQ 3.10: lock, list_nodes, register, unlock.
func checkPeerDiscovery(t *testing.T, first, second *beam.Node) {
	const boot = `{:ok, lock} = backend.lock(node())
		listed = backend.list_nodes()
		`
	const finish = `true = backend.supports_registration()
		:ok = backend.register()
		:ok = backend.post_registration()
		:ok = backend.unlock(lock)
		listed`
	first.Eval(boot)
	second.Eval("Probe.put(:boot, nil); booting = Probe.background(:boot, fn -> %s end)", boot+finish)
	holds(t, second, "PaxosKV.Client.try_lock({:rabbitmq, :lock}) == {:error, :locked}")
	require.Equal(t, "{:ok, {[], :disc}}", first.Eval(finish))
	awaitTrue(t, second, "Probe.get(:boot) == {:ok, {[peer], :disc}}")
	holds(t, first, "backend.register() == :ok", "backend.unregister() == :ok",
		"backend.list_nodes() == {:ok, {[peer], :disc}}")
	holds(t, second, "backend.unregister() == :ok", "backend.unregister() == :ok",
		"backend.list_nodes() == {:ok, {[], :disc}}")
}

// The survivor takes over the name, the tree and a permit, and the group loses its member. The
// registration for RabbitMQ stays.
func checkRecipesAfterNodeCrash(t *testing.T, victim, survivor *beam.Node) {
	const start = "top = Probe.supervise(fenced_children.() ++ [handler.(:mailer)])"
	victim.Eval(start)
	awaitScheduler(t, survivor, victim)
	survivor.Eval(start)
	victim.Eval("{:ok, _} = MyApp.Group.join(:crash); :ok = backend.register()")
	survivor.Eval("Probe.follow(:crash, :crash); token = :erpc.call(peer, Probe, :get, [:token])")
	awaitTrue(t, survivor, "match?([_], Probe.get(:crash)) and node(child_of.(top)) == peer")
	takeAllPermits(t, victim)
	startFirstWaiter(t, survivor)

	victim.Kill()
	awaitScheduler(t, survivor, survivor)
	awaitTrue(t, survivor, "is_pid(child_of.(top)) and node(child_of.(top)) == node()")
	awaitTrue(t, survivor, "Probe.get(:crash) == [] and MyApp.Group.members(:crash) == {:ok, []}")
	awaitTrue(t, survivor, "MyApp.exporting?(waiter)")
	holds(t, survivor, "is_integer(token) and Probe.get(:token) > token",
		"backend.list_nodes() == {:ok, {[peer], :disc}}")
}

// The tree is killed although its worker never stops, the permit's holder exits, and the member
// is notified.
func checkRecipesWithoutQuorum(t *testing.T, e *beam.Node, nodes []*cluster.Node) {
	e.Eval("Probe.put(:stop_time, :infinity); {:ok, watch} = MyApp.Group.join(:last)")
	used := e.Eval("elem(:paxos_kv_finder.find(:undefined, :retry, 30_000), 1)")
	for _, n := range nodes {
		if used != fmt.Sprintf(":%q", n.Name) {
			n.Kill()
		}
	}
	awaitTrue(t, e, "Process.whereis(Scheduler.Worker) == nil and not Process.alive?(waiter)")
	awaitTrue(t, e, "receive do {:paxos_kv, ^watch, {:lost, _, _, _}} -> true after 0 -> false end")
}
