package page

import (
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
)

// work describes the alarms or the pending messages of a kind.
type work struct {
	Pending int64 `json:"pending"`
	// Overdue is the number of due ones if the oldest has doctor.OverdueAge, and otherwise 0.
	Overdue   int64 `json:"overdue"`
	OverdueMs int64 `json:"overdueMs"`
	Failing   int64 `json:"failing"`
	FailingMs int64 `json:"failingMs"`
	// Oldest and Failed are examples of the overdue and the failing ones.
	Oldest status.WorkItem `json:"oldest,omitzero"`
	Failed status.WorkItem `json:"failed,omitzero"`
}

func workOf(b status.Backlog) work {
	w := work{Pending: b.Pending, Failing: b.Failing, FailingMs: b.FailingAge, Failed: b.Failed}
	if doctor.IsOverdue(b) {
		w.Overdue, w.OverdueMs, w.Oldest = b.Due, b.DueAge, b.Oldest
	}
	return w
}

func (w work) hasProblem() bool { return w.Failing > 0 || w.Overdue > 0 }

// keepsFailing reports whether a finding of the doctor names the cause of the kind's failures.
func (w work) keepsFailing() bool { return w.Failed.Failures >= status.PersistentFailures }
