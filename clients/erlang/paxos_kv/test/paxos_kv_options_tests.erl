-module(paxos_kv_options_tests).

-include_lib("eunit/include/eunit.hrl").

valid_options_are_parsed_test_() ->
    Default = #{timeout => 5000, at => undefined, no_quorum => retry, silence => 5000, wire => []},
    [?_assertEqual({ok, maps:merge(Default, Want)}, paxos_kv_options:read(Kind, Options)) || {Kind, Options, Want} <- [
        {read, [], #{}},
        {read, #{}, #{}},
        {read, [{timeout, 7}], #{timeout => 7}},
        {read, [{timeout, 7}, {timeout, infinity}], #{timeout => infinity}},
        {watch, #{timeout => 0}, #{timeout => 0}},
        {cluster, [{at, a@b}], #{at => a@b}},
        {put, [{no_quorum, fail}], #{no_quorum => fail}},
        {put, [{pid, self()}, {pid, self()}, {key, [k]}], #{wire => [{pid, self()}, {pid, self()}, {key, [k]}]}},
        {release, [{bucket, b}, {no_quorum, return}], #{no_quorum => return, wire => [{bucket, b}]}},
        {put, #{bucket => b}, #{wire => [{bucket, b}]}},
        {put, [{bucket, "b"}], #{wire => [{bucket, <<"b">>}]}},
        {watch, [{bucket, [16#e9, 16#436]}], #{wire => [{bucket, <<16#e9/utf8, 16#436/utf8>>}]}},
        {read, [stale], #{wire => [stale]}},
        {read, #{stale => true}, #{wire => [stale]}},
        {read, [{stale, false}], #{}},
        {read, [rev], #{wire => [rev]}},
        {put, #{rev => true}, #{wire => [rev]}},
        {put, #{rev => false}, #{}},
        {records, [{prefix, {worker}}, entries], #{wire => [{prefix, {worker}}, entries]}},
        {put, [created], #{wire => [created]}},
        {lock, [{value, v}, rev], #{wire => [{value, v}, rev]}},
        {once, [{bucket, b}, {silence, 10}], #{silence => 10, wire => [{bucket, b}]}},
        {lost, [{silence, 10}], #{silence => 10}}
    ]].

%% Entities and singletons take no options of a call, so only the parameter reaches them.
silence_defaults_to_application_parameter_test() ->
    try
        ok = application:set_env(paxos_kv, silence, 20000),
        ?assertEqual(6000, paxos_kv_lease:duration(paxos_kv_options:default([], infinity))),
        ?assertMatch({ok, #{silence := 10}}, paxos_kv_options:read(lock, [{silence, 10}])),
        ok = application:set_env(paxos_kv, silence, "20s"),
        ?assertMatch({error, {bad_request, _}}, paxos_kv_sup:start(normal, []))
    after
        application:unset_env(paxos_kv, silence)
    end.

%% An error names the option and the value, and says what is wrong.
invalid_options_are_rejected_test_() ->
    [?_test(assert_rejected(Kind, Options, Terms)) || {Kind, Options, Terms} <- [
        {put, [{pid, not_a_pid}], ["option pid", "a pid", "not_a_pid"]},
        {put, #{node => "a@b"}, ["option node", "a node", "\"a@b\""]},
        {put, [{until, soon}], ["option until", "system time", "soon"]},
        {read, [{timeout, -1}], ["option timeout", "milliseconds", "-1"]},
        {read, [{timeout, 1.5}], ["option timeout", "milliseconds", "1.5"]},
        {read, [{at, 1}], ["option at", "a node", "1"]},
        {read, [{no_quorum, never}], ["option no_quorum", "retry", "never"]},
        {read, [{bucket, 1}], ["option bucket", "name", "1"]},
        {watch, [{bucket, ""}], ["option bucket", "name", "[]"]},
        {watch, [{bucket, [b]}], ["option bucket", "name", "[b]"]},
        {lost, [{bucket, <<255>>}], ["option bucket", "name", "<<\"ÿ\">>"]},
        {read, [{stale, 1}], ["option stale", "boolean", "1"]},
        {lost, [{silence, 9}], ["option silence", "10", "9"]},
        %% What a call would ignore.
        {put, [stale], ["no option stale"]},
        {read, [{pid, self()}], ["no option pid"]},
        {cluster, #{bucket => b}, ["no option bucket"]},
        {watch, [{silence, 100}], ["no option silence"]},
        {watch, [{no_quorum, return}], ["no option no_quorum"]},
        {release, [rev], ["no option rev"]},
        {lock, [{pid, self()}], ["no option pid"]},
        {once, [{value, v}], ["no option value"]},
        {read, [{ttl, 5}], ["not an option", "{ttl,5}"]},
        {read, [pid], ["not an option", "pid"]},
        {read, none, ["list", "none"]},
        {read, {timeout, 5}, ["list", "{timeout,5}"]},
        {read, [{timeout, 5} | more], ["list", "more"]}
    ]].

assert_rejected(Kind, Options, Terms) ->
    {error, {bad_request, <<Text/binary>>}} = paxos_kv_options:read(Kind, Options),
    [?assertNotEqual(nomatch, string:find(Text, Term), {Text, Term}) || Term <- Terms].

%% The watcher registers nothing by this name, but asks a server of that name and ten characters
%% more.
overlong_bucket_name_is_rejected_test() ->
    [?assertMatch({error, {bad_request, _}}, paxos_kv_options:read(watch, [{bucket, Name}]))
     || Name <- [lists:duplicate(246, $b), binary:copy(<<"b">>, 246), list_to_atom(lists:duplicate(246, $b))]].
