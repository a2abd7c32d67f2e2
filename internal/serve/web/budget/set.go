package budget

import (
	"slices"
	"sync"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// A Set has the budgets of a node. The zero value is ready for use.
type Set struct {
	// OnRefusal, if it is set before Add, is called after each refusal with the name of the client
	// and the state of the budget.
	OnRefusal func(client string, state status.Budget)

	mu      sync.Mutex
	budgets []*Budget
}

// Add adds a budget that is not in use yet, and returns it.
func (s *Set) Add(b *Budget) *Budget {
	s.mu.Lock()
	defer s.mu.Unlock()
	b.onRefusal = s.OnRefusal
	s.budgets = append(s.budgets, b)
	return b
}

// All returns the budgets, in the order in which they were added.
func (s *Set) All() []*Budget {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.budgets)
}

// Report adds the budgets that are in use to a status report.
func (s *Set) Report(to *status.Report) {
	for _, b := range s.All() {
		if state := b.report(); state.Used > 0 {
			to.Budgets = append(to.Budgets, state)
		}
	}
}
