defmodule PaxosKV.Client.Store.Options do
  # Translates between the options of a store and the flags of its node. The node decides which
  # combinations are safe, because :args and its environment variables count too.
  @moduledoc false

  alias PaxosKV.Client.Store

  @named_only [:join, :size, :data_dir, :in_memory, :no_seat]
  @booleans [:private, :in_memory, :no_seat, :plaintext]
  @others [:name, :private, :plaintext, :buckets, :args, :binary, :wait]
  @secret_flags ~w(cookie former-cookie http-token http-write-token)

  # The ways in which the node's errors name a setting, and the option for each.
  @translations %{
    "--data-dir" => ":data_dir",
    "--data-dir DIR" => "`data_dir: DIR`",
    "--in-memory" => "`in_memory: true`",
    "--no-seat" => "`no_seat: true`",
    "--plaintext" => "`plaintext: true`",
    "--plaintext (paxoskv.Plaintext)" => "`plaintext: true`",
    "Plaintext (--plaintext)" => "`plaintext: true`",
    "--tls-ca)" => "--tls-ca in :args)",
    "--join" => ":join",
    "--size" => ":size"
  }

  @doc "Returns the options, or raises if one is invalid."
  @spec validate!([Store.option()]) :: [Store.option()]
  def validate!(options) do
    options = Keyword.validate!(options, @named_only ++ @others)

    for option <- @booleans, options[option] not in [nil, true, false] do
      raise ArgumentError,
            "the option #{inspect(option)} must be true or false, got: #{inspect(options[option])}"
    end

    for option <- [:name, :data_dir], options[option] in ["", ~c"", :""] do
      raise ArgumentError, "the option #{inspect(option)} is empty; give it a value, or remove it"
    end

    check_scope!(options)
    Enum.each(Keyword.get(options, :args, []), &refuse_secret!/1)
    options
  end

  defp check_scope!(options) do
    cond do
      options[:name] && options[:private] ->
        raise ArgumentError,
              "a private store has no name; pass only one of :name and `private: true`"

      options[:name] ->
        :ok

      option = Enum.find(@named_only, &options[&1]) ->
        raise ArgumentError, "the option #{inspect(option)} requires the option :name"

      options[:private] ->
        :ok

      true ->
        raise ArgumentError,
              "cannot start #{inspect(Store)}: it has neither :name nor `private: true`; for an " <>
                "empty store that shares no keys or locks with other VMs, as in tests, use " <>
                "{#{inspect(Store)}, private: true}; for a cluster, pass :name, :join and :data_dir"
    end
  end

  defp refuse_secret!(argument) do
    with "--" <> rest <- to_string(argument),
         [flag | _] when flag in @secret_flags <- String.split(rest, "=") do
      variable = "PAXOSKV_" <> String.upcase(String.replace(flag, "-", "_"))

      raise ArgumentError,
            "the option :args has --#{flag}, but other users can read a command line; " <>
              "remove it, and give a store with :name the environment variable #{variable}"
    end
  end

  @doc "Returns the command line of the node."
  @spec arguments(node, [Store.option()]) :: [String.t()]
  def arguments(node, options) do
    private = [size: 1, "in-memory": true, "log-level": :warn]

    named = [
      size: options[:size],
      "data-dir": options[:data_dir] && to_string(options[:data_dir]),
      "in-memory": options[:in_memory],
      "no-seat": options[:no_seat],
      join: List.wrap(options[:join]) -- [node]
    ]

    common = [plaintext: options[:plaintext], bucket: options[:buckets]]

    flags =
      for {flag, values} <- if(options[:name], do: named, else: private) ++ common,
          value <- List.wrap(values),
          do: "--#{flag}=#{text(value)}"

    ["#{node}" | flags] ++ Keyword.get(options, :args, [])
  end

  # The store drops the prefix of an Elixir alias from the bucket of a request.
  defp text(value), do: String.replace_prefix("#{value}", "Elixir.", "")

  @doc "Replaces the flags in a line of the node's output with the options that set them."
  @spec translate(String.t()) :: String.t()
  def translate(line), do: String.replace(line, Map.keys(@translations), &@translations[&1])
end
