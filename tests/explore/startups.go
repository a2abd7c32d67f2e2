package explore

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// This file searches the orders in which an operator starts and stops nodes, with their data
// directories, with empty ones, and in memory. Its nodes are whole machine.Nodes, which vote on
// their configurations, and a step lasts until they have settled. The simulator covers the orders
// of the messages within a step.
//
// A node cannot be copied, so each state is reproduced from its steps. Two states count as one if
// fleet.describe returns the same text for them.

// A mode is how a node runs. Its letter appears in StartupRun.Modes.
type mode byte

const (
	stopped   mode = '-'
	mounted   mode = 'd' // with its data directory
	unmounted mode = 'e' // with an empty directory, which hides its data directory
	volatile  mode = 'm' // in memory
)

func (m mode) String() string {
	return map[mode]string{stopped: "stops", mounted: "starts with its directory",
		unmounted: "starts with an empty directory", volatile: "starts in memory"}[m]
}

// StartupRun is one search. Each node has the size 3, and a letter as its name.
type StartupRun struct {
	Name, What string
	// First is the mode in which the nodes a, b and c bootstrap a cluster and store a key, or 0 if
	// the search begins without a cluster.
	First mode
	// Modes has the modes in which each node may start. A node that starts in a step has all others
	// as its seeds.
	Modes map[string]string
	// OneAtATime lets a node stop only while all nodes run.
	OneAtATime bool
	// MinStates is a lower bound on the number of states.
	MinStates int
}

// StartupRuns returns all searches of starts and stops.
func StartupRuns() []*StartupRun {
	return []*StartupRun{
		{Name: "first-start", What: "persistent and in-memory nodes start in any order", MinStates: 20,
			Modes: map[string]string{"a": "d", "b": "d", "c": "d", "x": "m", "y": "m"}},
		{Name: "memory-spares", What: "in-memory nodes run beside persistent members, and under their names", MinStates: 15,
			First: mounted, Modes: map[string]string{"a": "dm", "b": "d", "c": "d", "x": "m"}},
		{Name: "empty-directories", What: "members start without their volumes", MinStates: 30,
			First: mounted, Modes: map[string]string{"a": "de", "b": "de", "c": "d"}},
		{Name: "empty-beside-spare", What: "all members start without their volumes, beside an in-memory spare", MinStates: 30,
			First: mounted, Modes: map[string]string{"a": "de", "b": "de", "c": "de", "x": "m"}},
		{Name: "added-nodes", What: "two nodes are added while any members are down", MinStates: 30,
			First: mounted, Modes: map[string]string{"a": "d", "b": "d", "c": "d", "x": "d", "y": "d"}},
		{Name: "memory-to-disks", What: "in-memory members restart one at a time, with or without a directory", MinStates: 10,
			First: volatile, OneAtATime: true, Modes: map[string]string{"a": "dm", "b": "dm", "c": "dm"}},
		{Name: "disks-beside-spare", What: "an in-memory spare takes the seats of members that restart with directories", MinStates: 10,
			First: volatile, OneAtATime: true, Modes: map[string]string{"a": "d", "b": "d", "c": "d", "x": "m"}},
	}
}

// A startupStep changes the mode of a node. Without a name, it stops all nodes at once.
type startupStep struct {
	name string
	to   mode
}

func (s startupStep) String() string {
	if s.name == "" {
		return "the power fails"
	}
	return fmt.Sprintf("%s %s", s.name, s.to)
}

// maxStartupSteps bounds the length of a trace, because empty directories form ever new clusters.
const maxStartupSteps = 8

// searchStartups searches a run breadth-first, and stops at the first violation.
func searchStartups(r *StartupRun) (res Result) {
	began, first := time.Now(), newFleet(r)
	seen := map[string]bool{first.describe(): true}
	type node struct {
		trace []startupStep
		next  []startupStep
	}
	for queue := []node{{nil, first.steps()}}; len(queue) > 0; queue = queue[1:] {
		for _, step := range queue[0].next {
			f, trace := newFleet(r), append(slices.Clone(queue[0].trace), step)
			for _, s := range trace {
				f.take(s)
			}
			state := f.describe()
			res.Violation = f.check()
			if res.Violation != "" {
				for _, s := range trace {
					res.Trace = append(res.Trace, s.String())
				}
				res.Trace = append(res.Trace, state)
				return res
			}
			if !seen[state] && len(trace) < maxStartupSteps {
				queue = append(queue, node{trace, f.steps()})
			}
			seen[state] = true
			res.States, res.Depth, res.Elapsed = len(seen), len(trace), time.Since(began)
		}
	}
	return res
}

// steps returns the steps that are possible now.
func (f *fleet) steps() (all []startupStep) {
	mayStop := !f.run.OneAtATime || len(f.All()) == len(f.hosts)
	if !f.run.OneAtATime && len(f.All()) > 1 {
		all = append(all, startupStep{to: stopped})
	}
	for _, h := range f.hosts {
		if h.mode != stopped {
			if mayStop {
				all = append(all, startupStep{h.name, stopped})
			}
			continue
		}
		for _, to := range []mode(f.run.Modes[h.name]) {
			if !f.run.OneAtATime || to == mounted || h.volume == nil { // no member returns to memory
				all = append(all, startupStep{h.name, to})
			}
		}
	}
	return all
}

// describe returns what distinguishes the state from others, apart from the names of the nodes.
func (f *fleet) describe() string {
	var hosts []string
	for _, h := range f.hosts {
		s := fmt.Sprintf("%s:%c", f.run.Modes[h.name], h.mode)
		if n := f.Nodes[h.name]; n != nil {
			s += f.describeSeat(n.Member.Self(), n.Member.Config())
		}
		if v := h.volume; v != nil && h.mode != mounted {
			s += "/stored" + f.describeSeat(v.id, v.config)
		}
		hosts = append(hosts, s)
	}
	slices.Sort(hosts)
	return strings.Join(hosts, " ")
}
