package script

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// nodeName formats a node ID as its name, with one prime for each earlier incarnation. A
// placeholder is in parentheses.
func nodeName(n paxos.NodeID) string {
	switch {
	case n.Incarnation == 0:
		return n.Name
	case n.IsPlaceholder():
		return "(" + n.Name + ")"
	}
	return n.Name + strings.Repeat("'", int(n.Incarnation-1))
}

func nodeNames(ns []paxos.NodeID) string {
	var s []string
	for _, n := range ns {
		s = append(s, nodeName(n))
	}
	return strings.Join(s, " ")
}

func ballot(b paxos.Ballot) string {
	if b.IsZero() {
		return "0"
	}
	return fmt.Sprintf("%d.%s", b.Counter, nodeName(b.Proposer))
}

func entry(e *paxos.Entry) string {
	switch {
	case e == nil:
		return "nothing"
	case e.Tombstone:
		return "T" + ballot(e.Rev)
	case e.IsLost():
		return "L" + ballot(e.Rev) + "[lost]"
	case e.IsStub():
		return "L" + ballot(e.Rev) + "[stub]"
	}
	return fmt.Sprintf("L%s(%s)", ballot(e.Rev), e.Value)
}

// showValue formats the result of a read or a repair, which is empty without an intact value.
func showValue(v paxos.Value) string { return cmp.Or(string(v), "no intact value") }

func vote(v paxos.Vote) string {
	s := "@" + ballot(v.Ballot)
	switch {
	case v.Entry != nil:
		s = entry(v.Entry) + s
	case !v.Omitted:
		return "nothing"
	}
	if !v.Own {
		s += " copy"
	}
	if v.Tie != paxos.Holds {
		s += " " + v.Tie.String()
	}
	return s
}

// kind returns the name of a message's type in lower case.
func kind(b paxos.Body) string {
	return strings.ToLower(strings.TrimPrefix(fmt.Sprintf("%T", b), "paxos."))
}

func showBody(b paxos.Body) string {
	s := kind(b)
	switch b := b.(type) {
	case paxos.Prepare:
		s += " " + ballot(b.Ballot)
		if b.Entry != nil {
			s += " with " + entry(b.Entry)
		}
		if b.Suspects {
			s += " if suspected"
		}
		if b.AllowsStub {
			s += " allowing a stub"
		}
		return s
	case paxos.Accept:
		return s + " " + ballot(b.Ballot) + " " + entry(b.Entry)
	case paxos.Promise:
		return s + " " + ballot(b.Ballot) + ": " + vote(b.Vote)
	case paxos.Accepted:
		return s + " " + ballot(b.Ballot)
	case paxos.Nack:
		return s + " " + ballot(b.Ballot) + ", promised " + ballot(b.Promised)
	case paxos.Answer:
		return s + " " + vote(b.Vote)
	case paxos.Inspected:
		return s + " " + b.Tie.String()
	case paxos.Collect:
		return s + " " + ballot(b.Ballot)
	case paxos.Chosen:
		return s + " " + ballot(b.Ballot)
	case paxos.ConfigAccept:
		return s + " " + showConfig(b.Vote.Config)
	case paxos.ConfigChosen:
		return s + " " + showConfig(b.Config)
	case paxos.Summary:
		if b.Same {
			return s + ": same digest"
		}
	case paxos.Difference:
		return s + ": " + showListed(b.Slots)
	case paxos.Fetch:
		return s + " " + list(b.Keys, func(k paxos.Key) string { return string(k) })
	case paxos.Fetched:
		return s + " " + list(b.Held, func(h paxos.Held) string { return entry(h.Entry) + "@" + ballot(h.Ballot) })
	case paxos.ValueRequest:
		return s + " " + string(b.Ref.Key) + " " + ballot(b.Ref.Rev)
	case paxos.ValueReply:
		return s + ": " + showValue(b.Value)
	case paxos.VacancyRequest:
		return s + ", confirmed: " + list(b.Confirmed, nodeName)
	case paxos.Dispensable:
		return s + ", failed: " + list(b.Failed, nodeName) + ", has the entries of: " + list(b.Members, nodeName)
	}
	return s
}

// list formats some items, or "none".
func list[T any](items []T, format func(T) string) string {
	texts := make([]string, len(items))
	for i, item := range items {
		texts[i] = format(item)
	}
	return cmp.Or(strings.Join(texts, " "), "none")
}

// showListed formats the keys and ballots that a source of a pass lists.
func showListed(slots []paxos.SlotDifference) string {
	var all []paxos.Listed
	for _, s := range slots {
		all = append(all, s.Listed...)
	}
	return list(all, func(r paxos.Listed) string { return string(r.Key) + "@" + ballot(r.Ballot) })
}

func showMessage(e paxos.Envelope) string {
	return fmt.Sprintf("%s -> %s %s", nodeName(e.From), nodeName(e.To), showBody(e.Body))
}

// sends adds outgoing messages to the transcript, one line for consecutive messages with the same
// text. It omits the members' lists of their connections, and the reports of their durable writes.
func (l *interpreter) sends(es []paxos.Envelope) {
	es = slices.DeleteFunc(slices.Clone(es), func(e paxos.Envelope) bool {
		switch e.Body.(type) {
		case paxos.Links, paxos.Progress:
			return true
		}
		return len(l.kinds) > 0 && !slices.Contains(l.kinds, kind(e.Body))
	})
	for i := 0; i < len(es); {
		text, to := showBody(es[i].Body), []paxos.NodeID{es[i].To}
		j := i + 1
		for ; j < len(es) && showBody(es[j].Body) == text; j++ {
			to = append(to, es[j].To)
		}
		l.printf("%s sends %s to %s", nodeName(es[i].From), text, nodeNames(to))
		i = j
	}
}

func showConfig(c *paxos.Config) string {
	if c.Epoch == 0 {
		return "no configuration"
	}
	return fmt.Sprintf("epoch %d, size %d: %s", c.Epoch, c.Size, nodeNames(c.Members()))
}

func showResult(r paxos.Result) string {
	switch r.Kind {
	case paxos.Found:
		mine := "another's"
		if r.Mine {
			mine = "its own"
		}
		return fmt.Sprintf("%s, %s (rev %s)", r.Entry.Value, mine, ballot(r.Entry.Rev))
	case paxos.NotFound:
		return "not found"
	case paxos.Indeterminate:
		return "indeterminate"
	case paxos.Damaged:
		return "damaged"
	}
	return "done"
}

// show reports each node's record for a key.
func (l *interpreter) show(key paxos.Key) {
	for _, n := range l.All() {
		st := n.Acceptor.State(paxos.SlotOf(key))
		s := "no record"
		if !st.Floor.IsZero() {
			s += ", floor " + ballot(st.Floor)
		}
		if st.Reserved != 0 {
			s += fmt.Sprint(", reserved ", st.Reserved)
		}
		for _, r := range st.Records {
			if r.Key != key {
				continue
			}
			s = "promised " + ballot(r.Promised) + ", holds " +
				vote(paxos.Vote{Entry: r.Held.Entry, Ballot: r.Held.Ballot, Own: r.Held.Own})
			if r.Held.Epoch == paxos.Proven {
				s += " proven"
			}
		}
		l.printf("%s: %s", nodeName(n.id), s)
	}
}

// cluster reports each node's view of the configuration.
func (l *interpreter) cluster() {
	for _, n := range l.All() {
		m := n.Member
		s := fmt.Sprintf("%s: %s; votes %t, quorum %t", nodeName(n.id), showConfig(m.Config()), m.Voting(), m.Quorum())
		if m.Serves() && !m.Quorum() {
			s += ", which it reaches through others"
		}
		if !m.Idle() {
			s += ", busy"
		}
		if loss := m.Config().DataLoss(); loss != "" {
			s += "; " + loss
		}
		l.printf("%s", s)
	}
}

// watches reports the processes that each node monitors.
func (l *interpreter) watches() {
	for _, n := range l.All() {
		pids := ""
		for _, g := range n.Acceptor.Ties.Monitored() {
			pids += " " + g.Subject
		}
		l.printf("%s:%s", nodeName(n.id), pids)
	}
}
