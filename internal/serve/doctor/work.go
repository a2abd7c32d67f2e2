package doctor

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/status"
)

// This file finds the stuck work of entities. The store is healthy meanwhile, and a restart may be
// the remedy, so these findings are apart from those of Diagnose.

const (
	// OverdueAge is the time after which a due alarm or message is overdue, as in the alert rules.
	// A failover takes a fraction of it.
	OverdueAge = time.Minute
	// maxWorkFindings is the number of findings about single kinds that DiagnoseWork returns.
	maxWorkFindings = 20

	entityProblems = "docs/operating/entity-problems.md"
)

// Problem classifies a WorkFinding.
type Problem string

// The problems of a kind.
const (
	NoHost          Problem = "no_host"
	FailingAlarms   Problem = "failing_alarms"
	FailingMessages Problem = "failing_messages"
	OverdueAlarms   Problem = "overdue_alarms"
	OverdueMessages Problem = "overdue_messages"
	// Omitted stands for the findings beyond maxWorkFindings, and has no kind.
	Omitted Problem = "omitted"
)

// WorkFinding is a problem with the alarms or messages of a kind, or with a singleton. Its text has
// no count or age, because a screen reader announces every change of a finding on the status page.
type WorkFinding struct {
	Finding
	Problem Problem `json:"problem"`
	Kind    string  `json:"kind"`
	// Singleton replaces Kind in a finding about a singleton.
	Singleton string `json:"singleton,omitempty"`
	// Count is the number of alarms, messages, failures or findings with the problem.
	Count int64 `json:"count"`
	// Age is the milliseconds since the oldest of them became due; 0 if none is known to be due.
	Age     int64           `json:"age"`
	Example status.WorkItem `json:"example,omitzero"`
}

// String formats the finding and its figures as one line.
func (w WorkFinding) String() string {
	figures := fmt.Sprint(w.Count, " in total")
	if w.Age > 0 {
		figures += ", the oldest due for " + formatAge(time.Duration(w.Age)*time.Millisecond)
	}
	if w.Singleton != "" {
		figures = plural(int(w.Count), "recent failure") + lastNode(w.Example)
	} else if w.Example.Failures > 0 {
		figures = plural(int(w.Example.Failures), "failure") + lastNode(w.Example) + "; " + figures
	}
	return fmt.Sprintf("%s: %s (%s). %s.", w.Level, w.Text, figures, w.Advice)
}

func lastNode(item status.WorkItem) string {
	if item.Node == "" {
		return ""
	}
	return ", the last on " + status.OneLine(item.Node)
}

// DiagnoseWork returns the failing singletons, the kinds without a host, the work that keeps
// failing, the overdue work, and then the rejected messages. It returns nothing without a quorum,
// whose absence stops all work.
func DiagnoseWork(f Facts) []WorkFinding {
	r := f.EntityReport()
	if r == nil || !r.Quorum || !r.Voting {
		return nil
	}
	found := checkHosts(r)
	hasHost := make(map[string]bool)
	for _, b := range slices.Concat(r.Alarms, r.Backlogs) {
		hasHost[b.Kind] = !slices.ContainsFunc(found, func(w WorkFinding) bool { return w.Kind == b.Kind })
	}
	for _, check := range []func(workType, status.Backlog) []WorkFinding{checkFailing, checkOverdue} {
		for _, t := range []workType{alarms, messages} {
			for _, b := range t.backlogs(r) {
				if hasHost[b.Kind] {
					found = append(found, check(t, b)...)
				}
			}
		}
	}
	found = slices.Concat(checkSingletons(r), found, checkRejected(r))
	if omitted := len(found) - maxWorkFindings; omitted > 0 {
		w := newWorkFinding(Omitted, "", "more findings about entities are omitted", "Resolve the others first")
		w.Count = int64(omitted)
		found = append(found[:maxWorkFindings], w)
	}
	return found
}

// workType has what differs between the findings about alarms and those about messages.
type workType struct {
	backlogs func(*status.Report) []status.Backlog
	// subject precedes a kind, and example an id.
	subject, example string
	failing, overdue Problem
	// listFlag is the flag of the command entity that lists the overdue work.
	listFlag, overdueCauses string
}

var (
	alarms = workType{
		backlogs: func(r *status.Report) []status.Backlog { return r.Alarms },
		subject:  "alarms of", example: "that of", failing: FailingAlarms, overdue: OverdueAlarms, listFlag: "--list",
		overdueCauses: "Check that a host has the alarm handler and the version of the state, and that no callback blocks the entity; see " +
			entityProblems + "#late-or-failing-alarms",
	}
	messages = workType{
		backlogs: func(r *status.Report) []status.Backlog { return r.Backlogs },
		subject:  "messages to", example: "one to", failing: FailingMessages, overdue: OverdueMessages, listFlag: "--messages",
		overdueCauses: "Check that the kind has a repeatable host that keeps up, and that no earlier message fails; see " +
			entityProblems + "#late-messages",
	}
)

// checkFailing reports work that has failed several times, or that has failed and is overdue.
func checkFailing(t workType, b status.Backlog) []WorkFinding {
	if b.Failing == 0 || b.Failed.Failures < status.PersistentFailures && b.FailingAge < OverdueAge.Milliseconds() {
		return nil
	}
	text := fmt.Sprintf("%s %s keep failing%s", t.subject, b.Kind, t.suchAs(b.Failed))
	if b.Failed.Error != "" {
		text += ", with the error " + b.Failed.Error
	}
	w := newWorkFinding(t.failing, b.Kind, text, fmt.Sprintf("List them with %s. Correct the cause, and then run them at once with %s",
		entityCommand(b.Kind, "--failing"), entityCommand(b.Kind, "--retry")))
	w.Count, w.Age, w.Example = b.Failing, b.FailingAge, b.Failed
	return []WorkFinding{w}
}

func checkOverdue(t workType, b status.Backlog) []WorkFinding {
	if !IsOverdue(b) {
		return nil
	}
	w := newWorkFinding(t.overdue, b.Kind, fmt.Sprintf("%s %s are overdue%s", t.subject, b.Kind, t.suchAs(b.Oldest)),
		fmt.Sprintf("List them with %s. %s", entityCommand(b.Kind, t.listFlag), t.overdueCauses))
	w.Count, w.Age, w.Example = b.Due, b.DueAge, b.Oldest
	return []WorkFinding{w}
}

// IsOverdue reports whether some work of a backlog has been due for OverdueAge without a failure.
func IsOverdue(b status.Backlog) bool { return b.Due > 0 && b.DueAge >= OverdueAge.Milliseconds() }

func (t workType) suchAs(item status.WorkItem) string {
	if item.ID == "" {
		return ""
	}
	return fmt.Sprintf(", such as %s %s", t.example, item.ID)
}

// checkHosts reports the kinds that have messages, alarms or remembered entities, and no host.
func checkHosts(r *status.Report) (found []WorkFinding) {
	hosted, unhosted := make(map[string]bool), make(map[string]bool)
	for _, h := range r.EntityHosts {
		hosted[status.Printable(h.Kind)] = true
	}
	for _, u := range r.Unhosted {
		unhosted[u.Name] = true
	}
	for _, b := range r.Backlogs {
		if hosted[b.Kind] || r.MoreEntityHosts > 0 && !unhosted[b.Kind] { // the report may omit its host
			continue
		}
		example := cmp.Or(b.Oldest, status.WorkItem{ID: b.Failed.ID})
		w := newWorkFinding(NoHost, b.Kind, fmt.Sprintf("the kind %s has no host, so its messages wait%s", b.Kind, messages.suchAs(example)),
			"Start a host. If the sender has misspelled the kind, list the messages with "+entityCommand(b.Kind, "--messages")+
				". Dropping one loses its effect; see "+entityProblems+"#a-misspelled-kind")
		w.Count, w.Age, w.Example = b.Pending, max(b.DueAge, b.FailingAge), example
		found = append(found, w)
		delete(unhosted, b.Kind)
	}
	for _, u := range r.Unhosted {
		if unhosted[u.Name] {
			w := newWorkFinding(NoHost, u.Name, fmt.Sprintf("the kind %s has no host, so its alarms and remembered entities wait", u.Name),
				"Start a host. If the kind is retired, list its entities with "+entityCommand(u.Name, "--list")+
					", and delete them; see "+entityProblems+"#stranded-entities")
			w.Count = u.Value
			found = append(found, w)
		}
	}
	return found
}

func newWorkFinding(p Problem, kind, text, advice string) WorkFinding {
	return WorkFinding{Finding: Finding{Level: Warning, Text: status.OneLine(text), Advice: advice}, Problem: p, Kind: kind}
}

// plainKind matches the kinds that a shell and the command take literally.
var plainKind = regexp.MustCompile(`^\w[\w.-]*$`)

// entityCommand returns a quoted command line for a kind. Users paste it into a shell, so it has a
// placeholder for any unusual name.
func entityCommand(kind, flag string) string {
	if !plainKind.MatchString(kind) {
		kind = "KIND"
	}
	return fmt.Sprintf(`"%s entity %s %s"`, progname.Name, kind, flag)
}
