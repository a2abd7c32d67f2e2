package doctor

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// Print writes one line for each finding and for each result of DiagnoseWork, and a summary line if
// there are no findings. A table of the nodes follows, one of their scrubs if they have data
// directories, and the information that is no finding.
func Print(w io.Writer, f Facts, found []Finding) error {
	var b strings.Builder
	for _, x := range found {
		fmt.Fprintln(&b, x)
	}
	verdict := "all is well"
	for _, x := range DiagnoseWork(f) {
		fmt.Fprintln(&b, x)
		verdict = "the store itself is healthy"
	}
	if len(found) == 0 {
		fmt.Fprintf(&b, "%s: %s\n", verdict, healthySummary(f))
	}
	b.WriteByte('\n')
	t := tabwriter.NewWriter(&b, 0, 8, 2, ' ', 0)
	fmt.Fprintln(t, "NODE\tSTATE\tEPOCH\tQUORUM\tLINKS\tRECORDS\tDISK\tUP\tCLOCK")
	for i := range f.Nodes {
		if n := &f.Nodes[i]; f.isListed(n) {
			fmt.Fprintln(t, row(n))
		}
	}
	printScrubs(t, f)
	if err := t.Flush(); err != nil {
		return err
	}
	printInformation(&b, f)
	_, err := io.WriteString(w, b.String())
	return err
}

// printInformation writes the lines that are no findings, after an empty line, if there are any.
func printInformation(w io.Writer, f Facts) {
	var lines []string
	if r := f.LastReplacement(); r.Exists() {
		lines = append(lines, describeReplacement(r))
	}
	if line := describeOldCensus(f); line != "" {
		lines = append(lines, line)
	}
	if len(lines) > 0 {
		fmt.Fprintf(w, "\n%s\n", strings.Join(lines, "\n"))
	}
}

// printScrubs writes the table of the nodes that scrub, after an empty line, if there are any.
func printScrubs(w io.Writer, f Facts) {
	header := "\nNODE\tLAST SCRUB\tSCRUBBING\tINCIDENTS\tREPAIRED\tUNREPAIRED\n"
	for _, n := range f.Nodes {
		r := n.Report
		if r == nil || r.Scrubs.Interval == 0 {
			continue
		}
		last, running := "none yet", "no"
		if done := r.Scrubs.Completed; done.Exists() {
			last = formatAge(time.UnixMicro(r.Now).Sub(time.UnixMilli(done.Ended))) + " ago"
		}
		if r.Scrubs.Running.Exists() {
			running = fmt.Sprint(r.Scrubs.Running.Percent(), " %")
		}
		fmt.Fprintf(w, "%s%s\t%s\t%s\t%d\t%d\t%d\n", header, n.Name, last, running, r.Damage.Incidents, r.Damage.Repaired, r.Damage.Unrepaired)
		header = ""
	}
}

// healthySummary counts the nodes of a cluster without findings.
func healthySummary(f Facts) string {
	nodes, size, states := 0, 0, make(map[string]int)
	for i := range f.Nodes {
		if r := f.Nodes[i].Report; r != nil {
			nodes++
			size = r.Size
			states[State(r)]++
		}
	}
	line := fmt.Sprintf("%s, a quorum of %s", plural(nodes, "node"), plural(size, "seat"))
	add := func(n int, noun string) {
		if n > 0 {
			line += ", " + plural(n, noun)
		}
	}
	add(states["spare"]+states["retaining"], "spare")
	add(states[status.RoleStandby], "standby")
	add(states[status.RoleSeatless], "seatless node")
	return line
}

// isListed reports whether n belongs in the table. A name that a peer merely tries to connect to
// does not.
func (f *Facts) isListed(n *Node) bool {
	if n.Report != nil || n.Asked || n.OTP != "" {
		return true
	}
	for i := range f.Nodes {
		if r := f.Nodes[i].Report; r != nil {
			if _, seated := r.Seat(n.Name); seated || r.Connected(n.Name) {
				return true
			}
		}
	}
	return false
}

func row(n *Node) string {
	if n.Report == nil {
		return strings.Join([]string{n.Name, n.Reach.summary() + n.otpSuffix(), "-", "-", "-", "-", "-", "-", "-"}, "\t")
	}
	r := n.Report
	return fmt.Sprintf("%s\t%s\t%d\t%s\t%d\t%d\t%s\t%v\t%s", n.Name, State(r), r.Epoch, yesNo(r.Quorum), r.Others(),
		r.Count("records")-r.Count("tombstones"), yesNo(r.Disk), (time.Duration(r.Up) * time.Millisecond).Round(time.Second), formatOffset(n))
}

// State returns the node's state in its cluster as one word.
func State(r *status.Report) string {
	seated := r.IsSeated(r.Node)
	switch {
	case r.Failed != "":
		return "failed"
	case r.DiskStalled:
		return "stalled"
	case r.Damage.LostState != "":
		return "damaged"
	case r.Cluster == "":
		return "alone"
	case !seated && r.LacksData():
		return "copying"
	case !seated && r.Role != "":
		return status.OneLine(r.Role)
	case !seated && r.Retains:
		return "retaining"
	case !seated:
		return "spare"
	case !r.Member():
		return "restarted"
	case r.Voting && r.LacksData():
		return "behind"
	case r.Voting:
		return "member"
	}
	return "merging"
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// formatOffset formats the offset of the node's clock from the local clock; "0" if it is negligible
// or within the uncertainty.
func formatOffset(n *Node) string {
	if n.Ahead.Abs() <= n.Doubt || n.Ahead.Abs() < 10*time.Millisecond {
		return "0"
	}
	return fmt.Sprintf("%+.2fs", n.Ahead.Seconds())
}

// PrintJSON writes the findings, the stuck work, the last replacement and the facts as one JSON
// object.
func PrintJSON(w io.Writer, f Facts, found []Finding) error {
	if found == nil {
		found = []Finding{}
	}
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	return e.Encode(struct {
		Findings    []Finding          `json:"findings"`
		Work        []WorkFinding      `json:"work"`
		Replacement status.Replacement `json:"replacement,omitzero"`
		Facts
	}{found, append([]WorkFinding{}, DiagnoseWork(f)...), f.LastReplacement(), f})
}
