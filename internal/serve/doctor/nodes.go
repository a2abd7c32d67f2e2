package doctor

import (
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/paxoskv/paxoskv/dist/epmd"
)

// summary returns the outcome as a phrase that follows a node name.
func (r Reach) summary() string {
	return map[Reach]string{
		Answers: "responds", NoStore: "runs no store", Mute: "does not reply", Unregistered: "is not running",
		Unmapped: "cannot be found", Refused: "is not running", Unreachable: "is unreachable",
		Silent: "hangs", HungUp: "closes the connection", Cookie: "has a different cookie", Misnamed: "has a stale EPMD entry",
		Unplaced: "cannot be found", Taken: "rejects a duplicate name",
		Barred: "rejects this command", Old: "runs an old OTP", Odd: "does not respond",
	}[r]
}

// explain returns the text and the advice for a node that sent no report.
func (d *diagnosis) explain(n *Node) (text, advice string) {
	at, start := n.Address, "Start it again under the same name, on the same host"
	reason := n.Why[strings.LastIndex(": "+n.Why, ": "):]
	if dns := (*net.DNSError)(nil); errors.As(n.Err, &dns) {
		return fmt.Sprintf("%s is unreachable: cannot resolve %s (%s)", n.Name, Host(n.Name), dns.Err),
			"Check the host name, and that DNS or /etc/hosts has it. In Kubernetes, a pod has no address unless it is running"
	}
	switch n.Reach {
	case NoStore:
		return n.Name + " is running but has no store" + n.otpSuffix(), d.noStoreAdvice(n)
	case Mute:
		return n.Name + " is connected, but its store did not reply in time",
			"It is overloaded or stuck: check its log and its load. If it does not recover, " + d.restartAdvice(n.Name)
	case Unregistered:
		return fmt.Sprintf("%s is not running: it is not registered with EPMD on %s", n.Name, Host(n.Name)), start
	case Unmapped:
		port := epmd.Port()
		why := fmt.Sprintf("on %s does not respond (%s)", Host(n.Name), reason)
		if errors.Is(n.Err, epmd.ErrProtocol) {
			why = fmt.Sprintf("at %s:%d sent an invalid reply: another service is using its port", Host(n.Name), port)
		}
		return fmt.Sprintf("%s cannot be found: EPMD %s", n.Name, why),
			fmt.Sprintf("Check on that host whether the node is running. If not, start it. If it is, leave it running, and open port %d there or specify the node as NODE:PORT", port)
	case Refused:
		return fmt.Sprintf("%s is not running: connection refused at %s", n.Name, at), start
	case Unreachable:
		return fmt.Sprintf("%s is unreachable: no response from %s", n.Name, at),
			"Check its host and the network path, such as firewalls and routes. Do not restart the node: it may still be running"
	case Silent:
		why := "the handshake timed out"
		if at != "" {
			why = fmt.Sprintf("its port at %s is open, but the handshake timed out", at)
		}
		return fmt.Sprintf("%s hangs: %s", n.Name, why),
			"The process is suspended (kill -CONT resumes it) or starved of resources. If it does not recover, " + d.restartAdvice(n.Name)
	case HungUp:
		return fmt.Sprintf("%s closed the connection during the handshake (%s)", n.Name, n.Why),
			"If the nodes use TLS, pass --tls-cert, --tls-key and --tls-ca to this command, and a --host that matches the certificate; otherwise omit these flags"
	case Cookie:
		return d.explainCookie(n)
	case Misnamed:
		return fmt.Sprintf("%s is registered at %s, but a different node listens there (%s)", n.Name, at, n.Why),
			"The EPMD entry is stale, or the port is forwarded elsewhere. A running node registers again automatically; start the node if it is not running"
	case Barred:
		return n.Name + " rejected this command, which is not on its allow list",
			"Add client*@HOST to the nodes' --allow-file, or to --allow at their next start, where HOST is this command's host; with TLS it must match the command's certificate"
	case Old:
		return fmt.Sprintf("%s runs an unsupported Erlang/OTP version (%s)", n.Name, n.Why), "Upgrade it to OTP 25 or later"
	}
	return fmt.Sprintf("%s does not respond: %s", n.Name, n.Why), "Check its log"
}

// noStoreAdvice returns the advice for a node that is expected to run the store but does not.
func (d *diagnosis) noStoreAdvice(n *Node) string {
	if n.OTP != "" {
		return "Another program has taken its name: stop that program, and start the node again"
	}
	return "Check its log. If its store has stopped, start it again; if it is loading its data or is only slow, leave it running"
}

// otpSuffix formats an Erlang node's OTP version in parentheses; "" for other nodes.
func (n *Node) otpSuffix() string {
	if n.OTP == "" {
		return ""
	}
	return " (Erlang/OTP " + n.OTP + ")"
}

// explainCookie explains a cookie mismatch. Whether other nodes accepted the cookie shows which
// side is wrong.
func (d *diagnosis) explainCookie(n *Node) (text, advice string) {
	const give = "the other nodes' cookie (--cookie, PAXOSKV_COOKIE or ~/.erlang.cookie)"
	switch {
	case len(d.reporting) == 0:
		return fmt.Sprintf("%s has a different cookie from this command", n.Name),
			"Give the command the cluster's cookie: --cookie, PAXOSKV_COOKIE or ~/.erlang.cookie"
	case d.isRedundant(n.Name):
		return fmt.Sprintf("%s has a different cookie from %s", n.Name, list(names(d.reporting))),
			"Start it again with " + give
	}
	return fmt.Sprintf("%s has a different cookie from %s", n.Name, list(names(d.reporting))),
		"First find out which cookie most members have, and pass that one to this command. The remaining nodes need it too, but an in-memory node loses its state when it restarts"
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
			text += fmt.Sprintf("; however, %s %s connected to it", list(storePeers), inflect(len(storePeers), "is", "are"))
			if n.Reach.runState() != stateRunning {
				advice = fmt.Sprintf("It is running, so do not restart it; check the network between here and %s", Host(n.Name))
			}
		case len(seats) > 0:
			text += "; it is a member"
			if !d.hasQuorum() {
				break
			}
			if d.runStateOf(n.Name) != stateRunning {
				advice += ", or start another node to replace it"
			}
			effect, outlook := d.describeAbsence(n.Name)
			text, advice = text+effect, advice+outlook
		}
		d.add(Warning, advice, "%s", text)
	}
}

// peerViews returns the reporting nodes that list the named node as a member, the reporting nodes
// that are connected to it as a store node, and whether any reporting node is connected to it at
// all.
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
	if n := d.countVoters(c) - quorumOf(c.latest.Size); n > 0 {
		return plural(n, "more failure")
	}
	return "no further failure"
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
				d.add(Warning, fmt.Sprintf("Check that port %d of that host is open and that EPMD is running there (epmd -daemon); the nodes register again automatically", epmd.Port()),
					"%s is running, but EPMD on %s does not respond (%s): new nodes cannot find it", n.Name, m.Host, strings.TrimPrefix(m.Err, "epmd: "))
			case !found:
				d.add(Warning, "It registers again automatically within seconds; if it does not, check its log",
					"%s is running, but is not registered with EPMD on %s: new nodes cannot find it", n.Name, m.Host)
			case n.Report.Port != 0 && port != n.Report.Port:
				d.add(Warning, "Another process has registered the name: stop the process that listens on that port, and the node registers again automatically",
					"%s listens on port %d, but EPMD on %s has port %d for it", n.Name, n.Report.Port, m.Host, port)
			}
		}
	}
}

// checkOTPVersions reports Erlang nodes that are older than the oldest tested OTP version.
func checkOTPVersions(d *diagnosis) {
	for i := range d.Nodes {
		n := &d.Nodes[i]
		if len(n.OTP) == 2 && n.OTP < "25" {
			d.addLasting(Notice, "Use OTP 25 or later there", "%s runs Erlang/OTP %s, which the store is not tested with", n.Name, n.OTP)
		}
	}
}
