package clients

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/markdown"
)

// An Erlang node without the client sends each request and option of docs/reference/requests.md and
// docs/internals/requests.md to a cluster. The replies, errors and events match their patterns.
//
// A new row needs no change here unless it has a new variable: bind one of a request in
// requestFixture, and give one of a reply a guard in replyGuards. A new error or event needs a step
// that causes it.
func TestRequestsPageMatchesCluster(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		t.Parallel()
		c := cluster.New(t, cluster.Setup{EPMD: true, Disk: t.TempDir()}) // for scrub
		var nodes []*cluster.Node
		for number := 1; number <= 3; number++ {
			nodes = append(nodes, c.StartNode(number, func(c *agent.Config) { c.Emptiable = []string{"jobs"} }))
		}
		c.WaitReady(nodes...)
		p := requestsPage{t: t, requests: make(map[string]documentedRequest),
			reference: markdown.Read(t, "../../docs/reference/requests.md"),
			internals: markdown.Read(t, "../../docs/internals/requests.md"),
			erlang:    beam.StartErlang(t, o, "caller@127.0.0.1", erlclient.Network(c))}
		p.erlang.Eval(requestHelpers, nodes[0].Name)
		p.erlang.Eval("%s, Leader = self()", strings.TrimSuffix(p.reference.Block("erlang"), ".\n"))
		p.checkRequests()
		p.checkOptions()
		p.checkErrors()
		p.checkEnvelope()
		p.checkEvents(nodes)
	})
}

// requestHelpers binds the functions that all steps share. Call addresses the bucket jobs.
const requestHelpers = `
	Store = '%s',
	Server = fun('Cluster') -> {'PaxosKV.Cluster', Store}; (Role) -> {list_to_atom("jobs." ++ atom_to_list(Role)), Store} end,
	Call = fun(Role, Request) -> gen_server:call(Server(Role), Request, 30000) end,
	Idle = fun() -> spawn(timer, sleep, [infinity]) end,
	Flush = fun Flush() -> receive _ -> Flush() after 0 -> ok end end`

// requestFixture binds the variables of the page's requests. Key and Name are unused.
const requestFixture = `
	Key = {key, erlang:unique_integer()}, Name = Key, Prefix = {key}, Watched = [Key], KeyList = [Key], Value = value, Term = term, Bucket = jobs,
	ResultKey = {result, Key}, Known = none, Steps = [{set, Key, Value}], Id = <<"backup">>,
	Pid = self(), Node = node(), Member = Store, Stopping = [Store], Registration = Idle(), Pids = [Registration],
	Ms = 20000, TtlMs = 7200000, UntilMs = os:system_time(millisecond) + 3600000, Size = 3, Token = 1, After = 0, Count = 10, Cursor = <<>>,
	Parent = {parent, Key}, {ok, _, ParentRev} = Call('Proposer', {put, Parent, Value, [rev]}),
	{ok, Generation} = Call('Proposer', {generation, []}),
	{ok, Ballot, Now} = Call('Proposer', {ballot_clock, []}), From = max(Ballot, Now), To = From + 20000000,`

// heldKey extends requestFixture for the requests that need an entry.
const heldKey = `{ok, Value, Rev} = Call('Proposer', {put, Key, Value, [rev, {pid, Pid}, {until, UntilMs - 1}]}),`

// createsEntry lists the requests that run without heldKey.
var createsEntry = []string{"put", "set", "lock", "try_lock", "register", "pause_commits"}

const revGuard = "is_integer(element(1, X)), is_binary(element(2, X)), is_integer(element(3, X)), tuple_size(X) =:= 3"

// replyGuards has the guard for each variable X of a reply, error or event. A variable that the
// fixture binds must have that value.
var replyGuards = map[string]string{
	"Key": "true", "Name": "true", "Value": "true", "Pid": "true", "Node": "true", "Size": "true",
	"Rev": revGuard, "Generation": revGuard, "NewRev": revGuard + ", X > Rev", "FirstRev": "X =:= Rev", "Chosen": "X =:= Value",
	"Created": "X =:= true", "Stale": "X =:= false", "Boolean": "X =:= true", "Ties": "is_list(X)",
	"LeftMs": "X > 3000000, X =< 3600000", "Counter": "is_integer(X)", "SystemTimeUs": "abs(X - Now) < 60000000", "Configuration": "is_binary(X)", "Text": "is_binary(X)",
	"LowerUs": "is_integer(X)", "UpperUs": "X > 0",
	"Deleted": "is_integer(X)", "Kept": "X > 0", "Keys": "is_list(X)", "Entries": "tuple_size(hd(X)) =:= 4", "Next": "is_binary(X) orelse X =:= done", "Map": "map_size(X) > 0",
	"Revs": "X =:= [Rev]", "Saved": "is_list(X)", "Outdated": "is_list(X)",
	"Records": "length(X) =:= 3, tuple_size(hd(X)) =:= 2", "Kinds": `tuple_size(hd(X)) =:= 2`, "Nodes": "length(X) =:= 3, hd(X) =:= Store",
	"Capabilities": "is_atom(hd(X))", "Reason": "X =:= erased", "Other": "X =:= Registration", "Phase": "X =:= running", "Depends": "is_boolean(X)",
}

var (
	erlangVariable = regexp.MustCompile(`\b[A-Z]\w*`)
	erlangAtom     = regexp.MustCompile(`\b[a-z]\w*`)
)

type documentedRequest struct{ server, request, reply string }

type requestsPage struct {
	reference markdown.Page
	internals markdown.Page
	t         *testing.T
	erlang    *beam.Node
	// requests has the first form with Opts of each request, by name.
	requests map[string]documentedRequest
}

// rows returns the rows that both pages have under a heading.
func (p requestsPage) rows(heading string) []markdown.Row {
	return markdown.Tables(p.t, heading, p.reference, p.internals)
}

// clause returns the head of an Erlang clause that matches a pattern of the page.
func (p requestsPage) clause(pattern string) string {
	guards := []string{"true"}
	for _, variable := range erlangVariable.FindAllString(pattern, -1) {
		require.Contains(p.t, replyGuards, variable, pattern)
		guards = append(guards, strings.ReplaceAll(replyGuards[variable], "X", variable))
	}
	return pattern + " when " + strings.Join(guards, ", ")
}

// send sends a request with options, after its own fixture, and matches the reply.
func (p requestsPage) send(r documentedRequest, opts string) {
	fixture := requestFixture
	if !slices.Contains(createsEntry, erlangAtom.FindString(r.request)) {
		fixture += heldKey
	}
	got := p.erlang.Eval("(fun() -> %s Opts = [%s], case Call('%s', %s) of %s -> matches; Reply -> Reply end end)()",
		fixture, opts, r.server, r.request, p.clause(r.reply))
	require.Equal(p.t, "matches", got, "%s with [%s] should reply %s", r.request, opts, r.reply)
}

func (p requestsPage) checkRequests() {
	for _, server := range []string{"Proposer", "Learner", "Acceptor", "Cluster"} {
		for _, row := range p.rows(server) {
			for _, request := range markdown.Code(row["Request"]) {
				r, name := documentedRequest{server, request, markdown.Code(row["Reply"])[0]}, erlangAtom.FindString(request)
				p.send(r, "")
				if _, known := p.requests[name]; !known && strings.HasSuffix(request, "Opts}") {
					p.requests[name] = r
				}
			}
		}
	}
}

// checkOptions sends each option with the first request of its row. Package request checks the rest
// of that list.
func (p requestsPage) checkOptions() {
	for _, row := range p.rows("Options") {
		name := strings.NewReplacer("all", "put", "reads", "get").Replace(erlangAtom.FindString(row["Requests"]))
		r := p.requests[name]
		if strings.HasPrefix(row["Effect"], "Replies ") {
			r.reply = markdown.Code(row["Effect"])[0]
		}
		for _, option := range markdown.Code(row["Option"]) {
			if option == "reclaim" { // it needs a registration that has had the name
				option = "{registration, Registration}, " +
					"begin {ok, _} = Call('Proposer', {register, Name, Pid, [{registration, Registration}]}), reclaim end"
			}
			p.send(r, option)
		}
	}
}

// errorCauses has an expression that fails with each reason on the page. It runs after
// requestFixture and heldKey.
var errorCauses = map[string]string{
	"{bad_request, Text}":   `Call('Learner', {get, Key, [created]})`,
	"{changed, Value, Rev}": `Call('Proposer', {delete, Key, ParentRev, []})`,
	"changed": `{ok, _, Second} = Call('Proposer', {swap, Key, Rev, 2, []}), {ok, _, _} = Call('Proposer', {swap, Key, Second, 3, []}),
		Call('Proposer', {release, Key, Second, []})`,
	"{erased, Key}":    `Call('Proposer', {commit, [{if_held, Key, Token}], []})`,
	"{changed, Key}":   `Call('Proposer', {commit, [{if_absent, Key}], []})`,
	"{not_found, Key}": `ok = Call('Proposer', {delete, Key, Rev, []}), Call('Proposer', {commit, [{if_rev, Key, Rev}], []})`,
	"{locked, Value}":  `Call('Proposer', {try_lock, Key, [{pid, Registration}]})`,
	"locked":           `Call('Proposer', {set, Key, 2, []})`,
	"{found, Value}":   `Call('Proposer', {lock, ResultKey, [{unless, Key}]})`,
	"{taken, Other}":   `{ok, _} = Call('Proposer', {register, Name, Registration, []}), Call('Proposer', {register, Name, Pid, []})`,
	"canceled": `Waiting = gen_server:send_request(Server('Proposer'), {lock, Key, [{pid, Registration}]}),
		ok = Call('Proposer', {unlock, Key, any, [{pid, Registration}]}), {reply, Result} = gen_server:receive_response(Waiting, 30000), Result`,
	"no_connection": `Call('Cluster', {connect, 'nobody@127.0.0.1'})`,
	"expired":       `Call('Proposer', {put, {free, Key}, Value, [{window, {1, 2}}]})`,
}

// needsFault lists the errors and events that only a race, a further failed node or damaged disks
// cause. The tests of names, retries, watches and lost values cover them.
var needsFault = []string{"unregistered", "nodedown", "undecidable", "{missed, Key}", "missed",
	"{damaged, Text}", "{lost, Key, Rev, {damaged, Text}}"}

func (p requestsPage) checkErrors() {
	for _, row := range p.rows("Errors") {
		reason := markdown.Code(row["Reason"])[0]
		if slices.Contains(needsFault, reason) {
			continue
		}
		require.Contains(p.t, errorCauses, reason)
		require.Equal(p.t, "matches", p.erlang.Eval("(fun() -> %s case begin %s end of %s -> matches; Reply -> Reply end end)()",
			requestFixture+heldKey, errorCauses[reason], p.clause("{error, "+reason+"}")), reason)
	}
}

func (p requestsPage) checkEnvelope() {
	require.Equal(p.t, "pong", p.erlang.Eval(
		"(fun() -> {paxos_kv, Reply} = Call('Cluster', {paxos_kv, term_to_binary(ping)}), binary_to_term(Reply) end)()"))
}

// checkEvents causes each event. It kills a node, and leaves the fixture bound.
func (p requestsPage) checkEvents(nodes []*cluster.Node) {
	var unseen []string
	for _, row := range p.rows("Events") {
		unseen = append(unseen, markdown.Code(row["Event"])...)
	}
	// await receives each documented form of an event.
	await := func(name string) {
		unseen = slices.DeleteFunc(unseen, func(event string) bool {
			if erlangAtom.FindString(event) != name || slices.Contains(needsFault, event) {
				return false
			}
			require.Equal(p.t, "matches", p.erlang.Eval("(fun() -> receive %s -> matches after 30000 -> process_info(self(), messages) end end)()",
				p.clause(fmt.Sprintf("{paxos_kv, jobs, %s}", event))), event)
			return true
		})
	}
	p.erlang.Eval("%s ok = Call('Learner', {unwatch, Pid}), Flush()", requestFixture+heldKey)
	p.erlang.Eval("[ok = Call('Learner', R) || R <- [{watch, Pid, Key}, {watch, Pid}, {lost, Pid, Key, Rev}]]")
	await("chosen")
	await("current")
	p.erlang.Eval("ok = Call('Proposer', {delete, Key, Rev, []})")
	await("erased")
	await("lost")

	p.erlang.Eval(`{ok, Erased} = Call('Proposer', {register, Name, Pid, [{on_loss, notify}]}),
		ok = Call('Proposer', {delete, {paxos_kv_names, Name}, Erased, []})`)
	await("name_lost")
	await("name_reclaimed")
	p.erlang.Eval(`{ok, _, NameRev} = Call('Learner', {get, {paxos_kv_names, Name}, [rev]}),
		{ok, _, _} = Call('Proposer', {swap, {paxos_kv_names, Name}, NameRev, {Registration, Registration}, [{pid, Registration}]})`)
	await("name_conflict")

	p.erlang.Eval("ok = Call('Cluster', {subscribe, Pid}), receive quorum_reached -> ok end")
	nodes[1].Kill()
	nodes[2].Kill()
	await("behind")
	p.erlang.Eval("receive quorum_lost -> ok end, gen_server:stop(Server('Learner'))")
	await("closed")
	require.Subset(p.t, needsFault, unseen, "no step causes these events")
}
