%% Appends events in the format of ../journal.go.
-module(planned_journal).

-export([add/4,
         note/2,
         fail/2,
         path/1]).

-spec add(atom(), iodata(), integer(), iodata()) -> ok.
add(Type, Subject, Number, Detail) ->
    Now = chaos_timer:true_time(),
    {_, {Hour, Minute, Second}} = calendar:system_time_to_universal_time(Now, millisecond),
    Line = io_lib:format("~2..0b:~2..0b:~2..0b.~3..0b\t~s\t~s\t~s\t~b\t~s~n",
                         [Hour, Minute, Second, Now rem 1000, node(), Type, Subject, Number, Detail]),
    ok = file:write_file(path("journal"), iolist_to_binary(Line), [append, raw]).

-spec note(atom(), iodata()) -> ok.
note(Type, Subject) ->
    add(Type, Subject, 0, "").

-spec fail(iodata(), term()) -> ok.
fail(Activity, Reason) ->
    add(failed, Activity, 0, io_lib:format("~0p", [Reason])).

%% Returns the path of a file in the directory of the run.
-spec path(string()) -> file:filename().
path(File) ->
    filename:join(os:getenv("PLANNED_RUN"), File).
