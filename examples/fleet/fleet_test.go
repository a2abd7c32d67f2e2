package main

import (
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// guideBlocks returns the code blocks of the guide in a language.
func guideBlocks(t *testing.T, language string) (blocks []string) {
	page, err := os.ReadFile("../../docs/guides/supervisors.md")
	require.NoError(t, err)
	for _, m := range regexp.MustCompile("(?ms)^```"+language+"\n(.*?)^```$").FindAllStringSubmatch(string(page), -1) {
		blocks = append(blocks, m[1])
	}
	require.NotEmpty(t, blocks)
	return blocks
}

func TestGuideQuotesExample(t *testing.T) {
	files, err := filepath.Glob("*.*")
	require.NoError(t, err)
	var source strings.Builder
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		source.Write(text)
	}
	unindented := strings.NewReplacer("\t", "").Replace
	for _, block := range append(guideBlocks(t, "go"), guideBlocks(t, "erlang")[0]) {
		require.True(t, strings.Contains(unindented(source.String()), unindented(block)), block)
	}
}

// start starts three nodes on which the application supervises the store.
func start(t *testing.T) *paxoskvtest.Cluster {
	return apptest.ClusterWith(t, 3, paxoskvtest.Options{Node: func(_ int, o *node.Options) {
		o.Applications = []gen.ApplicationBehavior{&application{store: sup.Options{InMemory: true}}}
	}})
}

// awaitOnline waits until the scheduler, as node 2 finds it, has that many devices.
func awaitOnline(t *testing.T, c *paxoskvtest.Cluster, want int) {
	t.Helper()
	caller := apptest.Spawn(t, c.Node(2))
	expect.Eventually(t, fmt.Sprint(want, " devices are online"), func() (bool, any) {
		pid, err := c.Store(2).WhereisSingleton(t.Context(), etf.Atom("scheduler"))
		if err != nil {
			return false, err
		}
		got := caller.Do(t, func(p *gen.ServerProcess) (etf.Term, error) {
			online, err := p.Call(pid, etf.Atom("online"))
			return fmt.Sprint(online, err), nil
		})
		return got == fmt.Sprint(want, nil), got
	})
}

func TestRegistryFollowsDevicesThroughFailures(t *testing.T) {
	t.Parallel()
	const count = 50
	c := start(t)
	connectAll := func(node int, firmware string) {
		for i := range count {
			require.NoError(t, connect(c.Node(node), fmt.Sprint("d", i), firmware))
		}
		awaitOnline(t, c, count)
		expect.Eventually(t, "the history has "+firmware, func() (bool, any) {
			list, err := firmwares(t.Context(), c.Store(2), "d7", nil)
			return err == nil && slices.Contains(list, firmware), list
		})
	}
	connectAll(0, "1.4")

	c.Partition(0)
	expect.Eventually(t, "the key of a device is erased", func() bool {
		_, err := c.Store(2).Bucket("devices").Text().Get(t.Context(), "d7")
		return errors.Is(err, paxoskv.ErrNotFound)
	})
	awaitOnline(t, c, 0)
	c.Heal()
	awaitOnline(t, c, count)

	c.Stop(0)
	awaitOnline(t, c, 0)
	connectAll(1, "1.5")
}

func TestCommandsOfGuideWork(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	c := start(t)
	var nodes []node.Node
	replacements := []string{"curl ", "curl -s --noproxy '*' "}
	for i := range 3 {
		server := httptest.NewServer(routes(c.Node(i), c.Store(i)))
		t.Cleanup(server.Close)
		nodes = append(nodes, c.Node(i))
		replacements = append(replacements,
			fmt.Sprint("127.0.0.1:", 8081+i), server.URL, fmt.Sprintf("%c@127.0.0.1", 'a'+i), c.Node(i).Name())
	}
	localize := strings.NewReplacer(replacements...).Replace

	for line := range strings.Lines(localize(guideBlocks(t, "sh")[1])) {
		command, want, _ := strings.Cut(line, "# ")
		expect.Eventually(t, command, func() (bool, any) {
			reply, err := exec.Command("sh", "-c", command).Output()
			require.NoError(t, err)
			return string(reply) == want, string(reply)
		})
	}

	otp := beam.All()[0]
	erlang := beam.StartBeside(t, otp, "one@127.0.0.1", c.Cookie(), nodes,
		"-pa", erlclient.Build(t, otp)+"/ebin", "-paxos_kv", "nodes", localize("['a@127.0.0.1','b@127.0.0.1']"))
	erlang.LoadErlang("device.erl")
	for line := range strings.Lines(localize(guideBlocks(t, "erlang")[1])) {
		if expression, isCode := strings.CutSuffix(line, ".\n"); isCode && !strings.HasPrefix(line, "%") {
			erlang.Eval("%s", expression)
		}
	}
	require.Equal(t, `{true,{ok,[<<"1.4">>]}}`, erlang.Eval("{Online >= 1, Firmwares}"))

	erlang.Eval(`{ok, Third} = device:start_link(<<"d3">>, <<"2.1">>)`)
	awaitOnline(t, c, 2)
	found, err := paxoskv.As[registration](c.Store(0).Bucket("devices").Text().Get(apptest.Context(t), "d3"))
	require.NoError(t, err)
	require.Equal(t, "2.1", found.Firmware)
	require.Equal(t, etf.Atom(erlang.Name), apptest.Spawn(t, c.Node(0)).Do(t, func(p *gen.ServerProcess) (etf.Term, error) {
		return p.Call(found.Pid, etf.Atom("node"))
	}))

	// The process registers again after it has lost its lock.
	erlang.Eval(`{ok, _, Held} = paxos_kv:get(<<"d3">>, [{bucket, devices}, rev]), ok = paxos_kv:delete(<<"d3">>, Held, [{bucket, devices}])`)
	erlang.Eval(`receive {paxos_kv, Watch, {departed, <<"d3">>, _, _, _}} -> ok end`)
	for range 2 {
		erlang.Eval(`receive {paxos_kv, Watch, {arrived, <<"d3">>, _, #{pid := Third}, _}} -> ok end`)
	}
}
