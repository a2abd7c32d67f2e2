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

// syncUnconnected reports to the state machine which peers are untried or rejected, if that has changed. Both block
// bootstrap.
func (d *Driver) syncUnconnected(n *machine.Node, out *paxos.Output) {
	a := membership.Unconnected{}
	if !n.View().Quorum() { // otherwise bootstrap is over
		a = d.findUnconnected()
	}
	if a.Untried != d.unconnected.Untried || !slices.Equal(a.Refused, d.unconnected.Refused) {
		n.SetUnconnected(now(), a, out)
		d.unconnected = a
	}
}

// findUnconnected returns the untried and rejected peers according to the transport. It is called with mu held.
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
	// Connection attempts and discovery have their own timeouts. Should one hang, the node still bootstraps after the
	// startup grace period.
	grace := cmp.Or(d.opts.Timing.StartupGrace, paxos.DefaultTiming.StartupGrace)
	a.Untried = a.Untried && d.uptime() < grace
	return a
}

// explainBlockedBootstrap returns why the nodes do not bootstrap a cluster although there are enough of them, or "" if
// bootstrap is not blocked. See status.Report.Withheld.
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

// logBlockedBootstrap logs each peer that blocks bootstrap, once.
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
