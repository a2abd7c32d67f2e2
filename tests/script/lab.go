package script

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// lab holds the nodes of a text and the pending messages between them.
type lab struct {
	size    int
	now     int64
	nodes   []*node // by name
	lives   map[string]uint64
	pending []paxos.Envelope
	cuts    map[[2]string]bool
	// lost are the patterns of messages that are.
	lost  [][]string
	calls int
	// what is the command that runs, and shows what is shown of messages; said collects the outcome.
	what  string
	shows shown
	// kinds are those of the messages that are shown; all if there are none.
	kinds []string
	said  []string
}

type node struct {
	*machine.Node
	id    paxos.NodeID
	calls map[paxos.OpID]call
	logs  bool
	// ahead is how far its clock is, in milliseconds.
	ahead int64
	// found has the last rev of each key that a call got.
	found map[paxos.Key]paxos.Rev
}

type call struct {
	what string
	key  paxos.Key
}

// The clock shows a time before 1970, so that ballots count from 1.
func newLab() *lab {
	return &lab{now: -1e9, lives: make(map[string]uint64), cuts: make(map[[2]string]bool)}
}

func (l *lab) say(format string, args ...any) { l.said = append(l.said, fmt.Sprintf(format, args...)) }

// message reports what happens to a single message.
func (l *lab) message(e paxos.Envelope, what string) {
	if l.shows == everything {
		l.say("%s%s", showMessage(e), what)
	}
}

func (l *lab) node(name string) (*node, error) {
	i := slices.IndexFunc(l.nodes, func(n *node) bool { return n.id.Name == name })
	if i < 0 {
		return nil, fmt.Errorf("no node %q", name)
	}
	return l.nodes[i], nil
}

// start starts a node, in place of its earlier life if that runs, and connects it to all others.
func (l *lab) start(name string) {
	if old, err := l.node(name); err == nil {
		l.stop(old, nil)
	}
	l.lives[name]++
	id := paxos.NodeID{Name: name, Incarnation: l.lives[name]}
	n := &node{id: id, calls: make(map[paxos.OpID]call), found: make(map[paxos.Key]paxos.Rev),
		Node: machine.NewNode(id, uint32(id.Incarnation), l.size, 1+uint64(name[0])*id.Incarnation, paxos.DefaultTiming)}
	l.nodes = append(l.nodes, n)
	slices.SortFunc(l.nodes, func(a, b *node) int { return a.id.Compare(b.id) })
	for _, o := range l.nodes {
		if o != n && !l.cuts[pair(name, o.id.Name)] {
			l.link(n, o, true)
		}
	}
}

func (l *lab) stop(n *node, _ []string) error {
	l.nodes = slices.DeleteFunc(l.nodes, func(o *node) bool { return o == n })
	for _, o := range l.nodes {
		l.do(o, func(out *paxos.Output) { o.PeerDown(l.at(o), n.id.Name, out) })
	}
	return nil
}

// link tells both ends that they are connected, or not any more.
func (l *lab) link(a, b *node, up bool) {
	for _, e := range [][2]*node{{a, b}, {b, a}} {
		l.do(e[0], func(out *paxos.Output) {
			if up {
				e[0].PeerUp(l.at(e[0]), e[1].id.Name, 0, out)
			} else {
				e[0].PeerDown(l.at(e[0]), e[1].id.Name, out)
			}
		})
	}
}

// at is the time that the clock of a node shows.
func (l *lab) at(n *node) int64 { return l.now + n.ahead }

func pair(a, b string) [2]string { return [2]string{min(a, b), max(a, b)} }

// do gives a node an input and reports its output.
func (l *lab) do(n *node, step func(*paxos.Output)) {
	var out paxos.Output
	step(&out)
	l.pending = append(l.pending, out.Messages...)
	if l.shows != nothing {
		l.sends(out.Messages)
	}
	for _, r := range out.Results {
		c := n.calls[r.Op]
		if r.Kind == paxos.Found {
			n.found[c.key] = r.Entry.Rev
		}
		l.say("%s: %s %s -> %s", life(n.id), c.what, c.key, showResult(r))
	}
	for _, r := range out.Resized {
		if r.Refused != "" {
			l.say("%s: resize refused: %s", life(n.id), r.Refused)
		}
	}
	for _, note := range out.Notes {
		if note.Warn || n.logs { // as a rule the other notes only repeat what an adoption shows
			l.say("%s notes: %s", life(n.id), note.Text)
		}
	}
	if cfg := out.Adopted; cfg != nil {
		l.say("%s adopts %s", life(n.id), showConfig(cfg))
	}
}

// deliver delivers a message, perhaps through a relay, unless a cut or a restart prevents it.
func (l *lab) deliver(e paxos.Envelope) {
	from, to, relay := e.From.Name, e.To.Name, e.To.Name
	if n, err := l.node(from); err == nil {
		relay = n.Member.Relays().Next(&e)
	}
	n, err := l.node(to)
	switch {
	case relay != to && l.cuts[pair(relay, to)] && !l.fails(from, relay, e):
		by, _ := l.node(relay)
		l.do(by, func(out *paxos.Output) { by.OnRelayFailed(l.at(by), from, out) })
		return
	case err != nil, e.To.Incarnation != 0 && e.To != n.id, l.fails(from, relay, e), relay != to && l.fails(relay, to, e):
		l.message(e, " is lost")
		return
	case relay != to:
		n.RecordRoute(from, relay)
	}
	l.message(e, "")
	l.do(n, func(out *paxos.Output) { n.Step(l.at(n), e, out) })
}

// fails says whether a message is lost on a connection.
func (l *lab) fails(from, to string, e paxos.Envelope) bool {
	return l.cuts[pair(from, to)] || slices.ContainsFunc(l.lost, func(pattern []string) bool { return matches(from, to, e, pattern) })
}

// settle delivers until no message is pending.
func (l *lab) settle() {
	for len(l.pending) > 0 {
		e := l.pending[0]
		l.pending = l.pending[1:]
		l.deliver(e)
	}
}

// run lets time pass, and delivers all messages.
func (l *lab) run(ms int64) {
	for end := l.now + ms; l.now < end; l.now += 10 {
		l.settle()
		for _, n := range slices.Clone(l.nodes) {
			l.do(n, func(out *paxos.Output) { n.Tick(l.at(n), out) })
		}
	}
	l.settle()
}
