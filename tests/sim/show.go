package sim

import (
	"fmt"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// showBody formats a message for one line of a trace.
func showBody(w *world, e paxos.Envelope) string {
	if w.trace == nil {
		return ""
	}
	s := fmt.Sprintf("e%d %s", e.Epoch, strings.TrimPrefix(fmt.Sprintf("%T", e.Body), "paxos."))
	switch b := e.Body.(type) {
	case paxos.Hello:
		return fmt.Sprintf("%s done=%d reply=%t %s", s, b.Done, b.Reply, showConfig(&b.Config))
	case paxos.ConfigPromise:
		return fmt.Sprintf("%s @%s voted=%s connected=%v", s, b.Ballot, b.Vote.Ballot, b.Connected)
	case paxos.ConfigAccept:
		return fmt.Sprintf("%s @%s %s", s, b.Vote.Ballot, showConfig(b.Vote.Config))
	case paxos.ConfigChosen:
		return fmt.Sprintf("%s %s", s, showConfig(b.Config))
	case paxos.Confirmed:
		if b.Next != nil { // %+v would print its address, which differs between runs
			return fmt.Sprintf("%s id=%v heard=%t suspected=%d next=%s", s, b.ID, b.Heard, b.Suspected, showConfig(b.Next))
		}
	case paxos.MergeState:
		return fmt.Sprintf("%s %v to %v voting=%t parts=%d", s, b.From, b.Next, b.Voting, len(b.States))
	}
	return fmt.Sprintf("%s%+v", s, e.Body)
}

func showConfig(c *paxos.Config) string {
	if c.Epoch == 0 {
		return "no config"
	}
	s := fmt.Sprintf("cluster %s epoch %d size %d:", c.Cluster, c.Epoch, c.Size)
	for _, x := range c.Seats {
		if x.Node.IsPlaceholder() {
			s += " " + x.Node.Name + "#vacated"
		} else {
			s += " " + x.Node.String()
		}
		if x.Replaced {
			s += fmt.Sprintf("(%d)", x.Since)
		}
	}
	if c.Reset.Epoch == c.Epoch {
		s += fmt.Sprintf(" reset(%d of %v)", c.Reset.Need, c.Reset.Sources)
	}
	if c.Reset.IsOnline() {
		s += fmt.Sprintf(" online(%d)", c.Reset.Epoch)
	}
	return s
}

func showTies(gs []paxos.Tie) string {
	s := ""
	for _, g := range gs {
		s += " tied to " + showTie(g)
	}
	return s
}

func showTie(g paxos.Tie) string {
	switch g.Kind {
	case paxos.TiePID:
		return fmt.Sprintf("process %s of %s.%d", g.Subject, g.Node, g.Creation)
	case paxos.TieNode:
		return fmt.Sprintf("node %s.%d", g.Node, g.Creation)
	case paxos.TieKey:
		return fmt.Sprintf("key %s rev %s", g.Subject, g.Rev)
	}
	return fmt.Sprintf("time %d", g.Deadline)
}
