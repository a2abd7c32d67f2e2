package driver

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/membership"
	"github.com/paxoskv/paxoskv/internal/status"
)

// tellApart tells the replica which nodes run and refuse this one, or are refused by it.
func (s *Driver) tellApart(n *machine.Node, out *paxos.Output) {
	a := membership.Unconnected{}
	if !n.View().Quorum() { // else nothing depends on it
		a = s.lookApart()
	}
	if a.Untried != s.apart.Untried || !slices.Equal(a.Refused, s.apart.Refused) {
		n.SetUnconnected(now(), a, out)
		s.apart = a
	}
}

// lookApart asks the distribution. It is called with mu held.
func (s *Driver) lookApart() (a membership.Unconnected) {
	if s.opts.IgnoreRefusals {
		return a
	}
	select {
	case <-s.opts.Told:
	default:
		a.Untried = s.opts.Told != nil
	}
	transport := s.peers.Transport()
	trouble := transport.Trouble()
	for name, how := range transport.Contacts() {
		var erlang interface{ Storeless() }
		switch {
		case how == status.Trying:
			a.Untried = true
		case how == status.Refused && !errors.As(trouble[name], &erlang):
			a.Refused = append(a.Refused, name)
		}
	}
	for name := range transport.Knocks() {
		if !slices.Contains(a.Refused, name) {
			a.Refused = append(a.Refused, name)
		}
	}
	slices.Sort(a.Refused)
	// Every attempt ends, and so does a search. But if one should not, this node starts.
	meet := cmp.Or(s.opts.Timing.StartupGrace, paxos.DefaultTiming.StartupGrace)
	a.Untried = a.Untried && s.up() < meet
	return a
}

// withheld says why this node and others found no cluster, though they are enough; "" if
// nothing keeps them from it. See status.Report.
func (s *Driver) withheld(m machine.View) string {
	if !m.BootstrapBlocked() {
		return ""
	}
	transport := s.peers.Transport()
	trouble, knocks, all, seen := transport.Trouble(), transport.Knocks(), []string(nil), make(map[string]bool)
	for _, r := range m.Refusals() { // this node's own come first
		why := fmt.Sprintf("%s and it do not let each other in", r.By)
		if err := cmp.Or(trouble[r.Node], knocks[r.Node]); err != nil && r.By == s.name {
			why = err.Error()
		}
		if !seen[r.Node] {
			all = append(all, fmt.Sprintf("%s (%s)", r.Node, why))
		}
		seen[r.Node] = true
	}
	return "no new, empty cluster begins beside running nodes that may hold the keys: " + strings.Join(all, "; ")
}

// tellWithheld logs that, once for each node that is the reason.
func (s *Driver) tellWithheld() {
	var of []string
	why := ""
	s.View(func(v machine.View) {
		if why = s.withheld(v); why == "" {
			return
		}
		for _, x := range v.Refusals() {
			of = append(of, x.Node)
		}
	})
	s.state.Lock()
	news := slices.ContainsFunc(of, func(node string) bool { return !slices.Contains(s.withheldFor, node) })
	if news || of == nil {
		s.withheldFor = of
	}
	s.state.Unlock()
	if news {
		s.Logger().Error(why + ". " + status.Unite)
	}
}
