%% @private Converts a state of an earlier version with the host option migrations.
%%
%% The result stays in the memory of the instance. The record keeps its state and its version until
%% the user's code saves, so no other write can give an unmigrated state the new version.
-module(paxos_kv_entity_migration).

-export([check/2,
         load/1,
         run/3,
         describe/1]).

-export_type([migrations/0,
              failure/0]).

-type migrations() :: #{From :: non_neg_integer() => fun((State :: term()) -> term())}.
-type failure() :: {migration_failed, From :: non_neg_integer(), Reason :: term()}.

%% @doc Raises an error unless a host of this version can have these migrations.
-spec check(term(), Version :: non_neg_integer()) -> ok.
check(Migrations, Version) when is_map(Migrations) ->
    maps:foreach(fun(From, Fun) -> check_step(From, Fun, Version) end, Migrations);
check(Other, _) ->
    refuse(Other, "pass a map from each earlier version to a function of the state", []).

check_step(From, Fun, _) when not is_integer(From); From < 0 ->
    refuse(#{From => Fun}, "the key of a migration is the version that it converts from", []);
check_step(From, Fun, Version) when From >= Version ->
    refuse(#{From => Fun},
           "the migration from version ~b would never run, because the host has version ~b; "
           "raise the option version to ~b",
           [From, Version, From + 1]);
check_step(From, Fun, _) when not is_function(Fun, 1) ->
    refuse(#{From => Fun}, "a migration is a function whose only argument is the state", []);
check_step(_, _, _) ->
    ok.

-spec refuse(term(), string(), [term()]) -> no_return().
refuse(Value, Format, Arguments) ->
    error({bad_option, {migrations, Value}, iolist_to_binary(io_lib:format(Format, Arguments))}).

%% @doc Runs in a starting instance, and exits if a migration fails. The instance does not have its
%% context yet, so a migration cannot save.
-spec load(paxos_kv_entity_instance:context()) -> paxos_kv_entity_instance:context().
load(#{migrations := Migrations, record := Record} = Context) ->
    case paxos_kv_entity_record:migrate(Migrations, Record) of
        {ok, Migrated} ->
            maps:remove(migrations, Context#{record := Migrated});
        {error, Failure} ->
            exit({shutdown, {init, Failure}})
    end;
load(OfSingleton) ->
    OfSingleton.

%% @doc Applies the migrations from the version of a state onwards, in their order.
-spec run(State :: term(), Version :: non_neg_integer(), migrations()) ->
    {ok, term()} | {error, failure()}.
run(State, Version, Migrations) ->
    apply_steps([Step || {From, _} = Step <- lists:keysort(1, maps:to_list(Migrations)),
                         From >= Version],
                State).

apply_steps([], State) ->
    {ok, State};
apply_steps([{From, Fun} | Later], State) ->
    try Fun(State) of
        Next ->
            apply_steps(Later, Next)
    catch
        throw:Value:Stack ->
            {error, {migration_failed, From, {{nocatch, Value}, Stack}}};
        _:Reason:Stack ->
            {error, {migration_failed, From, {Reason, Stack}}}
    end.

-spec describe(failure()) -> binary().
describe({migration_failed, From, Reason}) ->
    <<"the migration from version ", (integer_to_binary(From))/binary,
      " has failed, and the saved state is unchanged; correct that function of the option "
      "migrations: ", (paxos_kv_entity_report:describe(Reason))/binary>>.
