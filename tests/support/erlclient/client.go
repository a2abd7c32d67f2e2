// Package erlclient connects Erlang and Elixir nodes to a cluster of real nodes, with or without
// the client paxos_kv.
package erlclient

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/repo"
)

// Mix runs a command of mix in the directory of the Elixir client, below dir.
func Mix(t *testing.T, o beam.OTP, dir string, network beam.Network, env []string, args ...string) string {
	t.Helper()
	args = append([]string{"--chdir=" + dir + "/elixir", "mix"}, args...)
	cmd := o.Command(dir, network.EPMDPort, "env", args...)
	// On a loaded machine, a VM with several schedulers stalls for seconds, and the doctests have
	// the default timeout.
	cmd.Env = append(cmd.Env, "ERL_FLAGS=+S 1")
	cmd.Env = append(cmd.Env, append(env, "MIX_ENV=test")...)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "OTP %s: %v\n%s", o.Release, args, out)
	return string(out)
}

// NodeNames returns the names of nodes, separated by commas.
func NodeNames(nodes []*cluster.Node) string {
	var names []string
	for _, n := range nodes {
		names = append(names, n.Name)
	}
	return strings.Join(names, ",")
}

// Start starts a node with the application, configured with some nodes of the
// cluster.
func Start(t *testing.T, o beam.OTP, name string, n beam.Network, nodes ...*cluster.Node) *beam.Node {
	t.Helper()
	e := beam.StartErlang(t, o, name, n, "-pa", o.Output(t, erlangClient)+"/paxos_kv/ebin", "-paxos_kv", "nodes", List(nodes),
		"-kernel", "logger_level", "none")
	require.Equal(t, "{ok,[paxos_kv]}", e.Eval("application:ensure_all_started(paxos_kv)"))
	return e
}

// StartPatient is Start with PatientSilence, even if the store has the default timeout.
func StartPatient(t *testing.T, o beam.OTP, name string, n beam.Network, nodes ...*cluster.Node) *beam.Node {
	t.Helper()
	n.Silence = PatientSilence
	return Start(t, o, name, n, nodes...)
}

// List is the list of the names of nodes.
func List(nodes []*cluster.Node) string {
	var names []string
	for _, n := range nodes {
		names = append(names, "'"+n.Name+"'")
	}
	return "[" + strings.Join(names, ",") + "]"
}

// Used is the node that the client uses.
func Used(t *testing.T, e *beam.Node, nodes []*cluster.Node) *cluster.Node {
	t.Helper()
	name := e.Eval("element(2, paxos_kv_finder:find(undefined, retry, 30000))")
	for _, n := range nodes {
		if "'"+n.Name+"'" == name {
			return n
		}
	}
	t.Fatalf("%s asks %s", e.Name, name)
	return nil
}

// StartNaming starts a client on the oldest and the newest OTP, with the module of
// tests/testdata/named.erl.
func StartNaming(t *testing.T, nodes []*cluster.Node, network beam.Network) (a, b *beam.Node) {
	t.Helper()
	var es []*beam.Node
	for _, o := range beam.Ends() {
		e := Start(t, o, "names"+o.Release+"@127.0.0.1", network, nodes[0])
		e.LoadErlang(repo.Path("tests/testdata/named.erl"))
		es = append(es, e)
	}
	return es[0], es[1]
}
