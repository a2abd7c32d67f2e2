package doctor

import (
	"fmt"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// budgetWarningPercent is the usage of an HTTP budget from which the doctor warns. It is above the
// three quarters that one request may take.
const budgetWarningPercent = 90

// checkBudgets reports the HTTP budgets that are nearly full, or have just refused a request. A
// restart is safe meanwhile, so one team cannot delay a deploy.
func checkBudgets(d *diagnosis) {
	for _, n := range d.reporting {
		for _, b := range n.Report.Budgets {
			state := "nearly exhausted"
			if b.Refusals > 0 {
				state = "exhausted, and has refused " + plural(b.Refusals, "request")
			} else if status.Percent(b.Used, b.Limit) < budgetWarningPercent {
				continue
			}
			d.addLasting(Warning, `Tokens under their shares are still served. Reduce that token's use, or spread it over more nodes; see "Budgets" in docs/reference/http-budgets.md`,
				"the HTTP budget for %s on %s is %s: its largest user is the token %s, with %d %%",
				b.Name, n.Name, state, b.Token, status.Percent(b.TokenUsed, b.Limit))
		}
	}
}

// checkRights reports the rights of access files that name a bucket which their node does not run.
func checkRights(d *diagnosis) {
	order, nodes := groupNodes(d.reporting, func(r *status.Report) []status.UnknownBucket { return r.UnknownBuckets })
	for _, u := range order {
		d.addLasting(Warning, fmt.Sprintf("Start the bucket. If a prefix of keys was meant, put its bucket first, as in write:PaxosKV/%.100s/*", u.Bucket),
			"the token %s has a right to the bucket %.100q, which does not run on %s", u.Token, u.Bucket, list(nodes[u]))
	}
}
