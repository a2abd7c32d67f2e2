package script

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/tests/support/machinetest"
)

// interpreter is the state of a running script: a machinetest cluster, and the transcript of the
// current command.
type interpreter struct {
	*machinetest.Cluster[*node]
	size int
	features
	// incarnations counts the starts of each node.
	incarnations map[string]uint64
	// lost are the patterns of the messages that the network drops.
	lost [][]string
	// verb is the running command, and shows is its verbosity.
	verb  string
	shows shown
	// kinds lists the message types to show; empty means all.
	kinds      []string
	transcript []string
}

// features are the optional parts of the nodes, which the command with selects.
type features struct {
	// capabilities makes the nodes exchange their capabilities. Without that they use no extension
	// of the protocol, which keeps a scenario short.
	capabilities bool
	// disks makes the nodes persistent.
	disks bool
}

type node struct {
	*machine.Node
	id    paxos.NodeID
	calls map[paxos.OpID]call
	logs  bool
	// found has, for each key, the rev that a call on this node last returned.
	found map[paxos.Key]paxos.Rev
	// disk is nil for an in-memory node.
	disk *disk
}

func (n *node) Name() string { return n.id.Name }

type call struct {
	verb string
	key  paxos.Key
}

// reset discards all nodes. The clock starts before 1970, so that ballots count from 1.
func (l *interpreter) reset() {
	*l = interpreter{Cluster: machinetest.New[*node](-1e9, 10), features: l.features,
		incarnations: make(map[string]uint64)}
	l.OnOutput, l.Route = l.onOutput, l.route
}

func (l *interpreter) printf(format string, args ...any) {
	l.transcript = append(l.transcript, fmt.Sprintf(format, args...))
}

// message reports what happens to a single message.
func (l *interpreter) message(e paxos.Envelope, what string) {
	if l.shows == everything {
		l.printf("%s%s", showMessage(e), what)
	}
}

func (l *interpreter) node(name string) (*node, error) {
	if n := l.Nodes[name]; n != nil {
		return n, nil
	}
	return nil, fmt.Errorf("no node %q", name)
}

// start starts a new incarnation of a node, stops the previous one if it runs, and connects the
// node to all others.
func (l *interpreter) start(name string) {
	if l.Nodes[name] != nil {
		l.Stop(name)
	}
	delete(l.ClockOffset, name)
	l.incarnations[name]++
	id := paxos.NodeID{Name: name, Incarnation: l.incarnations[name]}
	timing := paxos.DefaultTiming
	if l.disks {
		timing.InlineBytes, timing.CacheBytes = inlineBytes, cacheBytes
	}
	n := &node{id: id, calls: make(map[paxos.OpID]call), found: make(map[paxos.Key]paxos.Rev),
		Node: machine.NewNode(id, uint32(id.Incarnation), l.size, 1+uint64(name[0])*id.Incarnation, timing)}
	if l.disks {
		n.disk = newDisk()
		n.EnablePersistence()
	}
	l.Join(n)
}

// onOutput reports the output of a node, and then does the work of its driver.
func (l *interpreter) onOutput(n *node, out *paxos.Output) {
	l.report(n, out)
	if n.disk != nil {
		l.serveDisk(n, out.ValueReads)
	}
	if l.capabilities {
		l.exchangeCapabilities(n)
	}
}

// exchangeCapabilities gives a node the capabilities of the peers from which it would request them.
func (l *interpreter) exchangeCapabilities(n *node) {
	for _, peer := range l.All() {
		if incarnation, needs := n.Member.NeedsCapabilities(peer.Name()); needs {
			l.Input(n, func(out *paxos.Output) {
				n.SetCapabilities(l.Time(n), peer.Name(), incarnation, paxos.Supported(), out)
			})
		}
	}
}

// report adds the output of a node to the transcript.
func (l *interpreter) report(n *node, out *paxos.Output) {
	if l.shows != nothing {
		l.sends(out.Messages)
	}
	for _, r := range out.Results {
		c := n.calls[r.Op]
		if r.Kind == paxos.Found {
			n.found[c.key] = r.Entry.Rev
		}
		l.printf("%s: %s %s -> %s", nodeName(n.id), c.verb, c.key, showResult(r))
	}
	for _, r := range out.Resized {
		if r.Refused != "" {
			l.printf("%s: resize refused: %s", nodeName(n.id), r.Refused)
		}
	}
	for _, note := range out.Notes {
		if note.Warn || n.logs { // the other notes usually repeat what an adoption shows
			l.printf("%s notes: %s", nodeName(n.id), note.Text)
		}
	}
	if cfg := out.Adopted; cfg != nil {
		l.printf("%s adopts %s", nodeName(n.id), showConfig(cfg))
	}
}

// route sends a message directly or through a relay, and reports whether it arrives. A partition, a
// lose command or a restart of the destination drops it.
func (l *interpreter) route(e paxos.Envelope) bool {
	from, to, relay := e.From.Name, e.To.Name, e.To.Name
	if n, err := l.node(from); err == nil {
		relay = n.Member.Relays().Next(&e)
	}
	n, err := l.node(to)
	switch {
	case relay != to && l.Partitioned(relay, to) && !l.fails(from, relay, e):
		by, _ := l.node(relay)
		l.Input(by, func(out *paxos.Output) { by.OnRelayFailed(l.Time(by), from, out) })
		return false
	case err != nil, e.To.Incarnation != 0 && e.To != n.id, l.fails(from, relay, e), relay != to && l.fails(relay, to, e):
		l.message(e, " is lost")
		return false
	case relay != to:
		n.RecordRoute(from, relay)
	}
	l.message(e, "")
	return true
}

// fails reports whether a message is lost on the connection between two nodes.
func (l *interpreter) fails(from, to string, e paxos.Envelope) bool {
	return l.Partitioned(from, to) || slices.ContainsFunc(l.lost, func(pattern []string) bool { return matches(from, to, e, pattern) })
}

// run advances the time and delivers all messages.
func (l *interpreter) run(ms int64) {
	l.Run(ms)
	l.DeliverAll()
}
