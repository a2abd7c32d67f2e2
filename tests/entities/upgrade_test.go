package entities

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/release"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// The hosts are two of the store's three members.
func TestGoHostsUpgrade(t *testing.T) {
	t.Parallel()
	u := startUpgrade(t)
	u.beginOnOldHosts(u.old[0], u.old[1])
	u.replaceHost(&u.a, func() driver { return u.replaceMember(0) })
	u.replaceHost(&u.b, func() driver { return u.replaceMember(1) })
	u.replaceMember(2)
	u.finish()
}

// The hosts are clients of the first member. It is upgraded before them, and the others after them.
func TestErlangHostsUpgrade(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	u := startUpgrade(t)
	source := u.release.Source + "/clients/erlang/paxos_kv"
	a, b := u.startErlang(source, "a"), u.startErlang(source, "b")
	u.beginOnOldHosts(a, b)
	u.replaceMember(0)
	u.replaceHost(&u.a, func() driver { return u.replaceErlang(a) })
	u.replaceHost(&u.b, func() driver { return u.replaceErlang(b) })
	u.replaceMember(1)
	u.replaceMember(2)
	u.finish()
}

// upgrade is a scene whose nodes begin with the last release, except for the caller. Each node
// calls entities all the time, until just before its own stop.
type upgrade struct {
	scene
	release release.Release
	network beam.Network
	logs    *spawn.Logs
	// old has the first members of the store, and current the nodes with today's store.
	old     []*releasedDriver
	current []*goDriver
	// resting has the remembered entities that get no calls, and finished one that has exited.
	resting  []string
	finished string
	// counts has the acknowledged increments of the others, and calls the requests to them.
	counts map[string]int
	calls  map[driver]map[string]pending
}

func startUpgrade(t *testing.T) *upgrade {
	r := release.Build(t)
	c := cluster.New(t, cluster.Setup{EPMD: true})
	u := &upgrade{scene: scene{T: t, kind: "upgraded"}, release: r,
		network: erlclient.Network(c), logs: new(spawn.Logs),
		calls: make(map[driver]map[string]pending)}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(u.logs.Excerpt())
		}
	})
	for i := range members {
		u.old = append(u.old, startReleased(t, u.release, u.config(cluster.Name(i+1)), u.logs))
	}
	for _, d := range u.old { // the caller would otherwise take a seat
		d.do("AwaitMembers", Arguments{})
	}
	caller := startMember(t, u.config("caller@127.0.0.1"), u.logs)
	u.caller, u.store, u.current = caller, caller.store(), []*goDriver{caller}
	return u
}

func (u *upgrade) config(name string) memberConfig { return memberAmongThree(u.network, name) }

// memberAmongThree describes a node that connects to the first three of a network.
func memberAmongThree(network beam.Network, name string) memberConfig {
	peers := []string{cluster.Name(1), cluster.Name(2), cluster.Name(3)}
	peers = slices.DeleteFunc(peers, func(peer string) bool { return peer == name })
	return memberConfig{Name: name, Cookie: network.Cookie, EPMD: network.EPMDPort, Peers: peers}
}

func (u *upgrade) startErlang(source, name string) *erlangDriver {
	return startErlang(u.T, otp25, source, name, u.network, cluster.Name(1))
}

// replaceMember stops a member of the release cleanly, and starts a current one with its name.
func (u *upgrade) replaceMember(i int) driver {
	u.old[i].close()
	g := startMember(u.T, u.config(u.old[i].name()), u.logs)
	u.current = append(u.current, g)
	for _, each := range u.current {
		awaitMembers(each)
	}
	return g
}

// replaceErlang stops the supervisor and then the node, as the stop of a release does.
func (u *upgrade) replaceErlang(old *erlangDriver) driver {
	old.stop(u.kind)
	expect.Eventually(u, "the drain of "+old.Name, func() bool { return old.hasStopped(u.kind) })
	old.Eval("application:stop(paxos_kv)")
	old.kill()
	name, _, _ := strings.Cut(old.Name, "@")
	return u.startErlang(erlclient.Source, name)
}

func (u *upgrade) beginOnOldHosts(a, b driver) {
	u.a, u.b = a, b
	u.begin(options{remember: true}, a, b)
	u.resting, u.finished = u.bumpMany(10), u.id(a)
	u.call(u.finished, "add").returns("{ok,1}")
	u.call(u.finished, "stop").returns("{ok,ok}")
	u.counts = map[string]int{u.id(a): 0, u.id(b): 0}
	for _, d := range []driver{a, b, u.caller} {
		u.startCalls(d)
	}
	u.options.alarms = true
}

func (u *upgrade) startCalls(from driver) {
	u.calls[from] = make(map[string]pending)
	for id := range u.counts {
		r := u.request(opCall, id, "add")
		r.pause = 10 * time.Millisecond
		u.calls[from][id] = u.repeat(from, math.MaxInt32, r)
	}
}

// endCalls checks the last result of each caller, which stops at its first error.
func (u *upgrade) endCalls(from driver) {
	u.Helper()
	for id, call := range u.calls[from] {
		from.set(enough, id, true)
		result, count := call.wait()
		require.Contains(u, result, "{ok,", call.what)
		u.counts[id] += count
	}
	delete(u.calls, from)
}

// swapHost gives a or b a new node.
func (u *upgrade) swapHost(host *driver, replace func() driver) {
	u.Helper()
	u.endCalls(*host)
	u.forget(*host)
	*host = replace()
	u.join(*host)
	u.startCalls(*host)
}

// replaceHost is swapHost, and waits until both hosts run their shares without a request.
func (u *upgrade) replaceHost(host *driver, replace func() driver) {
	u.Helper()
	u.swapHost(host, replace)
	for _, d := range u.serving {
		u.awaitRunning(d, (len(u.resting)+len(u.counts))/2)
	}
}

// finish checks that no call has failed, and that all entities have their counts and their hints.
func (u *upgrade) finish() {
	for from := range u.calls {
		u.endCalls(from)
	}
	for id, count := range u.counts {
		u.call(id, "get").returns(fmt.Sprintf("{ok,%d}", count))
	}
	u.awaitIndex(entitykey.Complete)
	u.awaitHints(make([]int64, len(u.resting)+len(u.counts))...)
	for _, id := range u.resting {
		u.call(id, "get").returns("{ok,1}")
	}
	u.awaitRecord(u.finished, "{idle,1}")
	u.awaitPoll(u.a, after(0))
	u.end()
}
