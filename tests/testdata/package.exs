# Packs the project of this directory as `mix hex.build` does, and unpacks it into another. Hex
# itself comes from a network; the form of its packages is known to rebar3.
[target] = System.argv()
System.argv(["hex.build"])
Mix.start()
Code.require_file("mix.exs")
project = Mix.Project.config()
package = project[:package]

requirements =
  for dependency <- project[:deps], into: %{} do
    {app, requirement, options} = dependency
    # Hex takes no dependency of another kind.
    true = Keyword.keys(options) == [:hex]
    {to_string(options[:hex]), %{"app" => to_string(app), "optional" => false, "requirement" => requirement}}
  end

metadata = %{
  "app" => to_string(project[:app]),
  "name" => package[:name],
  "version" => project[:version],
  "description" => project[:description],
  "licenses" => package[:licenses],
  "links" => package[:links],
  "build_tools" => ["mix"],
  "requirements" => requirements
}

for {field, value} <- metadata, value in [nil, "", []], do: raise("#{field} is missing")

# What Hex packs by default.
files =
  ~w(lib priv .formatter.exs mix.exs README* LICENSE* CHANGELOG* src Makefile* rebar.config)
  |> Enum.flat_map(&Path.wildcard(&1, match_dot: true))
  |> Enum.flat_map(&[&1 | Path.wildcard(&1 <> "/**")])
  |> Enum.filter(&File.regular?/1)
  |> Enum.map(&{to_charlist(&1), File.read!(&1)})

{:ok, rebar3} = "rebar3" |> System.find_executable() |> to_charlist() |> :escript.extract([])
File.write!(target <> ".ez", rebar3[:archive])
true = :code.add_path(to_charlist(target <> ".ez/rebar/ebin"))
{:ok, %{tarball: tarball}} = :r3_hex_tarball.create(metadata, files)
{:ok, %{metadata: %{"name" => name}}} = :r3_hex_tarball.unpack(tarball, to_charlist(target))
IO.puts("packed #{name}: #{Enum.map_join(files, " ", &elem(&1, 0))}")
