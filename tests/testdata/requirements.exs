# Checks the dependencies of a released Elixir client against the Erlang client of this tree, as
# Mix has them in a repository and in a Hex package. The arguments are the two mix.exs files.
[released, current] = System.argv()
Mix.start()
Code.require_file(current)
erlang = Mix.Project.config()
Code.require_file(released)

for task <- ["compile", "hex.build"] do
  System.argv([task])

  case Mix.Project.get!().project()[:deps] do
    [{:paxos_kv, [path: path]}] ->
      found = Path.expand("../../../elixir/#{path}/mix.exs", current) == Path.expand(current)
      IO.puts("path resolves: #{found} (#{path})")

    [{:paxos_kv, requirement, [hex: package]}] ->
      found =
        to_string(package) == erlang[:package][:name] and
          Version.match?(erlang[:version], requirement)

      IO.puts("package resolves: #{found} (#{requirement} with #{erlang[:version]})")
  end
end
