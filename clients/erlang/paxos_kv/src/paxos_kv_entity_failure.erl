%% @private What the store keeps of the last failed attempt of an alarm or a message: see "Failures"
%% in docs/internals/entities.md.
-module(paxos_kv_entity_failure).

-export([for_hint/3,
         origin/2,
         shorten/1]).

-export_type([failure/0]).

-type failure() :: #{
    failures := pos_integer(),
    error := binary(),
    failed_at := integer(),
    node := binary()
}.

%% The maximum size of the text of an error, in bytes.
-define(MAX_ERROR, 200).

%% @doc Returns the value for the hint of an alarm that has failed on this node.
-spec for_hint(Failures :: pos_integer(), Text :: binary(), Now :: integer()) -> failure().
for_hint(Failures, Text, Now) ->
    #{failures => Failures, error => shorten(Text), failed_at => Now,
      node => atom_to_binary(node())}.

%% @doc Returns the field failed of a message that has failed on this node.
-spec origin(Failures :: pos_integer(), Now :: integer()) -> {pos_integer(), integer(), binary()}.
origin(Failures, Now) ->
    {Failures, Now, atom_to_binary(node())}.

%% @doc Returns the part of an error that is stored. It ends before a character that the limit cuts.
-spec shorten(binary()) -> binary().
shorten(Text) ->
    Prefix = binary:part(Text, 0, min(byte_size(Text), ?MAX_ERROR)),
    <<<<Char/utf8>> || <<Char/utf8>> <= Prefix>>.
