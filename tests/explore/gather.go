package explore

import (
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// outcomeSet collects a proposer's possible reactions, and merges those with the same effect.
type outcomeSet struct {
	m         *model
	classes   map[string]*outcome
	histories map[string]map[string]history
	order     []string
}

// run replays one history and records the proposer's reaction.
func (c *outcomeSet) run(t history) {
	d := c.m.play(t)
	ask, asked, inspecting := last[paxos.Inspect](d)
	_, _, sent := last[paxos.Accept](d)
	if inspecting && !sent && len(d.out.Results) == 0 {
		c.inspect(t, ask, indexOf(asked))
		return
	}
	c.record(t, d)
}

// inspect continues a history with each possible reply to an Inspect, and with a timeout.
func (c *outcomeSet) inspect(t history, ask paxos.Inspect, asked int) {
	for s := paxos.Holds; s <= paxos.Gone; s++ {
		answered := t.with(input{asked, paxos.Inspected{Key: key, Round: ask.Round, Tie: s}})
		c.record(answered, c.m.play(answered))
	}
	quiet := t.with(input{})
	c.record(quiet, c.m.play(quiet))
}

// record checks and adds the reaction of the proposer d to a history.
func (c *outcomeSet) record(t history, d *driver) {
	if bad := c.m.checkStubs(t); bad != "" {
		c.outcome(bad, outcome{prop: ended, violation: bad})
	}
	if a, _, ok := last[paxos.Accept](d); ok {
		entry := c.m.nodes.entry(a.Entry)
		o := outcome{violation: c.m.checkAccept(t, a)}
		at := fmt.Sprintf("accept %d %s", entry, o.violation)
		c.outcome(at, o)
		kind := fmt.Sprintf("%c %s", t.kind, c.m.resultAfterQuorum(t))
		if c.histories == nil {
			c.histories = make(map[string]map[string]history)
		}
		if c.histories[at] == nil {
			c.histories[at] = make(map[string]history)
		}
		if _, ok := c.histories[at][kind]; !ok {
			c.histories[at][kind] = t
		}
		return
	}
	if r, ok := d.result(); ok {
		a := answer{t.kind, r}
		o := c.outcome(fmt.Sprint("end ", a.denies(), a.settles()), outcome{prop: ended, denies: a.denies(), settles: a.settles()})
		o.answers = added(o.answers, a)
	}
}

func (c *outcomeSet) outcome(at string, o outcome) *outcome {
	if have, ok := c.classes[at]; ok {
		return have
	}
	c.order = append(c.order, at)
	c.classes[at] = &o
	return &o
}

// outcomes lists the results, with the classes numbered.
func (c *outcomeSet) outcomes() []outcome {
	var all []outcome
	for _, at := range c.order {
		o := c.classes[at]
		if histories := c.histories[at]; histories != nil {
			o.prop = c.m.class(histories)
		}
		all = append(all, *o)
	}
	return all
}

// class returns the number of the class of proposers that request the same votes and return the
// same results.
func (m *model) class(histories map[string]history) int {
	kinds := make([]string, 0, len(histories))
	for k := range histories {
		kinds = append(kinds, k)
	}
	slices.Sort(kinds)
	cl := &class{}
	for _, k := range kinds {
		a, _, _ := last[paxos.Accept](m.play(histories[k]))
		cl.entry = m.nodes.entry(a.Entry)
		cl.histories = append(cl.histories, histories[k])
	}
	b, epoch := cl.histories[0].b, cl.histories[0].cfg.Epoch
	return firstClass + m.classes.id(fmt.Sprintf("%d %d %d %s", b, epoch, cl.entry, strings.Join(kinds, ",")), cl)
}

// resultAfterQuorum describes the proposer's result after the votes of a quorum. With fewer votes
// it must return none.
func (m *model) resultAfterQuorum(t history) string {
	var votes []input
	for _, n := range t.cfg.Acceptors() {
		if len(votes) < t.cfg.Size/2+1 {
			votes = append(votes, vote(t.b, indexOf(n)))
		}
	}
	if _, early := m.play(t.with(votes[1:]...)).result(); early {
		return "answers without a quorum"
	}
	r, ok := m.play(t.with(votes...)).result()
	if !ok {
		return "goes on"
	}
	return answer{t.kind, r}.String()
}

func vote(b, from int) input { return input{from, paxos.Accepted{Key: key, Ballot: ballot(b)}} }

func refusal(b, from int) input {
	return input{from, paxos.Nack{Key: key, Ballot: ballot(b), Promised: ballot(maxBallots)}}
}
