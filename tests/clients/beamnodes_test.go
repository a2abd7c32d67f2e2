package clients

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// tied puts two keys that are tied to an Erlang node: one to a process, one to the node.
func tied(t *testing.T, e *beam.Node, nodes []*cluster.Node, life any) map[etf.Atom]cluster.Result {
	t.Helper()
	old := make(map[etf.Atom]cluster.Result)
	for i, on := range []string{"pid", "node"} {
		key := cluster.Atom("%s %s %v", e.Name, on, life)
		option := map[string]string{"pid": "{pid, ties:start()}", "node": "{node, node()}"}[on]
		e.Eval("{ok, 1} = ties:put(%s, '%s', 1, [%s])", erlclient.Server(nodes[i]), key, option)
		r, err := nodes[2].Get(key)
		require.NoError(t, err)
		ends := r.Ties.Nodes
		for _, pid := range r.Ties.PIDs {
			ends = append(ends, string(pid.Node))
		}
		require.Equal(t, []string{e.Name}, ends)
		old[key] = r
	}
	return old
}

func allGone(t *testing.T, nodes []*cluster.Node, old map[etf.Atom]cluster.Result) {
	t.Helper()
	for key, r := range old {
		cluster.Gone(t, nodes, key)
		cluster.Again(t, nodes, key, r)
	}
}

// Keys are erased when the Erlang node ends that they, or their process, are tied to:
// when it stops in order, when it is killed, and when it restarts under its name before
// anybody notices.
func TestKeysErasedWhenErlangNodeStops(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		name := "node" + o.Release + "@127.0.0.1"
		for life, end := range []string{"stop", "kill", "kill and restart"} {
			e := erlclient.StartTies(t, o, name, nodes, network)
			old := tied(t, e, nodes, life)
			if end == "stop" {
				e.Eval("init:stop()")
				e.WaitExit()
			} else {
				e.Kill()
			}
			unmapped(t, network, name)
			if end == "kill and restart" {
				e = erlclient.StartTies(t, o, name, nodes, network)
				again := tied(t, e, nodes, "again")
				allGone(t, nodes, old)
				for key, r := range again {
					cluster.Holds(t, nodes, key, r) // keys can be tied to its new start
				}
				e.Kill()
				unmapped(t, network, name)
				allGone(t, nodes, again)
				continue
			}
			allGone(t, nodes, old)
		}
		cluster.NothingLeft(t, nodes)
	})
}

// unmapped waits until EPMD has forgotten a node that has ended, so that
// another may have its name.
func unmapped(t *testing.T, n beam.Network, name string) {
	t.Helper()
	alive, _, _ := strings.Cut(name, "@")
	expect.Eventually(t, "EPMD has dropped "+alive, func() (bool, any) {
		_, err := epmd.Lookup(context.Background(), fmt.Sprintf("127.0.0.1:%d", n.EPMDPort), alive)
		return errors.Is(err, epmd.ErrUnknownNode), err
	})
}

// linked waits until all of the nodes are connected to another, or none is, and their
// stores know that.
func linked(t *testing.T, nodes []*cluster.Node, name string, want bool) {
	t.Helper()
	for _, n := range nodes {
		expect.Eventually(t, fmt.Sprintf("%s is linked with %s: %v", n.Name, name, want), func() (bool, any) {
			peers := n.Peers()
			known := n.Creation(name)
			return slices.Contains(peers, name) == want && (known != 0) == want, fmt.Sprint(known, peers)
		})
	}
}

// dialTime is how long a put waits for members that dial the node of its tie.
const dialTime = 700 * time.Millisecond

// dialled repeats a put that makes members dial, until it succeeds. It may be refused if
// the machine was so busy that the members did not connect in time.
func dialled(t *testing.T, key any, put func() error) {
	t.Helper()
	expect.Eventually(t, fmt.Sprintf("the members dial in time for %v", key), func() (bool, any) {
		began := time.Now()
		err := put()
		if took := time.Since(began); took >= dialTime && errors.Is(err, paxoskv.ErrInvalidValue) {
			return false, fmt.Sprintf("%v after %v", err, took)
		}
		require.NoError(t, err)
		return true, nil
	})
}

// A key can be tied to a process or a node even if only one member is connected to it:
// the others dial it, during the put and later.
func TestMembersDialTheNodeOfATie(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	few := startBoth(t, "few", nodes[:1], network)
	none := startBoth(t, "none", nil, network)
	held := make(map[*beam.Node]cluster.Result)
	for _, e := range few {
		e.Eval("P = ties:start(), ok")
		dialled(t, keyOf(e, "pid"), func() error {
			answer := e.Eval("ties:put(%s, '%s', 1, [{pid, P}])", erlclient.Server(nodes[0]), keyOf(e, "pid"))
			if answer == "{error,invalid_value}" {
				return paxoskv.ErrInvalidValue
			}
			require.Equal(t, "{ok,1}", answer)
			return nil
		})
		linked(t, nodes, e.Name, true)
		r, err := nodes[1].Get(keyOf(e, "pid"))
		require.NoError(t, err)
		held[e] = r
	}
	for _, e := range none {
		// No member is connected to it, and yet it is enough to name it.
		var r cluster.Result
		dialled(t, keyOf(e, "node"), func() (err error) {
			r, err = nodes[2].Put(keyOf(e, "node"), 1, cluster.Options{Nodes: []string{e.Name}})
			return err
		})
		held[e] = r
		linked(t, nodes, e.Name, true)
		// If the connection is lost while a key is tied to the node, it is made again.
		beam.Disconnect(t, e, nodes[0].Name)
		linked(t, nodes, e.Name, true)
	}
	swept(t, nodes)
	for i := range few {
		cluster.Holds(t, nodes, keyOf(few[i], "pid"), held[few[i]])
		cluster.Holds(t, nodes, keyOf(none[i], "node"), held[none[i]])
		few[i].Eval("exit(P, bye)")
		cluster.Gone(t, nodes, keyOf(few[i], "pid"))
		none[i].Kill()
		cluster.Gone(t, nodes, keyOf(none[i], "node"))
	}
}

// A put is refused if too few members can connect to the node of its tie, because they
// would erase the key at once. One member that cannot connect makes no difference.
func TestTiedPutNeedsQuorumConnectedToItsNode(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	both := startBoth(t, "parted", nodes[:1], network)
	part := func(e *beam.Node, n *cluster.Node) {
		n.Disconnect(e.Name)
		linked(t, []*cluster.Node{n}, e.Name, false)
	}
	held := make(map[*beam.Node]cluster.Result)
	for _, e := range both {
		k := keyOf(e, "k")
		part(e, nodes[1])
		part(e, nodes[2])
		for _, option := range []string{"{pid, self()}", "{node, node()}"} {
			require.Equal(t, "{error,invalid_value}", e.Eval("ties:put(%s, '%s', 1, [%s])", erlclient.Server(nodes[0]), k, option))
		}
		_, err := nodes[0].Put(k, 1, cluster.Options{Nodes: []string{e.Name}})
		require.ErrorIs(t, err, paxoskv.ErrInvalidValue)
		require.Regexp(t, e.Name+".* 2 of 3 members", err)
		_, err = nodes[1].Put(k, 1, cluster.Options{Nodes: []string{e.Name}})
		require.ErrorIs(t, err, paxoskv.ErrInvalidValue)
		require.Regexp(t, e.Name+".*node is not connected", err)
		cluster.Gone(t, nodes, k)

		erlclient.Introduce(t, nodes[1], e)
		e.Eval("{ok, 1} = ties:put(%s, '%s', 1, [{pid, self()}, {node, node()}])", erlclient.Server(nodes[0]), k)
		r, err := nodes[2].Get(k)
		require.NoError(t, err)
		held[e] = r
	}
	swept(t, nodes)
	for _, e := range both {
		cluster.Holds(t, nodes, keyOf(e, "k"), held[e])
		linked(t, nodes[2:], e.Name, false)
		part(e, nodes[0])
		cluster.Gone(t, nodes, keyOf(e, "k"))
	}
}
