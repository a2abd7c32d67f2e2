package page

import (
	"fmt"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
)

// withoutKeys returns the view for a viewer without a token. It has no keys, prefixes, ids, names
// of singletons or errors of callbacks. It names the fields that it keeps, so that a new field is
// private by default.
func (v *view) withoutKeys() view {
	kinds := []kind{}
	for _, k := range v.Kinds {
		kinds = append(kinds, kind{Name: k.Name, Hosts: k.Hosts, More: k.More, Running: k.Running, Requests: k.Requests,
			Failed: k.Failed, Failures: k.Failures, RecentFailures: k.RecentFailures, Stranded: k.Stranded,
			Alarms: k.Alarms.withoutExamples(), Messages: k.Messages.withoutExamples()})
	}
	return view{
		NeedsToken: true, Self: v.Self, Cluster: v.Cluster, Epoch: v.Epoch, Size: v.Size, Quorum: v.Quorum,
		Nodes: v.Nodes, Names: v.Names, Clients: v.Clients, MoreClients: v.MoreClients, Replacement: v.Replacement,
		Kinds: kinds, MoreHosts: v.MoreHosts, PartialActivity: v.PartialActivity, Singletons: []status.Singleton{},
		Findings: countFindings(v.Findings), Buckets: v.Buckets, Marks: v.Marks, Counting: v.Counting,
		Usage: status.Census{Counted: v.Usage.Counted, Buckets: v.Usage.Buckets, Kinds: v.Usage.Kinds},
	}
}

func (w work) withoutExamples() work {
	return work{Pending: w.Pending, Overdue: w.Overdue, OverdueMs: w.OverdueMs, Failing: w.Failing, FailingMs: w.FailingMs}
}

// countFindings replaces the findings of each level with their number, because their texts can
// quote keys, ids and errors.
func countFindings(findings []doctor.Finding) []doctor.Finding {
	counts := make(map[doctor.Level]int)
	for _, f := range findings {
		counts[f.Level]++
	}
	summary := []doctor.Finding{}
	for _, f := range findings {
		n, isFirst := counts[f.Level]
		if !isFirst {
			continue
		}
		delete(counts, f.Level)
		text := "1 finding"
		if n > 1 {
			text = fmt.Sprint(n, " findings")
		}
		summary = append(summary, doctor.Finding{Level: f.Level, Text: text,
			Advice: `Enter an access token, or run "paxoskv doctor", for the details`})
	}
	return summary
}
