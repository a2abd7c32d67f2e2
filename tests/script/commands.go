package script

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/membership"
)

// maxCollections is the number of tombstones that the command collect handles at a time.
const maxCollections = 100

// errUsage is the error for a command that has none of the forms in doc.go.
var errUsage = errors.New("not a command of this form")

// commands has the commands of doc.go by name.
var commands map[string]command

// command defines a command: its minimum number of arguments, its verbosity, and its
// implementation.
type command struct {
	minArgs int
	shows   shown
	run     func(l *interpreter, w []string) error
}

// shown is how much of the message traffic a command adds to the transcript.
type shown int

const (
	nothing shown = iota
	sending
	everything
)

func init() {
	commands = map[string]command{
		"with":    {1, nothing, (*interpreter).with},
		"nodes":   {1, nothing, (*interpreter).bootstrap},
		"start":   {1, nothing, func(l *interpreter, w []string) error { l.start(w[0]); return nil }},
		"stop":    {1, nothing, on(func(l *interpreter, n *node, _ []string) error { l.Stop(n.Name()); return nil })},
		"restart": {1, nothing, on(func(l *interpreter, n *node, _ []string) error { l.start(n.id.Name); return nil })},
		"put":     {3, everything, on((*interpreter).put)},
		"get":     {2, everything, on((*interpreter).request)},
		"release": {2, everything, on((*interpreter).request)},
		"delete":  {2, everything, on((*interpreter).request)},
		"deliver": {0, everything, (*interpreter).handle},
		"twice":   {0, everything, (*interpreter).handle},
		"drop":    {0, everything, (*interpreter).handle},
		"lose":    {1, nothing, func(l *interpreter, w []string) error { l.lost = append(l.lost, w); return nil }},
		"heal":    {0, nothing, func(l *interpreter, _ []string) error { l.lost = nil; return nil }},
		"settle":  {0, nothing, func(l *interpreter, _ []string) error { l.DeliverAll(); return nil }},
		"run":     {1, nothing, (*interpreter).advance},
		"follow":  {1, sending, (*interpreter).advance},
		"clock":   {1, nothing, (*interpreter).clock},
		"clocks":  {1, nothing, on((*interpreter).clocks)},
		"cut":     {2, everything, on((*interpreter).cut)},
		"join":    {2, everything, on((*interpreter).cut)},
		"gone":    {2, everything, on((*interpreter).gone)},
		"sweep": {1, everything, on(func(l *interpreter, n *node, _ []string) error {
			l.Input(n, func(out *paxos.Output) { n.Sweep(l.Time(n), out) })
			return nil
		})},
		"collect": {1, nothing, on(func(l *interpreter, n *node, _ []string) error {
			l.Input(n, func(out *paxos.Output) { n.CollectHeld(l.Time(n), maxCollections, out) })
			return nil
		})},
		"memory": {2, nothing, on((*interpreter).memory)},
		"damage": {2, nothing, on((*interpreter).damage)},
		"resize": {2, everything, on((*interpreter).resize)},
		"log":    {1, nothing, on(func(_ *interpreter, n *node, _ []string) error { n.logs = true; return nil })},
		"refuses": {1, nothing, on(func(l *interpreter, n *node, w []string) error {
			l.Input(n, func(out *paxos.Output) { n.SetUnconnected(l.Time(n), membership.Unconnected{Refused: w}, out) })
			return nil
		})},
		"show":    {1, nothing, func(l *interpreter, w []string) error { l.show(paxos.Key(w[0])); return nil }},
		"cluster": {0, nothing, func(l *interpreter, _ []string) error { l.cluster(); return nil }},
		"watches": {0, nothing, func(l *interpreter, _ []string) error { l.watches(); return nil }},
		"pending": {0, nothing, func(l *interpreter, _ []string) error {
			for _, e := range l.Queue {
				l.printf("%s", showMessage(e))
			}
			return nil
		}},
	}
}

// on adapts the implementation of a command whose first argument is a node name.
func on(run func(l *interpreter, n *node, w []string) error) func(*interpreter, []string) error {
	return func(l *interpreter, w []string) error {
		n, err := l.node(w[0])
		if err != nil {
			return err
		}
		return run(l, n, w[1:])
	}
}

// command runs one line.
func (l *interpreter) command(line string) error {
	w := strings.Fields(line)
	c, known := commands[w[0]]
	if !known || len(w)-1 < c.minArgs {
		return errUsage
	}
	l.verb, l.shows = w[0], c.shows
	return c.run(l, w[1:])
}

// with selects the features of the nodes that start afterwards.
func (l *interpreter) with(w []string) error {
	l.features = features{}
	for _, name := range w {
		switch name {
		case "capabilities":
			l.capabilities = true
		case "disks":
			l.disks = true
		default:
			return errUsage
		}
	}
	return nil
}

// bootstrap starts the first nodes of a new cluster, and runs them until they have bootstrapped it.
func (l *interpreter) bootstrap(w []string) error {
	size, err := strconv.Atoi(w[0])
	l.reset()
	l.size = size
	for _, name := range w[1:] {
		l.start(name)
	}
	l.run(5000)
	return err
}

func (l *interpreter) advance(w []string) error {
	ms, err := strconv.ParseInt(w[0], 10, 64)
	l.kinds = w[1:]
	l.run(ms)
	l.kinds = nil
	return err
}

// clock moves the clocks of some nodes, or of all.
func (l *interpreter) clock(w []string) error {
	ms, err := strconv.ParseInt(w[0], 10, 64)
	if len(w) == 1 {
		l.Now += ms
	}
	for _, name := range w[1:] {
		n, bad := l.node(name)
		if bad != nil {
			return bad
		}
		l.ClockOffset[n.Name()] += ms
	}
	return err
}

// clocks makes a node read the clocks of the others.
func (l *interpreter) clocks(n *node, _ []string) error {
	read := make(machine.Clocks)
	for _, o := range l.All() {
		read[o.id.Name] = machine.ClockView{Ahead: 1000 * (l.Time(o) - l.Time(n))}
	}
	n.Clocks(read)
	return nil
}

func (l *interpreter) begin(n *node, r paxos.Request) {
	n.calls[l.LastOp+1] = call{l.verb, r.Key} // before Begin, which may report the result
	l.Begin(n, r)
}

func (l *interpreter) request(n *node, w []string) error {
	r := paxos.Request{Kind: paxos.Get, Key: paxos.Key(w[0])}
	switch l.verb {
	case "release":
		r.Kind, r.Rev = paxos.Release, n.found[r.Key]
	case "delete":
		r.Kind, r.Rev = paxos.Delete, n.found[r.Key]
	}
	l.begin(n, r)
	return nil
}

func (l *interpreter) put(n *node, w []string) error {
	r := paxos.Request{Kind: paxos.Put, Key: paxos.Key(w[0]), Value: paxos.Value(w[1])}
	for w = w[2:]; len(w) > 0; w = w[2:] {
		if len(w) < 2 || w[0] != "on" {
			return errUsage
		}
		g, err := l.tie(n, w[1])
		if err != nil {
			return err
		}
		r.Ties = append(r.Ties, g)
	}
	l.begin(n, r)
	return nil
}

// tie parses a tie of a put on n.
func (l *interpreter) tie(n *node, s string) (paxos.Tie, error) {
	kind, subject, _ := strings.Cut(s, ":")
	g := paxos.Tie{Kind: paxos.TieNode, Node: subject}
	switch kind {
	case "key":
		return paxos.Tie{Kind: paxos.TieKey, Subject: subject, Rev: n.found[paxos.Key(subject)]}, nil
	case "time":
		ms, err := strconv.ParseInt(subject, 10, 64)
		return paxos.Tie{Kind: paxos.TieTime, Deadline: l.Now + ms}, err
	case "pid":
		g.Kind = paxos.TiePID
		g.Subject, g.Node, _ = strings.Cut(subject, "@")
	}
	at, err := l.node(g.Node)
	if err == nil {
		g.Creation = uint32(at.id.Incarnation)
	}
	return g, err
}

// gone notifies a node of the exit of a process that some node monitors.
func (l *interpreter) gone(n *node, w []string) error {
	for _, o := range l.All() {
		for _, g := range o.Acceptor.Ties.Monitored() {
			if g.Subject == w[0] {
				l.Input(n, func(out *paxos.Output) { n.Gone(l.Time(n), []paxos.Tie{g}, out) })
				return nil
			}
		}
	}
	return fmt.Errorf("nobody watches %q", w[0])
}

func (l *interpreter) resize(n *node, w []string) error {
	if w[0] == "stop" {
		if size := n.Member.StopResize(); size != 0 {
			l.printf("%s: size %d may still come", nodeName(n.id), size)
		}
		return nil
	}
	size, err := strconv.Atoi(w[0])
	l.Input(n, func(out *paxos.Output) { n.Resize(l.Time(n), size, out) })
	return err
}

// memory limits the memory of a node's data.
func (l *interpreter) memory(n *node, w []string) error {
	bytes, err := strconv.ParseInt(w[0], 10, 64)
	if err != nil {
		return err
	}
	limits := capacity.Limits{Memory: bytes}
	l.Input(n, func(out *paxos.Output) { n.SetLimits(l.Time(n), limits, out) })
	return nil
}

// cut partitions a node from others, or reconnects it for the command join.
func (l *interpreter) cut(n *node, w []string) error {
	for _, name := range w {
		o, err := l.node(name)
		if err != nil {
			return err
		}
		if l.verb == "cut" {
			l.Partition(n, o)
		} else {
			l.Connect(n, o)
		}
	}
	return nil
}

// handle delivers, duplicates or drops the pending messages that match a pattern.
func (l *interpreter) handle(pattern []string) error {
	var picked, rest []paxos.Envelope
	for _, e := range l.Queue {
		if matches(e.From.Name, e.To.Name, e, pattern) {
			picked = append(picked, e)
		} else {
			rest = append(rest, e)
		}
	}
	if len(picked) == 0 {
		return fmt.Errorf("no message in flight matches %v", pattern)
	}
	if l.verb != "twice" {
		l.Queue = rest
	}
	for _, e := range picked {
		if l.verb == "drop" {
			l.printf("%s is lost", showMessage(e))
			continue
		}
		l.Deliver(e)
	}
	return nil
}

func matches(from, to string, e paxos.Envelope, pattern []string) bool {
	for i, have := range []string{from, to, kind(e.Body)} {
		if i < len(pattern) && pattern[i] != "*" && pattern[i] != have {
			return false
		}
	}
	return true
}
