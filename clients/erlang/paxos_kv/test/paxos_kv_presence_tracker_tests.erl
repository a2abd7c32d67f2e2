-module(paxos_kv_presence_tracker_tests).

-include_lib("eunit/include/eunit.hrl").

%% Each step is an event of a watch, and the events of a presence watch that follow from it. The
%% arguments of chosen are the key, the rev, the first rev of the tenure, the holder and the value.
%% The Go tracker's test reads these scenarios too.
scenarios() ->
    [{"a key arrives, changes and departs",
      ["chosen a 1 1 p x -> arrived a x",
       "current -> current",
       "chosen a 2 1 p x ->",
       "chosen a 3 1 p y -> updated a y",
       "erased a -> departed a y",
       "erased a ->",
       "chosen a 4 4 p y -> arrived a y"]},
     {"another tenure without a gap",
      ["chosen a 1 1 p x -> arrived a x",
       "chosen a 2 2 q x -> departed a x, arrived a x",
       "chosen a 3 3 q y -> departed a x, arrived a y"]},
     {"a gap in one key",
      ["chosen a 1 1 p x -> arrived a x",
       "current -> current",
       "missed a ->",
       "chosen a 3 1 p x ->",
       "missed a ->",
       "chosen a 5 5 q y -> departed a x, arrived a y",
       "missed a ->",
       "erased a -> departed a y",
       "missed b ->",
       "erased b ->"]},
     {"a gap in all keys",
      ["chosen same 1 1 p x -> arrived same x",
       "chosen moved 2 2 p x -> arrived moved x",
       "chosen gone 3 3 p x -> arrived gone x",
       "current -> current",
       "behind -> behind",
       "missed ->",
       "chosen same 1 1 p x ->",
       "chosen moved 4 4 q x -> departed moved x, arrived moved x",
       "chosen new 5 5 p x -> arrived new x",
       "current -> departed gone x, current"]},
     {"behind alone discards nothing",
      ["chosen a 1 1 p x -> arrived a x",
       "behind ->",
       "current -> current",
       "current ->",
       "behind -> behind",
       "current -> current"]},
     {"a gap during a listing",
      ["chosen a 1 1 p x -> arrived a x",
       "chosen b 2 2 p x -> arrived b x",
       "current -> current",
       "missed -> behind",
       "chosen a 1 1 p x ->",
       "missed ->",
       "chosen b 2 2 p x ->",
       "current -> departed a x, current"]},
     {"revs restart in a new cluster",
      ["chosen a 9 9 p x -> arrived a x",
       "chosen b 1 1 p x -> arrived b x",
       "missed ->",
       "chosen a 2 2 p x -> departed a x, arrived a x",
       "chosen b 1 1 q x -> departed b x, arrived b x",
       "current -> current"]},
     {"a value is lost",
      ["chosen a 1 1 p x -> arrived a x",
       "chosen b 2 2 p x -> arrived b x",
       "current -> current",
       "damaged a -> departed a x, damaged a",
       "missed ->",
       "damaged a -> departed b x",
       "missed ->",
       "damaged c -> damaged c",
       "missed ->",
       "chosen a 3 3 p y -> arrived a y",
       "current -> current"]}].

scenarios_test_() ->
    [{Name, fun() -> lists:foldl(fun step/2, paxos_kv_presence_tracker:new(), Steps) end}
     || {Name, Steps} <- scenarios()].

step(Step, Tracker) ->
    [Input, Expected] = string:split(Step, " ->"),
    {Events, Next} = paxos_kv_presence_tracker:handle(event(string:lexemes(Input, " ")), Tracker),
    Text = lists:flatten(lists:join(", ", [format(Event) || Event <- Events])),
    ?assertEqual({Input, string:trim(Expected)}, {Input, Text}),
    Next.

event(["chosen", Key, Rev, Since, Holder, Value]) ->
    {chosen, Key, Rev, Value, [{pid, Holder} | [{since, Since} || Since =/= Rev]]};
event(["missed", Key]) ->
    {missed, Key};
event([Name, Key]) ->
    {list_to_atom(Name), Key, none};
event([Name]) ->
    list_to_atom(Name).

format({Name, Key, _, Value, _}) ->
    [atom_to_list(Name), " ", Key, " ", Value];
format({damaged, Key, _}) ->
    ["damaged ", Key];
format(Name) ->
    atom_to_list(Name).
