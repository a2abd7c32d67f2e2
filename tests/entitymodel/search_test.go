package entitymodel

import (
	"fmt"
	"slices"
)

// A model searches the states of a scenario breadth first.
type model struct {
	*scenario
	mutant mutant
	// world is the state that is being expanded. During a step it becomes the successor.
	world

	visits  []visit
	seen    map[world]struct{}
	current int
	// violation is the first one. It ends the search, and the last visit has its state.
	violation violation
}

// A visit is a state, with the step that has first led to it.
type visit struct {
	world  world
	parent int
	label  label
}

// A label describes a step.
type label struct {
	subject, action string
	request         *request
}

func explore(s *scenario, broken mutant) *model {
	m := &model{scenario: s, mutant: broken, visits: []visit{{}}, seen: map[world]struct{}{{}: {}}}
	for ; m.current < len(m.visits) && m.violation == ""; m.current++ {
		m.world = m.visits[m.current].world
		m.environmentSteps()
		m.restoreSteps()
		m.callerSteps()
		for entity := range m.entities {
			for host := range maxHosts {
				actor{m, &m.instances[entity][host], entity, host}.steps()
			}
		}
	}
	return m
}

// step records the state that change leads to, and then undoes the change.
func (m *model) step(l label, change func()) {
	if m.violation != "" {
		return
	}
	change()
	m.checkInvariants()
	if _, isSeen := m.seen[m.world]; !isSeen || m.violation != "" {
		m.seen[m.world] = struct{}{}
		m.visits = append(m.visits, visit{m.world, m.current, l})
	}
	m.world = m.visits[m.current].world
}

func (m *model) require(holds bool, otherwise violation) {
	if !holds && m.violation == "" {
		m.violation = otherwise
	}
}

// schedule returns the steps that lead to the last state.
func (m *model) schedule() (steps []string) {
	for i := len(m.visits) - 1; i > 0; i = m.visits[i].parent {
		l := m.visits[i].label
		text := l.subject + " " + l.action
		if l.request != nil {
			text += fmt.Sprint(" #", l.request.index)
		}
		steps = append(steps, text)
	}
	slices.Reverse(steps)
	return steps
}
