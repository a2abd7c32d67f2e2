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

// syncUnconnected tells the replica which nodes run and refuse this one, or are refused by it.
func (d *Driver) syncUnconnected(n *machine.Node, out *paxos.Output) {
	a := membership.Unconnected{}
	if !n.View().Quorum() { // else nothing depends on it
		a = d.findUnconnected()
	}
	if a.Untried != d.unconnected.Untried || !slices.Equal(a.Refused, d.unconnected.Refused) {
		n.SetUnconnected(now(), a, out)
		d.unconnected = a
	}
}

// findUnconnected asks the distribution. It is called with mu held.
func (d *Driver) findUnconnected() (a membership.Unconnected) {
	if d.opts.IgnoreRefusals {
		return a
	}
	select {
	case <-d.opts.Told:
	default:
		a.Untried = d.opts.Told != nil
	}
	transport := d.peers.Transport()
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
	grace := cmp.Or(d.opts.Timing.StartupGrace, paxos.DefaultTiming.StartupGrace)
	a.Untried = a.Untried && d.uptime() < grace
	return a
}

// explainBlockedBootstrap says why this node and others found no cluster, though they are enough; "" if
// nothing keeps them from it. See status.Report.
func (d *Driver) explainBlockedBootstrap(m machine.View) string {
	if !m.BootstrapBlocked() {
		return ""
	}
	transport := d.peers.Transport()
	trouble, knocks, all, seen := transport.Trouble(), transport.Knocks(), []string(nil), make(map[string]bool)
	for _, r := range m.Refusals() { // this node's own come first
		why := fmt.Sprintf("%s and it do not let each other in", r.By)
		if err := cmp.Or(trouble[r.Node], knocks[r.Node]); err != nil && r.By == d.name {
			why = err.Error()
		}
		if !seen[r.Node] {
			all = append(all, fmt.Sprintf("%s (%s)", r.Node, why))
		}
		seen[r.Node] = true
	}
	return "no new, empty cluster begins beside running nodes that may hold the keys: " + strings.Join(all, "; ")
}

// logBlockedBootstrap logs that, once for each node that is the reason.
func (d *Driver) logBlockedBootstrap() {
	var of []string
	why := ""
	d.View(func(v machine.View) {
		if why = d.explainBlockedBootstrap(v); why == "" {
			return
		}
		for _, x := range v.Refusals() {
			of = append(of, x.Node)
		}
	})
	d.state.Lock()
	news := slices.ContainsFunc(of, func(node string) bool { return !slices.Contains(d.loggedBlockers, node) })
	if news || of == nil {
		d.loggedBlockers = of
	}
	d.state.Unlock()
	if news {
		d.Logger().Error(why + ". " + status.Unite)
	}
}
