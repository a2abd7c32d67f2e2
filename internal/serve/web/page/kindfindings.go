package page

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/serve/doctor"
)

// maxNamedKinds is the number of kinds that one finding names.
const maxNamedKinds = 3

// kindProblem is a condition of a kind that causes a warning. Only its hosts report it, so the
// doctor lacks it.
type kindProblem struct {
	affects func(kind) bool
	// format takes the names of the kinds. It has no figure that changes, because a screen reader
	// announces every change of a finding.
	format, advice string
}

var kindProblems = []kindProblem{
	{
		affects: func(k kind) bool { return k.Oldest != nil },
		format:  "a long callback blocks an entity of %s",
		advice:  "Find what the callback waits for, or discard the entity with --delete --force: docs/operating/entity-problems.md#stuck-callbacks",
	},
	{
		affects: func(k kind) bool {
			return k.RecentFailures > 0 && !k.Alarms.keepsFailing() && !k.Messages.keepsFailing()
		},
		format: "callbacks of %s have failed recently",
		advice: "The logs of the hosts have the ids and causes: docs/operating/entity-problems.md#failing-handlers",
	},
	{
		affects: func(k kind) bool { return k.Stranded > 0 && len(k.Hosts) > 0 },
		format:  "no host can run some entities of %s",
		advice:  "Start a host with the version of their state and the alarm handler: docs/operating/entity-problems.md#stranded-entities",
	},
}

func (k kind) hasProblem() bool {
	return k.Stranded > 0 || k.Alarms.hasProblem() || k.Messages.hasProblem() ||
		slices.ContainsFunc(kindProblems, func(p kindProblem) bool { return p.affects(k) })
}

// withKindFindings adds the doctor's findings about stuck work, and a warning for each other
// problem that some kind has. The result is in order of severity.
func withKindFindings(findings []doctor.Finding, stuck []doctor.WorkFinding, kinds []kind) []doctor.Finding {
	for _, w := range stuck {
		findings = append(findings, w.Finding)
	}
	for _, p := range kindProblems {
		var names []string
		for _, k := range kinds {
			if p.affects(k) {
				names = append(names, k.Name)
			}
		}
		if len(names) == 0 {
			continue
		}
		list := strings.Join(names[:min(len(names), maxNamedKinds)], ", ")
		if len(names) > maxNamedKinds {
			list += " and others"
		}
		findings = append(findings, doctor.Finding{Level: doctor.Warning, Text: fmt.Sprintf(p.format, list), Advice: p.advice})
	}
	slices.SortStableFunc(findings, func(a, b doctor.Finding) int { return cmp.Compare(b.Level, a.Level) })
	return findings
}
