package transfer_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/tests/support/machinetest"
)

// step is the latency of a message, and patience bounds every wait, in virtual milliseconds.
const step, patience = 5, 600_000

// cluster runs whole nodes in virtual time. It counts the encoded bytes of their messages, and can
// limit the bandwidth of each sender.
type cluster struct {
	*machinetest.Cluster[*node]
	t *testing.T
	// rate is what a node can send in a millisecond, in bytes; 0 means unlimited.
	rate int
	// filter, if set, may change a message, and reports whether it arrives.
	filter   func(*paxos.Envelope) bool
	inFlight []transit
	// sent counts bytes, and writes the changes of records.
	sent, writes int
	starts       uint64
	// isOld hides paxos.CapRepair on new connections.
	isOld bool
}

type node struct {
	*machine.Node
	name string
	// busyUntil is when its link has sent the queued messages, in microseconds.
	busyUntil int64
	// disk is nil on an in-memory node.
	disk *disk
}

func (n *node) Name() string { return n.name }

type transit struct {
	paxos.Envelope
	arrival int64
}

// newCluster returns a cluster of size 3 with the named members, which have caught up.
func newCluster(t *testing.T, names ...string) *cluster {
	c := &cluster{Cluster: machinetest.New[*node](1_800_000_000_000, step), t: t}
	c.OnOutput = func(_ *node, out *paxos.Output) {
		for _, w := range out.Writes {
			if w.Record.Key != "" {
				c.writes++
			}
		}
	}
	for _, name := range names {
		c.start(name, paxos.Ordinary)
	}
	c.awaitMembers(names...)
	return c
}

// start starts a node without state.
func (c *cluster) start(name string, role paxos.Role) *node {
	n := c.newNode(name)
	n.SetRole(role)
	c.Join(n)
	return n
}

func (c *cluster) newNode(name string) *node {
	c.starts++
	return &node{name: name, Node: machine.NewNode(paxos.NodeID{Name: name, Incarnation: c.starts}, uint32(c.starts), 3, c.starts, paxos.DefaultTiming)}
}

// suspend disconnects a node. Join reconnects it with its state.
func (c *cluster) suspend(name string) *node {
	n := c.Nodes[name]
	c.Stop(name)
	for _, peer := range c.All() {
		c.Input(n, func(out *paxos.Output) { n.PeerDown(c.Now, peer.name, out) })
	}
	return n
}

// advance runs one step.
func (c *cluster) advance() {
	for e := range c.Pending {
		c.transmit(e)
	}
	c.Now += step
	c.inFlight = slices.DeleteFunc(c.inFlight, func(m transit) bool {
		if m.arrival <= c.Now {
			c.Deliver(m.Envelope)
		}
		return m.arrival <= c.Now
	})
	c.exchangeCapabilities()
	c.TickAll()
	for _, n := range c.All() {
		if n.disk != nil {
			c.runDisk(n)
		}
	}
}

func (c *cluster) transmit(e paxos.Envelope) {
	from := c.Nodes[e.From.Name]
	if from == nil || c.Nodes[e.To.Name] == nil || c.filter != nil && !c.filter(&e) {
		return
	}
	frame, err := codec.AppendFrame(nil, e.From, e.To, []paxos.Envelope{e})
	require.NoError(c.t, err)
	c.sent += len(frame)
	if c.rate > 0 {
		from.busyUntil = max(from.busyUntil, c.Now*paxos.Micro) + int64(len(frame)*paxos.Micro/c.rate)
	}
	c.inFlight = append(c.inFlight, transit{e, from.busyUntil / paxos.Micro})
}

func (c *cluster) exchangeCapabilities() {
	for _, n := range c.All() {
		for _, peer := range c.All() {
			if incarnation, needs := n.Member.NeedsCapabilities(peer.name); needs {
				names := slices.DeleteFunc(paxos.Supported(), func(x paxos.Capability) bool { return c.isOld && x == paxos.CapRepair })
				c.Input(n, func(out *paxos.Output) { n.SetCapabilities(c.Now, peer.name, incarnation, names, out) })
			}
		}
	}
}

// setOld changes the release of all nodes, which keep their state.
func (c *cluster) setOld(isOld bool) {
	c.isOld = isOld
	for _, n := range slices.Clone(c.All()) {
		c.Join(c.suspend(n.name))
	}
	c.pass(2 * step)
}

func (c *cluster) pass(ms int64) {
	for end := c.Now + ms; c.Now < end; {
		c.advance()
	}
}

// await advances until a condition holds, and returns how long that took.
func (c *cluster) await(what string, holds func() bool) (ms int64) {
	c.t.Helper()
	for ; !holds(); ms += step {
		if ms > patience {
			require.FailNow(c.t, "timeout until "+what)
		}
		c.advance()
	}
	return ms
}

// hasMembers reports whether exactly the named nodes are members, and have caught up.
func (c *cluster) hasMembers(names ...string) bool {
	return !slices.ContainsFunc(names, func(name string) bool {
		v := c.Nodes[name].View()
		return !v.Voting() || !v.Quorum() || v.Behind() > 0 || !slices.Equal(paxos.Names(v.Config().Members()), names)
	})
}

func (c *cluster) awaitMembers(names ...string) (ms int64) {
	c.t.Helper()
	return c.await(fmt.Sprint("the members are ", names), func() bool { return c.hasMembers(names...) })
}

func (n *node) hasSeat() bool { return n.Member.Config().Has(n.Member.Self()) }

func (c *cluster) resize(size int) {
	n := c.All()[0]
	c.Input(n, func(out *paxos.Output) { n.Resize(c.Now, size, out) })
}

// drop loses all messages of one type.
func drop[B paxos.Body](e *paxos.Envelope) bool {
	_, is := e.Body.(B)
	return !is
}

func key(i int) paxos.Key { return paxos.Key(fmt.Sprintf("app/key/%08d", i)) }

// each runs a request for each key of a range on a node, and returns how long they took together.
func (c *cluster) each(n *node, from, until int, request func(paxos.Key) paxos.Request) (ms int64) {
	clear(c.Results)
	for i := from; i < until; i++ {
		c.Begin(n, request(key(i)))
	}
	return c.await("the requests end", func() bool { return len(c.Results) == until-from })
}

// put puts a range of mutable keys on the first node.
func (c *cluster) put(from, until, valueBytes int) (ms int64) {
	value := paxos.Value(strings.Repeat("v", valueBytes))
	return c.each(c.All()[0], from, until, func(k paxos.Key) paxos.Request {
		return paxos.Request{Kind: paxos.Put, Key: k, Value: value, Ties: []paxos.Tie{paxos.Mutable}}
	})
}

// change swaps or deletes a range of keys on the first node.
func (c *cluster) change(kind paxos.Kind, from, until int) {
	n := c.All()[0]
	c.each(n, from, until, func(k paxos.Key) paxos.Request {
		return paxos.Request{Kind: kind, Key: k, Rev: n.Acceptor.Entry(k).Rev, Value: "changed"}
	})
}

func get(k paxos.Key) paxos.Request { return paxos.Request{Kind: paxos.Get, Key: k} }

// live returns the number of live entries that a node stores.
func (n *node) live() int {
	records, tombstones, _ := n.Acceptor.Held()
	return records - tombstones
}

// bytesOf returns how many bytes the nodes send during f.
func (c *cluster) bytesOf(f func()) int {
	before := c.sent
	f()
	return c.sent - before
}
