package doctor

import (
	"fmt"
	"strings"

	"github.com/paxoskv/paxoskv/dist/epmd"
)

// summary returns the outcome as a phrase that follows a node name.
func (r Reach) summary() string {
	return map[Reach]string{
		Answers: "answers", NoStore: "runs no store", Mute: "gives no answer", Unregistered: "does not run",
		Unmapped: "cannot be found", Refused: "does not run", Unreachable: "cannot be reached",
		Silent: "hangs", HungUp: "hangs up", Cookie: "has another cookie", Misnamed: "is not where its name is registered",
		Unplaced: "cannot be found", Taken: "knows another of this name",
		Barred: "refuses this command", Old: "runs an old Erlang", Ergo: "uses ergo's network", Odd: "does not answer",
	}[r]
}

// explain returns the text and the advice for a node that sent no report.
func (d *diagnosis) explain(n *Node) (text, advice string) {
	at, start := n.Address, "Start it again under the same name, on the same host"
	reason := n.Why[strings.LastIndex(": "+n.Why, ": "):]
	if strings.Contains(n.Why, ": lookup ") {
		return fmt.Sprintf("%s cannot be reached: %s has no address here (%s)", n.Name, Host(n.Name), reason),
			"See whether the name of the host is right, and DNS or /etc/hosts have it. Kubernetes has no address of a pod that does not run"
	}
	switch n.Reach {
	case NoStore:
		return n.Name + " runs, and is no node of the store" + n.otpSuffix(), d.noStoreAdvice(n)
	case Mute:
		return n.Name + " is connected, but its store does not answer in time",
			"It is overloaded, or hangs: look at its log and its load. If it does not recover, " + d.restartAdvice(n.Name)
	case Unregistered:
		return fmt.Sprintf("%s does not run: EPMD on %s does not have the name", n.Name, Host(n.Name)), start
	case Unmapped:
		port := epmd.Port()
		why := fmt.Sprintf("on %s does not answer (%s)", Host(n.Name), reason)
		if strings.Contains(n.Why, epmd.ErrProtocol.Error()) {
			why = fmt.Sprintf("at %s:%d gives no valid answer: something else has its port", Host(n.Name), port)
		}
		return fmt.Sprintf("%s cannot be found: EPMD %s", n.Name, why),
			fmt.Sprintf("Look on that host whether it runs. If not, start it; if it does, let it, and open port %d there, or name the node with its port, as NODE:PORT", port)
	case Refused:
		return fmt.Sprintf("%s does not run: nobody listens at %s", n.Name, at), start
	case Unreachable:
		return fmt.Sprintf("%s cannot be reached: no answer from %s", n.Name, at),
			"See whether its host runs, and what stands between: a firewall, a lost route, a cable. Do not restart the node: it may well run"
	case Silent:
		why := "nothing came from it in time"
		if at != "" {
			why = fmt.Sprintf("its port at %s is open, and nobody answers there", at)
		}
		return fmt.Sprintf("%s hangs: %s", n.Name, why),
			"The process is stopped (kill -CONT lets it go on) or starved: see what holds it up. If nothing helps, " + d.restartAdvice(n.Name)
	case HungUp:
		return fmt.Sprintf("%s hangs up on this command (%s)", n.Name, n.Why),
			"Where the nodes use TLS, give the command --tls-cert, --tls-key and --tls-ca too, and --host as in the certificate; where they do not, leave these out"
	case Cookie:
		return d.explainCookie(n)
	case Misnamed:
		return fmt.Sprintf("at %s, where EPMD has %s, is another node (%s)", at, n.Name, n.Why),
			"The registration is an old one, or the port goes elsewhere. A node that runs registers again by itself; start it if it does not run"
	case Barred:
		return n.Name + " lets only certain nodes in, and this command is not one of them",
			"Give the nodes client*@HOST in their --allow too, at their next start, for the HOST of the command; with TLS that has to be the host in its certificate"
	case Old:
		return fmt.Sprintf("%s is of an Erlang/OTP that is too old (%s)", n.Name, n.Why), "OTP 25 and later can be linked with"
	case Ergo:
		return n.Name + " was started by ergo.StartNode, and only nodes that were started so can be linked with it",
			"In its program, put dist.Start in the place of ergo.StartNode, as in all programs of the cluster"
	}
	return fmt.Sprintf("%s does not answer: %s", n.Name, n.Why), "Look at its log"
}

// noStoreAdvice returns the advice for a node that is expected to run the store but does not.
func (d *diagnosis) noStoreAdvice(n *Node) string {
	if n.OTP != "" {
		return "Another program has taken its name: end that, and start the node again"
	}
	return "Its log says whether its store has ended: then start it again. If it is only slow, let it run"
}

// otpSuffix formats an Erlang node's OTP version in parentheses; "" for other nodes.
func (n *Node) otpSuffix() string {
	if n.OTP == "" {
		return ""
	}
	return " (Erlang/OTP " + n.OTP + ")"
}

// explainCookie explains a cookie mismatch. Whether other nodes accepted the cookie shows which side is wrong.
func (d *diagnosis) explainCookie(n *Node) (text, advice string) {
	const give = "the cookie of the others (--cookie, PAXOSKV_COOKIE or ~/.erlang.cookie)"
	switch {
	case len(d.reporting) == 0:
		return fmt.Sprintf("%s has another cookie than this command", n.Name),
			"Give the command the cluster's cookie: --cookie, PAXOSKV_COOKIE or ~/.erlang.cookie"
	case d.isRedundant(n.Name):
		return fmt.Sprintf("%s has another cookie than %s", n.Name, list(names(d.reporting))),
			"Start it again with " + give
	}
	return fmt.Sprintf("%s has another cookie than %s", n.Name, list(names(d.reporting))),
		"See first which cookie most members have, and give this command that one: those with another need it too, and a restart without a disk loses what a node holds"
}

// checkUnresponsiveNodes reports nodes that should have sent a report but did not.
func checkUnresponsiveNodes(d *diagnosis) {
	for i := range d.Nodes {
		n := &d.Nodes[i]
		if n.Report != nil {
			continue
		}
		seats, storePeers, connected := d.peerViews(n.Name)
		if n.Reach == NoStore && len(seats) == 0 && (connected || n.OTP != "") {
			continue // an Erlang node, which has no store
		}
		if !n.Asked && len(seats) == 0 && len(storePeers) == 0 {
			continue // only a name that some node tries to connect to
		}
		text, advice := d.explain(n)
		switch {
		case len(storePeers) > 0:
			text += fmt.Sprintf("; yet %s %s connected to it", list(storePeers), inflect(len(storePeers), "is", "are"))
			if n.Reach.runState() != stateRunning {
				advice = fmt.Sprintf("It runs, so let it: see what stands between here and %s", Host(n.Name))
			}
		case len(seats) > 0:
			text += "; it holds a seat"
			if !d.hasQuorum() {
				break
			}
			if d.runStateOf(n.Name) != stateRunning {
				advice += ", or start another node, which takes its seat"
			}
			advice += fmt.Sprintf("; until then the cluster tolerates the loss of %s", d.faultTolerance())
		}
		d.add(Warning, advice, "%s", text)
	}
}

// peerViews returns the reporting nodes that list the named node as a member, the reporting nodes that are connected
// to it as a store node, and whether any reporting node is connected to it at all.
func (d *diagnosis) peerViews(name string) (seats, storePeers []string, connected bool) {
	for _, a := range d.reporting {
		if _, found := a.Report.Seat(name); found {
			seats = append(seats, a.Name)
		}
		if p, _ := a.Report.Peer(name); p.Connected {
			connected = true
			if p.Store {
				storePeers = append(storePeers, a.Name)
			}
		}
	}
	return seats, storePeers, connected
}

func (d *diagnosis) hasQuorum() bool { return len(d.clusters) == 1 && d.clusters[0].quorum }

// faultTolerance describes how many more member failures the cluster tolerates.
func (d *diagnosis) faultTolerance() string {
	c := d.clusters[0]
	if n := d.countVoters(c, "") - quorumOf(c.latest.Size); n > 0 {
		return plural(n, "member") + " more"
	}
	return "no further member"
}

// checkEPMD reports running nodes that new nodes cannot find through EPMD.
func checkEPMD(d *diagnosis) {
	for _, m := range d.Mappers {
		for _, n := range d.reporting {
			if Host(n.Name) != m.Host || n.Report.Mapper == 0 {
				continue
			}
			port, found := m.Ports[n.Name]
			switch {
			case m.Err != "":
				d.add(Warning, fmt.Sprintf("See that port %d of that host is open, and that EPMD runs there (epmd -daemon): the nodes register again by themselves", epmd.Port()),
					"%s runs, but EPMD on %s does not answer (%s): new nodes cannot find it", n.Name, m.Host, strings.TrimPrefix(m.Err, "epmd: "))
			case !found:
				d.add(Warning, "It registers again by itself within seconds; if it does not, its log says why",
					"%s runs, but EPMD on %s does not have its name: new nodes cannot find it", n.Name, m.Host)
			case n.Report.Port != 0 && port != n.Report.Port:
				d.add(Warning, "Something else has registered the name: see who listens there, and end that; then the node registers again by itself",
					"%s listens on port %d, and EPMD on %s has port %d for it", n.Name, n.Report.Port, m.Host, port)
			}
		}
	}
}

// checkOTPVersions reports Erlang nodes that are older than the oldest tested OTP version.
func checkOTPVersions(d *diagnosis) {
	for i := range d.Nodes {
		n := &d.Nodes[i]
		if len(n.OTP) == 2 && n.OTP < "25" {
			d.addLasting(Notice, "Use OTP 25 or later there", "%s is of Erlang/OTP %s, which the store is not tested with", n.Name, n.OTP)
		}
	}
}
