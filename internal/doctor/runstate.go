package doctor

import (
	"fmt"
	"strings"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/status"
)

// presence is what is known of whether a node runs. All advice rests on it: who starts a node
// again that has no disk and still runs takes from it what it holds.
type runState int

const (
	stateUnknown runState = iota // There is no way to it.
	stateStopped                 // Its host answers, and it is not there.
	stateRunning
)

// presence is what an attempt to ask a node shows.
func (r Reach) runState() runState {
	switch cause := dist.Reach(r).Cause(); {
	case cause == status.Absent:
		return stateStopped
	case cause == status.Refused, r == NoStore, r == Mute, r == Silent:
		return stateRunning
	}
	return stateUnknown
}

// presence rests on what all nodes say: another may have a way to it that we have not.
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

// restart says whether a node that runs may be ended and started again, for the end of an
// advice.
func (d *diagnosis) restartAdvice(name string) string {
	n := d.Node(name)
	reported := n != nil && n.Report != nil
	switch {
	case reported && n.Report.Disk:
		return "restart it"
	case d.isRedundant(name):
		return "restart it: the others hold all keys"
	case reported:
		return "let it run until more of the others vote: it has no disk, and a restart would lose what only it holds"
	}
	return "restart it only if it has a disk, or nothing that it holds is needed: too few of the others vote to hold all keys"
}

// spared says that the other members hold all keys between them: those that vote meet every
// quorum.
func (d *diagnosis) isRedundant(name string) bool {
	for _, c := range d.clusters {
		l := c.latest
		if _, seated := l.Seat(name); seated && (!c.quorum || d.countVoters(c, name) <= len(l.Seats)-quorumOf(l.Size)) {
			return false
		}
	}
	return len(d.clusters) > 0
}

// votes counts the members that vote, without one.
func (d *diagnosis) countVoters(c *cluster, without string) (n int) {
	for _, s := range c.latest.Seats {
		if _, _, voting := d.seatState(c, s); voting && s.Node != without {
			n++
		}
	}
	return n
}

// regain says how the holders of seats come back that do not answer as members: each kind
// of trouble needs something else, and the wrong remedy may cost what they hold.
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
	add(stateUnknown, "Repair the network to %s, and restart nothing there: what runs without a disk would lose what it holds")
	add(stateRunning, "Let %s run, and see what else is said here of each")
	return strings.Join(steps, ". ")
}
