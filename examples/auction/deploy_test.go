//go:build unix

package main

import (
	"bytes"
	"crypto/md5"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// The next version of each program saves a currency when it opens a lot. It also kills its process
// after the charge for the lot in KILL_AFTER_CHARGE, before it saves that lot as settled.
var (
	nextGo = map[string]string{
		"import (":              `import ("os"; "syscall"`,
		"type Lot struct {":     "type Lot struct { Currency string `etf:\"currency\"`",
		"l.Status = statusOpen": `l.Status, l.Currency = statusOpen, "EUR"`,
		"l.Status = statusSettled": `for c.ID == os.Getenv("KILL_AFTER_CHARGE") { syscall.Kill(os.Getpid(), syscall.SIGKILL) }
			l.Status = statusSettled`,
	}
	nextElixir = map[string]string{
		"@new %{":                `@new %{currency: "", `,
		"%{lot | status: :open,": `%{lot | status: :open, currency: "EUR",`,
		"_id, %{status: :closed} = lot), do: save(%{lot | status: :settled})": `id, %{status: :closed} = lot) do
			if id == System.get_env("KILL_AFTER_CHARGE"), do: System.shell("kill -9 #{System.pid()}")
			save(%{lot | status: :settled})
			end`,
	}
)

const nodeA, nodeB, nodeC, nodeElixir = "a@127.0.0.1", "b@127.0.0.1", "c@127.0.0.1", "d@127.0.0.1"

// idOn returns an id that belongs on the first node, and without that on the second.
func idOn(prefix string, nodes ...string) string {
	for i := 0; ; i++ {
		id := fmt.Sprint(prefix, i)
		ranking := []string{nodeA, nodeB, nodeC, nodeElixir}
		slices.SortFunc(ranking, func(x, y string) int {
			scoreX, scoreY := md5.Sum([]byte(x+"\x00"+id)), md5.Sum([]byte(y+"\x00"+id))
			return bytes.Compare(scoreY[:], scoreX[:])
		})
		if slices.Equal(ranking[:len(nodes)], nodes) {
			return id
		}
	}
}

// service is three Go nodes and an Elixir node.
type service struct {
	t       *testing.T
	a, b, c *goNode
	elixir  *beam.Node
}

// awaitHost waits until an entity runs on a node.
func (s *service) awaitHost(kind, id, node string) {
	s.t.Helper()
	host := fmt.Sprintf("with {:ok, pid} <- PaxosKV.Client.Entity.start(:%s, %q), do: node(pid)", kind, id)
	beam.AwaitEval(s.t, s.elixir, host, fmt.Sprintf(":%q", node))
}

// awaitSaved waits for a field in the record of a lot, which starts no instance.
func (s *service) awaitSaved(lot, field, want string) {
	s.t.Helper()
	read := fmt.Sprintf("with {:ok, record} <- :paxos_kv.get({:paxos_kv_entity, :lots, %q}), do: elem(record, 1)[:%s]", lot, field)
	beam.AwaitEval(s.t, s.elixir, read, want)
}

// open opens a lot on the first of some nodes, and returns its id.
func (s *service) open(name string, seconds int, nodes ...string) string {
	s.t.Helper()
	lot := idOn(name, nodes...)
	s.awaitHost("lots", lot, nodes[0])
	require.Equal(s.t, "{Status:open Bidder: Price:0}", s.c.do("open %s %d", lot, seconds))
	return lot
}

// sellDuringKill closes a lot whose host dies after the charge. The bidder must pay once.
func (s *service) sellDuringKill(lot, bidder string, awaitExit func()) {
	s.t.Helper()
	s.elixir.Eval("{:ok, 100} = Auction.deposit(%q, 100); {:ok, _} = Auction.bid(%q, %[1]q, 30)", bidder, lot)
	require.Contains(s.t, s.c.do("bid %s other 30", lot), ErrTooLow.Error())
	require.Contains(s.t, s.c.do("close %s", lot), "Price:30")
	awaitExit()
	expect.Eventually(s.t, "the lot is settled", func() (bool, any) {
		summary := s.c.do("show %s", lot)
		return strings.Contains(summary, "Status:settled"), summary
	})
	require.Equal(s.t, "70", s.c.do("balance %s", bidder))
}

func TestServiceSurvivesKillsAndDeployOfNewField(t *testing.T) {
	beam.Need(t, beam.Elixir)
	parts.Long(t)
	const hour = 3600
	network := erlclient.Network(cluster.New(t, cluster.Setup{EPMD: true}))
	current, next, application := buildGo(t, nil), buildGo(t, nextGo), buildElixir(t, network)
	s := &service{t: t,
		a:      startGo(t, network, current, nodeA),
		b:      startGo(t, network, current, nodeB),
		c:      startGo(t, network, current, nodeC),
		elixir: startElixir(t, network, application, nodeElixir),
	}

	t.Log("Timers close lots that have no process.")
	sleeping := []string{s.open("rug", 3, nodeB), s.open("rug", 3, nodeElixir)}
	for _, lot := range sleeping {
		s.elixir.Eval(":ok = PaxosKV.Client.Entity.Testing.stop(:lots, %q, 60_000)", lot)
	}
	for _, lot := range sleeping {
		s.awaitSaved(lot, "status", ":settled")
	}

	t.Log("The first node gets the next version, and saves the new field.")
	deposits := 0
	deposit := func() { // into an account on each Go node
		deposits++
		for _, node := range []string{nodeA, nodeB, nodeC} {
			s.elixir.Eval("{:ok, %d} = Auction.deposit(%q, 1)", deposits, idOn("saver", node))
		}
	}
	s.awaitHost("accounts", idOn("saver", nodeA), nodeA)
	s.a.stopDuring(deposit)
	s.a = startGo(t, network, next, nodeA, "KILL_AFTER_CHARGE="+idOn("lamp", nodeA, nodeElixir))
	lamp, vase := s.open("lamp", hour, nodeA, nodeElixir), s.open("vase", hour, nodeA, nodeB)

	t.Log("It dies after a charge. The old code of both languages takes over, and keeps the field.")
	s.sellDuringKill(lamp, idOn("ann", nodeElixir), func() {
		expect.Eventually(t, "the node is killed", func() bool { return !s.a.Running() })
	})
	s.awaitHost("lots", vase, nodeB)
	s.elixir.Eval("{:ok, %%{price: 10}} = Auction.bid(%q, \"bob\", 10)", vase)
	require.Equal(t, "{:error, :too_low}", s.elixir.Eval(`Auction.bid(%q, "eve", 10)`, vase))

	t.Log("The deploy continues, and no deposit is lost or doubled.")
	s.a = startGo(t, network, next, nodeA)
	s.awaitHost("lots", vase, nodeA)
	s.b.stopDuring(deposit)
	s.b = startGo(t, network, next, nodeB)
	s.awaitHost("accounts", idOn("saver", nodeB), nodeB)
	s.c.stopDuring(deposit)
	s.c = startGo(t, network, next, nodeC)
	s.awaitHost("accounts", idOn("saver", nodeC), nodeC)
	s.elixir.Eval(":ok = Application.stop(:auction)")
	s.elixir.Kill()
	s.elixir = startElixir(t, network, application, nodeElixir, edit(t, "elixir/lib/auction/lot.ex", nextElixir))
	desk := s.open("desk", hour, nodeElixir)
	deposit()
	for _, lot := range []string{lamp, vase, desk} {
		s.awaitSaved(lot, "currency", `"EUR"`)
	}

	t.Log("The Elixir node dies after a charge, and a Go node takes over.")
	s.elixir.Eval(`System.put_env("KILL_AFTER_CHARGE", %q)`, desk)
	s.sellDuringKill(desk, idOn("carol", nodeB), s.elixir.WaitExit)
}
