package clients

import (
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/markdown"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

// presenceEval defines functions for a presence watch. Changes(W, N) waits for N changes and for
// current, and returns the changes of each key in their order. Hold(Keys) ties keys to a new
// process, as soon as they are free.
const presenceEval = `
Collect = fun L(_, 0, current, Seen) -> Seen;
	L(W, N, Status, Seen) ->
		receive
			{paxos_kv, W, {Kind, {_, K}, _, V, _}} -> L(W, N - 1, Status, Seen#{K => maps:get(K, Seen, []) ++ [{Kind, V}]});
			{paxos_kv, W, New} when New =:= current; New =:= behind -> L(W, N, New, Seen)
		after 30000 -> error({N, Status, Seen}) end
	end,
Changes = fun(W, N) -> lists:sort(maps:to_list(Collect(W, N, behind, #{}))) end,
T = [{timeout, 30000}],
Hold = fun(Keys) ->
	P = spawn(fun() -> receive stop -> ok end end),
	Put = fun L(K) ->
		{ok, _} = paxos_kv:put({d, K}, v, [{pid, P} | T]),
		paxos_kv:pid({d, K}, T) =:= {ok, P} orelse L(K)
	end,
	lists:foreach(Put, Keys),
	P
end, ok`

// startPresence starts the watch W of four keys, two of which are tied to the process Old.
func startPresence(t *testing.T, e *beam.Node) {
	t.Helper()
	e.Eval("%s", presenceEval)
	require.Equal(t, "[{gone,[{arrived,v}]},{moved,[{arrived,v}]},{same,[{arrived,v}]},{set,[{arrived,1}]}]", e.Eval(`
		Old = Hold([gone, moved]), Hold([same]), {ok, _, _} = paxos_kv:set({d, set}, 1, T), {ok, _} = paxos_kv:put(other, v, T),
		{ok, W} = paxos_kv:watch_presence({d}, T), Changes(W, 4)`))
}

// changeKeys makes the changes that wantChanges lists.
const (
	changeKeys  = "Old ! stop, Hold([moved]), {ok, _, _} = paxos_kv:set({d, set}, 2, T), ok"
	wantChanges = "[{gone,[{departed,v}]},{moved,[{departed,v},{arrived,v}]},{set,[{updated,2}]}]"
)

func TestErlangPresenceStaysRightThroughFailover(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	c, e := startBesideErgo(t, beam.All()[0], erlclient.Source)
	startPresence(t, e)

	// The watch that feeds W is suspended, so the keys change before it fails over.
	e.Eval(`{monitors, Monitors} = process_info(W, monitors), [Feed] = [P || {process, P} <- Monitors, P =/= self()],
		ok = sys:suspend(Feed), Used = paxos_kv_finder:selected(), ok`)
	for i := range 3 {
		if e.Eval("Used =:= '%s'", c.Node(i).Name()) == "true" {
			c.Stop(i)
		}
	}
	e.Eval(changeKeys)
	beam.Evals(t, e, [][2]string{
		{"ok = sys:resume(Feed), Changes(W, 4)", wantChanges},
		{"exit(Feed, kill), ok = paxos_kv:delete_key({d, set}, T), Changes(W, 1)", "[{set,[{departed,2}]}]"},
		{"{ok, Other} = paxos_kv:watch_presence({d}, T), ok = paxos_kv:unwatch(Other), is_process_alive(Other)", "false"},
		{"paxos_kv:watch_presence({d}, [stale])", `{error,{bad_request,<<"this call has no option stale">>}}`},
		{"element(1, paxos_kv:watch_presence({d}, [{bucket, missing}, {timeout, 100}]))", "error"},
		{"ok = application:stop(paxos_kv), receive {paxos_kv, W, closed} -> closed after 30000 -> nothing end", "closed"},
	})
}

// The Erlang code of the guides shares a registry with an ergo actor.
func TestGoAndErlangShareRegistry(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	type device struct {
		Pid      etf.Pid `etf:"pid"`
		Firmware string  `etf:"firmware"`
	}
	c, e := startBesideErgo(t, beam.All()[0], erlclient.Source)
	runGuide := func(name string) string {
		code := markdown.Read(t, "../../docs/guides/"+name).Block("erlang")
		return e.Eval("(fun() -> %s end)()", code[:len(code)-len(".\n")])
	}
	require.Equal(t, "ok", e.Eval("paxos_kv:start_bucket(devices, [{timeout, 30000}])"))
	kv := c.Store(1).Bucket("devices").Text()
	require.NoError(t, kv.WaitForBucket(apptest.Context(t)))
	events, err := kv.WithPrefix("devices/").WatchPresence(t.Context())
	require.NoError(t, err)
	nextDevice := func() device {
		for {
			if event := expect.Receive(t, "an arrival", events); event.Kind == paxoskv.Arrived {
				d, err := paxoskv.As[device](event.Entry, nil)
				require.NoError(t, err)
				return d
			}
		}
	}

	actor := apptest.Spawn(t, c.Node(1))
	registered := device{actor.Self(), "1.4"}
	require.NoError(t, storetest.ErrorOf(actor, paxoskv.Servers{Bucket: "devices"}.Text().Lock("devices/7", registered)))
	require.Equal(t, registered, nextDevice())
	require.Regexp(t, `(?s)^\{<<"devices/7">>,\s*#\{.*firmware => <<"1.4">>`, runGuide("presence.md"))

	require.Regexp(t, `^<\d+\.\d+\.\d+>$`, runGuide("service-registration.md"))
	erlang := nextDevice()
	require.Equal(t, []string{e.Name, "2.0"}, []string{string(erlang.Pid.Node), erlang.Firmware})
}
