defmodule PaxosKV.Client.AloneTest do
  use ExUnit.Case, async: false

  alias PaxosKV.Client
  alias PaxosKV.Client.Error

  # These need no cluster.

  test "without a node there is an error, in time" do
    options = [at: :nobody@nowhere, timeout: 100, no_quorum: :return]

    for call <- [
          &Client.put(:k, :v, &1),
          &Client.get(:k, &1),
          &Client.pid(:k, &1),
          &Client.node(:k, &1),
          &Client.nodes/1,
          &Client.cluster_size/1,
          &Client.nodes_and_cluster_size/1,
          &Client.quorum/1,
          &Client.resize_cluster(3, &1)
        ] do
      # A node that could dial does not know that nothing has arrived.
      reasons = if Node.alive?(), do: [:no_node, :timeout, :indeterminate], else: [:no_node]
      assert {:error, reason} = call.(options)
      assert reason in reasons
    end

    assert Client.ping(options) == :pang
    assert_raise Error, ~r/^get :k: :/, fn -> Client.get!(:k, options) end
  end

  test "an error about an option names the option and its value" do
    for {options, cause} <- [
          {[timeout: :soon], ~r/timeout.*soon/},
          {[pid: self()], "no option pid"},
          {[ttl: 5], "{ttl,5}"},
          {1, ~r/list.*1/}
        ] do
      assert {:error, {:bad_request, text}} = Client.get(:k, options)
      assert text =~ cause
      assert_raise Error, "get :k: " <> text, fn -> Client.get!(:k, options) end
    end

    assert {:error, {:bad_request, text}} = Client.put(:k, 1, pid: :not_a_pid)
    assert text =~ ~r/option pid.*not_a_pid/
  end

  test "h finds a text for everything" do
    erlang = [:paxos_kv, :paxos_kv_cached, :paxos_kv_config, :paxos_kv_names, :paxos_kv_singleton]

    for module <- [:paxos_kv_entity | erlang] ++ Application.spec(:paxos_kv_client, :modules),
        module not in [Client.Isolate.Restarter, Client.Store.Binary, Client.Store.Options],
        {:docs_v1, _, _, _, text, _, parts} = Code.fetch_docs(module) do
      assert %{"en" => _} = text

      # What a behaviour asks for is hidden.
      for {{:function, name, arity}, _, _, doc, _} <- parts,
          do: assert(doc != :none, "#{inspect(module)}.#{name}/#{arity}")
    end
  end

  test "a store refuses unsafe options before it starts a node" do
    for {options, cause} <- [
          {[], "private: true"},
          {[name: nil], "private: true"},
          {[private: false], "private: true"},
          {[private: true, name: "store"], "only one"},
          {[private: true, data_dir: "kv"], ":data_dir requires the option :name"},
          {[name: "store", plaintext: "false"], ":plaintext must be true or false"},
          {[name: "store", data_dir: ""], ":data_dir is empty"},
          {[name: "store", args: ~w(--http-token hunter2)], "PAXOSKV_HTTP_TOKEN"},
          {[name: "store", args: ~w(--former-cookie=hunter2)], "PAXOSKV_FORMER_COOKIE"}
        ] do
      error = assert_raise ArgumentError, fn -> Client.Store.start_link(options) end
      assert error.message =~ cause
      refute error.message =~ "hunter2"
    end
  end

  @tag :capture_log
  test "the child" do
    assert Client.child_spec(nodes: [:a@b]) == %{
             id: Client,
             start: {Client, :start_link, [[nodes: [:a@b]]]}
           }

    assert %{id: :mine} = Client.child_spec(id: :mine)
    assert_raise ArgumentError, fn -> Client.start_link(nods: []) end
    assert Client.start_link(nodes: []) == :ignore
    known = Application.get_env(:paxos_kv, :nodes)
    assert Client.start_link(nodes: :one@nowhere) == :ignore
    assert Application.get_env(:paxos_kv, :nodes) == known ++ [:one@nowhere]
    Application.put_env(:paxos_kv, :nodes, known)

    :ok = Application.stop(:paxos_kv)
    :ok = Application.unload(:paxos_kv)
    assert Client.start_link(nodes: :one@nowhere) == :ignore
    assert Application.get_env(:paxos_kv, :nodes) == [:one@nowhere]
    Application.put_env(:paxos_kv, :nodes, known)
    assert_raise ArgumentError, ~r/"one@nowhere"/, fn -> Client.start_link(nodes: "one@nowhere") end
  end
end
