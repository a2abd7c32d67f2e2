package explore

import (
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// gathering collects the ways to go on, and groups those with the same effect.
type gathering struct {
	m       *model
	classes map[string]*outcome
	talks   map[string]map[string]talk
	order   []string
}

// run plays one talk and records what the proposer does.
func (c *gathering) run(t talk) {
	d := c.m.play(t)
	ask, asked, inspecting := last[paxos.Inspect](d)
	_, _, sent := last[paxos.Accept](d)
	if inspecting && !sent && len(d.out.Results) == 0 {
		c.inspect(t, ask, indexOf(asked))
		return
	}
	c.note(t, d)
}

// inspect continues after the question about ties.
func (c *gathering) inspect(t talk, ask paxos.Inspect, asked int) {
	for s := paxos.Holds; s <= paxos.Gone; s++ {
		answered := t.with(word{asked, paxos.Inspected{Key: key, Round: ask.Round, Tie: s}})
		c.note(answered, c.m.play(answered))
	}
	quiet := t.with(word{})
	c.note(quiet, c.m.play(quiet))
}

// note records the result of a talk.
func (c *gathering) note(t talk, d *driver) {
	if a, _, ok := last[paxos.Accept](d); ok {
		entry := c.m.nodes.entry(a.Entry)
		o := outcome{violation: c.m.lawful(t, a)}
		if o.violation == "" {
			o.violation = c.m.erasure(t, a.Entry)
		}
		at := fmt.Sprintf("accept %d %s", entry, o.violation)
		c.outcome(at, o)
		kind := fmt.Sprintf("%c %s", t.kind, c.m.verdict(t))
		if c.talks == nil {
			c.talks = make(map[string]map[string]talk)
		}
		if c.talks[at] == nil {
			c.talks[at] = make(map[string]talk)
		}
		if _, ok := c.talks[at][kind]; !ok {
			c.talks[at][kind] = t
		}
		return
	}
	if r, ok := d.result(); ok {
		denies := t.kind == 'r' && r.Kind == paxos.Found && !r.Mine
		o := c.outcome(fmt.Sprintf("end %v", denies), outcome{prop: ended, denies: denies, settles: t.kind == 's'})
		o.answers = added(o.answers, answer{t.kind, r})
	}
}

func (c *gathering) outcome(at string, o outcome) *outcome {
	if have, ok := c.classes[at]; ok {
		return have
	}
	c.order = append(c.order, at)
	c.classes[at] = &o
	return &o
}

// outcomes lists the results, with the classes numbered.
func (c *gathering) outcomes() []outcome {
	var all []outcome
	for _, at := range c.order {
		o := c.classes[at]
		if talks := c.talks[at]; talks != nil {
			o.prop = c.m.class(talks)
		}
		all = append(all, *o)
	}
	return all
}

// class numbers the proposers that ask for the same votes and give the same answers.
func (m *model) class(talks map[string]talk) int {
	kinds := make([]string, 0, len(talks))
	for k := range talks {
		kinds = append(kinds, k)
	}
	slices.Sort(kinds)
	cl := &class{}
	for _, k := range kinds {
		a, _, _ := last[paxos.Accept](m.play(talks[k]))
		cl.entry = m.nodes.entry(a.Entry)
		cl.talks = append(cl.talks, talks[k])
	}
	b, epoch := cl.talks[0].b, cl.talks[0].cfg.Epoch
	return firstClass + m.classes.id(fmt.Sprintf("%d %d %d %s", b, epoch, cl.entry, strings.Join(kinds, ",")), cl)
}

// verdict is the proposer's answer after the votes of a quorum. With fewer votes it must
// not answer.
func (m *model) verdict(t talk) string {
	var votes []word
	for _, n := range t.cfg.Members() {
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

func vote(b, from int) word { return word{from, paxos.Accepted{Key: key, Ballot: ballot(b)}} }

func refusal(b, from int) word {
	return word{from, paxos.Nack{Key: key, Ballot: ballot(b), Promised: ballot(maxBallots)}}
}
