package script

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/membership"
)

// errUsage refuses a command that does not have one of the forms in doc.go.
var errUsage = errors.New("not a command of this form")

// commands are those of doc.go: how many words each takes at least, what is shown, and what it
// does.
var commands map[string]command

type command struct {
	least int
	shows shown
	run   func(l *lab, w []string) error
}

// shown says what is shown of messages.
type shown int

const (
	nothing shown = iota
	sending
	everything
)

func init() {
	commands = map[string]command{
		"nodes":   {1, nothing, (*lab).found},
		"start":   {1, nothing, func(l *lab, w []string) error { l.start(w[0]); return nil }},
		"stop":    {1, nothing, on((*lab).stop)},
		"restart": {1, nothing, on(func(l *lab, n *node, _ []string) error { l.start(n.id.Name); return nil })},
		"put":     {3, everything, on((*lab).put)},
		"get":     {2, everything, on((*lab).request)},
		"release": {2, everything, on((*lab).request)},
		"deliver": {0, everything, (*lab).handle},
		"twice":   {0, everything, (*lab).handle},
		"drop":    {0, everything, (*lab).handle},
		"lose":    {1, nothing, func(l *lab, w []string) error { l.lost = append(l.lost, w); return nil }},
		"heal":    {0, nothing, func(l *lab, _ []string) error { l.lost = nil; return nil }},
		"settle":  {0, nothing, func(l *lab, _ []string) error { l.settle(); return nil }},
		"run":     {1, nothing, (*lab).pass},
		"follow":  {1, sending, (*lab).pass},
		"clock":   {1, nothing, (*lab).clock},
		"clocks":  {1, nothing, on((*lab).clocks)},
		"cut":     {2, everything, on((*lab).cut)},
		"join":    {2, everything, on((*lab).cut)},
		"gone":    {2, everything, on((*lab).gone)},
		"sweep": {1, everything, on(func(l *lab, n *node, _ []string) error {
			l.do(n, func(out *paxos.Output) { n.Sweep(l.at(n), out) })
			return nil
		})},
		"resize": {2, everything, on((*lab).resize)},
		"log":    {1, nothing, on(func(_ *lab, n *node, _ []string) error { n.logs = true; return nil })},
		"refuses": {1, nothing, on(func(l *lab, n *node, w []string) error {
			l.do(n, func(out *paxos.Output) { n.SetUnconnected(l.at(n), membership.Unconnected{Refused: w}, out) })
			return nil
		})},
		"show":    {1, nothing, func(l *lab, w []string) error { l.show(paxos.Key(w[0])); return nil }},
		"cluster": {0, nothing, func(l *lab, _ []string) error { l.cluster(); return nil }},
		"watches": {0, nothing, func(l *lab, _ []string) error { l.watches(); return nil }},
		"pending": {0, nothing, func(l *lab, _ []string) error {
			for _, e := range l.pending {
				l.say("%s", showMessage(e))
			}
			return nil
		}},
	}
}

// on makes a command of one that begins with the name of a node.
func on(run func(l *lab, n *node, w []string) error) func(*lab, []string) error {
	return func(l *lab, w []string) error {
		n, err := l.node(w[0])
		if err != nil {
			return err
		}
		return run(l, n, w[1:])
	}
}

// command runs one line.
func (l *lab) command(line string) error {
	w := strings.Fields(line)
	c, known := commands[w[0]]
	if !known || len(w)-1 < c.least {
		return errUsage
	}
	l.what, l.shows = w[0], c.shows
	return c.run(l, w[1:])
}

// found starts the first nodes of a new cluster and waits until they have founded it.
func (l *lab) found(w []string) error {
	size, err := strconv.Atoi(w[0])
	*l = *newLab()
	l.size = size
	for _, name := range w[1:] {
		l.start(name)
	}
	l.run(5000)
	return err
}

func (l *lab) pass(w []string) error {
	ms, err := strconv.ParseInt(w[0], 10, 64)
	l.kinds = w[1:]
	l.run(ms)
	l.kinds = nil
	return err
}

// clock moves the clocks of some nodes, or of all.
func (l *lab) clock(w []string) error {
	ms, err := strconv.ParseInt(w[0], 10, 64)
	if len(w) == 1 {
		l.now += ms
	}
	for _, name := range w[1:] {
		n, bad := l.node(name)
		if bad != nil {
			return bad
		}
		n.ahead += ms
	}
	return err
}

// clocks has a node read the clocks of the others.
func (l *lab) clocks(n *node, _ []string) error {
	read := make(machine.Clocks)
	for _, o := range l.nodes {
		read[o.id.Name] = machine.ClockView{Ahead: 1000 * (o.ahead - n.ahead)}
	}
	n.Clocks(read)
	return nil
}

func (l *lab) begin(n *node, r paxos.Request) {
	l.calls++
	id := paxos.OpID(l.calls)
	n.calls[id] = call{l.what, r.Key}
	l.do(n, func(out *paxos.Output) { n.Start(l.at(n), id, r, out) })
}

func (l *lab) request(n *node, w []string) error {
	r := paxos.Request{Kind: paxos.Get, Key: paxos.Key(w[0])}
	if l.what == "release" {
		r.Kind, r.Rev = paxos.Release, n.found[r.Key]
	}
	l.begin(n, r)
	return nil
}

func (l *lab) put(n *node, w []string) error {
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

// tie reads what a put of n is to be tied to.
func (l *lab) tie(n *node, s string) (paxos.Tie, error) {
	kind, subject, _ := strings.Cut(s, ":")
	g := paxos.Tie{Kind: paxos.TieNode, Node: subject}
	switch kind {
	case "key":
		return paxos.Tie{Kind: paxos.TieKey, Subject: subject, Rev: n.found[paxos.Key(subject)]}, nil
	case "time":
		ms, err := strconv.ParseInt(subject, 10, 64)
		return paxos.Tie{Kind: paxos.TieTime, Deadline: l.now + ms}, err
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

// gone tells a node that a process ended, which some node watches.
func (l *lab) gone(n *node, w []string) error {
	for _, o := range l.nodes {
		for _, g := range o.Acceptor.Watched() {
			if g.Subject == w[0] {
				l.do(n, func(out *paxos.Output) { n.Gone(l.at(n), []paxos.Tie{g}, out) })
				return nil
			}
		}
	}
	return fmt.Errorf("nobody watches %q", w[0])
}

func (l *lab) resize(n *node, w []string) error {
	if w[0] == "stop" {
		if size := n.Member.StopResize(); size != 0 {
			l.say("%s: size %d may still come", life(n.id), size)
		}
		return nil
	}
	size, err := strconv.Atoi(w[0])
	l.do(n, func(out *paxos.Output) { n.Resize(l.at(n), size, out) })
	return err
}

// cut ends or restores the connections of a node to others.
func (l *lab) cut(n *node, w []string) error {
	for _, name := range w {
		o, err := l.node(name)
		if err != nil {
			return err
		}
		l.cuts[pair(n.id.Name, name)] = l.what == "cut"
		l.link(n, o, l.what == "join")
	}
	return nil
}

// handle does something to the pending messages that match a pattern.
func (l *lab) handle(pattern []string) error {
	var picked, rest []paxos.Envelope
	for _, e := range l.pending {
		if matches(e.From.Name, e.To.Name, e, pattern) {
			picked = append(picked, e)
		} else {
			rest = append(rest, e)
		}
	}
	if len(picked) == 0 {
		return fmt.Errorf("nothing is under way like %v", pattern)
	}
	if l.what != "twice" {
		l.pending = rest
	}
	for _, e := range picked {
		if l.what == "drop" {
			l.say("%s is lost", showMessage(e))
			continue
		}
		l.deliver(e)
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
