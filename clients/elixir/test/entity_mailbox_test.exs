defmodule PaxosKV.Client.EntityMailboxTest do
  use ExUnit.Case, async: true

  import ExUnit.CaptureLog

  @take ~S'''
  def take do
    receive do
      {tag, {:add, n}} when tag in [:"$gen_cast", :other] -> n
    after
      0 -> 0
    end
  end
  '''
  @await "def await(ref), do: receive(do: ({^ref, reply} -> reply))\n"
  @skip "def skip, do: receive(do: (_ -> skip()))\n"
  @mentions ~S'''
  def later, do: Process.send_after(self(), {:"$gen_cast", :tick}, 10)
  def handle_info({:"$gen_call", _, _}, state), do: {:noreply, state}
  '''

  test "a selective receive selects the mailbox" do
    assert default(Taker, @take <> @await <> @mentions) == :selective
    assert default(Mentioner, @skip <> @await <> @mentions) == :next
  end

  test "a catch-all receive prevails, with one warning" do
    log =
      capture_log(fn ->
        assert default(Skipper, @take <> @skip) == :next
        assert :paxos_kv_entity_mailbox_default.of_module(Skipper) == :next
      end)

    assert [_] = Regex.scan(~r/Skipper.*set the host option mailbox/, log)
  end

  defp default(module, functions) do
    [{^module, beam}] =
      Code.compile_string("""
      defmodule #{inspect(module)} do
        use GenServer
        def init(id), do: {:ok, id}
        #{functions}
      end
      """)

    file = Path.join(System.tmp_dir!(), "#{module}#{System.pid()}.beam")
    File.write!(file, beam)
    on_exit(fn -> File.rm!(file) end)
    {:module, ^module} = :code.load_binary(module, to_charlist(file), beam)
    :paxos_kv_entity_mailbox_default.of_module(module)
  end
end
