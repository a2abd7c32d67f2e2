package clients

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// migrationFunctions binds Steps, which lacks the migration from version 1 and fails for the state
// broken. Stored returns the state and the version of a record.
const migrationFunctions = `
	Steps = #{0 => fun(N) -> N + 1 end, 2 => fun(broken) -> error(no_balance); (N) -> N * 10 end},
	Options = #{version => 3, migrations => Steps, alarms => true, repeatable => true},
	Store = fun(Kind, Id, State, Meta) ->
		{ok, _} = paxos_kv:put({paxos_kv_entity, Kind, Id}, {idle, State, Meta}, [mutable], 60000)
	end,
	Stored = fun(Kind, Id) ->
		case Record(Kind, Id) of {ok, {_, State}} -> {State, 0}; {ok, {_, State, Meta}} -> {State, maps:get(version, Meta, 0)} end
	end,
	Stop = fun(Id) -> ok = paxos_kv_entity_testing:stop(migrated, Id, 60000) end, ok`

func TestErlangEntitiesMigrateTheirStates(t *testing.T) {
	beam.Need(t, beam.Erlang)
	parts.Long(t)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	e := startTally(t, beam.All()[0], "host", network, nodes...)
	e.Eval(migrationFunctions)
	hostOn(t, "migrated", "Options", e)
	t.Run("load", func(t *testing.T) { checkMigrationAtLoad(t, e) })
	t.Run("other writes", func(t *testing.T) { checkOtherWritesKeepVersion(t, e) })
	t.Run("failure", func(t *testing.T) { checkFailedMigration(t, e) })
	t.Run("options", func(t *testing.T) { checkInvalidMigrations(t, e) })
}

func checkMigrationAtLoad(t *testing.T, e *beam.Node) {
	beam.Evals(t, e, [][2]string{
		{`Store(migrated, <<0>>, 5, #{}), [Store(migrated, <<V>>, 5, #{version => V}) || V <- [1, 2, 3]],
			[element(2, Call(migrated, Id, count)) || Id <- [<<0>>, <<1>>, <<2>>, <<3>>, <<"new">>]]`, "[60,50,50,5,0]"},
		{"[paxos_kv_entity_testing:migrate(5, V, Options) || V <- [0, 1, 2, 3]]", "[60,50,50,5]"},
		{`{Call(migrated, <<0>>, add), Stored(migrated, <<0>>)}`, "{{ok,61},{61,3}}"},
		{`Call(migrated, <<0>>, {run, fun() -> paxos_kv_entity:load(none) end})`, "{ok,61}"},
		{`Stop(<<0>>), Call(migrated, <<0>>, count)`, "{ok,61}"},
		{`Call(migrated, <<1>>, {run, fun() -> paxos_kv_entity:erase(), paxos_kv_entity:load(none) end})`, "{ok,none}"},
		{`tally:host(child, fun(Id) -> #{id => Id, start => {gen_server, start_link, [tally, Id, []]}} end, Options),
			Store(child, <<"a">>, 5, #{}), Call(child, <<"a">>, count)`, "{ok,60}"},
	})
}

// A claim, the commit of a reply, the end of an alarm and a release write the state too.
func checkOtherWritesKeepVersion(t *testing.T, e *beam.Node) {
	const unchanged = "{{5,0},{ok,60}}"
	e.Eval(`Store(migrated, <<"a">>, 5, #{alarm => {1 bsl 45, 1 bsl 45, 1}}),
		Both = fun() -> {Stored(migrated, <<"a">>), Call(migrated, <<"a">>, {run, fun() -> paxos_kv_entity:load(none) end})} end, ok`)
	beam.Evals(t, e, [][2]string{
		{`Instance(migrated, <<"a">>), Both()`, unchanged},
		{`{ok, 60} = paxos_kv_entity:call(migrated, <<"a">>, count, #{once => true, timeout => 60000}), Both()`, unchanged},
		{`Call(migrated, <<"a">>, {run, fun() -> put(alarm, {run, fun() -> ok end}) end}),
			ok = paxos_kv_entity_testing:fire_alarm(migrated, <<"a">>, 60000), Both()`, unchanged},
		{`Stop(<<"a">>), Both()`, unchanged},
	})
}

func checkFailedMigration(t *testing.T, e *beam.Node) {
	require.Regexp(t, "(?s)migration from version 2 has failed.*no_balance", e.Eval(
		`Store(migrated, <<"b">>, broken, #{version => 1}), {error, {start_failed, Text}} = Call(migrated, <<"b">>, count), Text`))
	require.Regexp(t, "(?s)start_failed.*no_balance", e.Eval("catch paxos_kv_entity_testing:migrate(broken, 1, Options)"))
	require.Equal(t, "{broken,1}", e.Eval(`Stored(migrated, <<"b">>)`))
	require.Equal(t, "ok", e.Eval(`paxos_kv_entity:delete(migrated, <<"b">>, 60000)`))
}

func checkInvalidMigrations(t *testing.T, e *beam.Node) {
	for options, want := range map[string]string{
		"migrations => #{0 => fun(S) -> S end}":               "raise the option version to 1",
		"version => 2, migrations => Steps":                   "raise the option version to 3",
		"version => 1, migrations => #{0 => fun() -> 0 end}":  "only argument is the state",
		"version => 1, migrations => #{a => fun(S) -> S end}": "version that it converts from",
		"version => 1, migrations => [fun(S) -> S end]":       "pass a map",
	} {
		require.Contains(t, e.Eval(`(fun() -> try paxos_kv_entity:child_spec(k, tally, #{%s})
			catch error:{bad_option, {migrations, _}, Why} -> Why end end)()`, options), want)
	}
}
