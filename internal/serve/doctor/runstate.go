package doctor

import (
	"fmt"
	"strings"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/base/status"
)

// runState is whether a node is known to be running. All advice depends on it, because restarting
// an in-memory node that is still running destroys its state.
type runState int

const (
	stateUnknown runState = iota // The node is unreachable.
	stateStopped                 // The host is reachable, and the node is not running there.
	stateRunning
)

// runState returns the state that the outcome implies.
func (r Reach) runState() runState {
	switch cause := dist.Reach(r).Cause(); {
	case cause == status.Absent:
		return stateStopped
	case cause == status.Refused, r == NoStore, r == Mute, r == Silent:
		return stateRunning
	}
	return stateUnknown
}

// runStateOf returns the state of the named node. It also consults the peers' reports, because a
// peer may reach a node that is unreachable from here.
func (d *diagnosis) runStateOf(name string) runState {
	n := d.Node(name)
	if n != nil && n.Report != nil {
		if n.Report.Failed != "" {
			return stateStopped
		}
		return stateRunning
	}
	causes := make(map[string]bool)
	for _, a := range d.reporting {
		p, _ := a.Report.Peer(name)
		causes[p.Cause] = true
		if p.Connected {
			return stateRunning
		}
	}
	here := stateUnknown
	if n != nil {
		here = n.Reach.runState()
	}
	switch {
	case here == stateUnknown && causes[status.Refused]:
		return stateRunning
	case here == stateUnknown && causes[status.Absent]:
		return stateStopped
	}
	return here
}

// restartAdvice returns the last clause of an advice: whether it is safe to restart a running node.
func (d *diagnosis) restartAdvice(name string) string {
	n := d.Node(name)
	reported := n != nil && n.Report != nil
	switch {
	case reported && n.Report.Disk:
		return "restart it"
	case d.isRedundant(name):
		return "restart it: the other members have all keys"
	case reported:
		return "leave it running until more members vote and have caught up: it has no data directory, and a restart would lose the keys that only it has"
	}
	return "restart it only if it has a data directory or its keys are not needed: too few other members vote to have all keys"
}

// isRedundant reports whether the named node can lose its state without loss of keys, which is the
// case if the other members that vote and have the data intersect every quorum.
func (d *diagnosis) isRedundant(name string) bool {
	for _, c := range d.clusters {
		l := c.latest
		if _, seated := l.Seat(name); seated && (!c.quorum || len(d.copies(c, name)) <= len(l.Seats)-quorumOf(l.Size)) {
			return false
		}
	}
	return len(d.clusters) > 0
}

// copies returns the reports of the members that vote and have the data, excluding the node named
// without.
func (d *diagnosis) copies(c *cluster, without string) (reports []*status.Report) {
	for _, s := range c.latest.Seats {
		if _, _, voting := d.seatState(c, s); voting && s.Node != without && !d.Node(s.Node).Report.LacksData() {
			reports = append(reports, d.Node(s.Node).Report)
		}
	}
	return reports
}

// countVoters returns the number of voting members.
func (d *diagnosis) countVoters(c *cluster) (n int) {
	for _, s := range c.latest.Seats {
		if _, _, voting := d.seatState(c, s); voting {
			n++
		}
	}
	return n
}

// recoveryAdvice returns how to bring back absent members. Each runState has its own remedy,
// because the wrong one can destroy a member's state.
func (d *diagnosis) recoveryAdvice(absent []string) string {
	by := make(map[runState][]string)
	for _, name := range absent {
		by[d.runStateOf(name)] = append(by[d.runStateOf(name)], name)
	}
	var steps []string
	add := func(p runState, format string) {
		if len(by[p]) > 0 {
			steps = append(steps, fmt.Sprintf(format, list(by[p])))
		}
	}
	add(stateStopped, "Start %s again, with the same name and host as before")
	add(stateUnknown, "Repair the network to %s, and restart nothing there: an in-memory node would lose its state")
	add(stateRunning, "Leave %s running, and follow the other findings")
	return strings.Join(steps, ". ")
}
