package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// Level is the severity of a finding.
type Level int

// The levels, in ascending severity.
const (
	Notice   Level = iota + 1 // The cluster works; the finding is informational.
	Warning                   // The cluster works, but tolerates fewer failures than it should.
	Critical                  // The cluster is unavailable, full or split, or has lost keys.
)

var levelNames = [...]string{"", "notice", "warning", "critical"}

// String returns the name of the level.
func (l Level) String() string { return levelNames[l] }

// MarshalText encodes the level as its name.
func (l Level) MarshalText() ([]byte, error) { return []byte(l.String()), nil }

// Finding is one problem in a cluster.
type Finding struct {
	Level Level `json:"level"`
	// Text describes the problem, and Advice the remedy.
	Text   string `json:"text"`
	Advice string `json:"advice"`
	// Lasting marks a finding that does not resolve by itself and need not delay a rolling restart.
	Lasting bool `json:"-"`
}

// String formats the finding as one line.
func (f Finding) String() string { return fmt.Sprintf("%s: %s. %s.", f.Level, f.Text, f.Advice) }

// diagnosis is the working state of one Diagnose call: the facts, indexes over them, and the
// findings so far.
type diagnosis struct {
	Facts
	findings []Finding
	// reporting lists the nodes that sent a report. Unless its store has failed or damage has
	// destroyed its configuration, each is also in one of clusters, or else in uninitialized.
	reporting     []*Node
	clusters      []*cluster
	uninitialized []*Node
}

// cluster groups the nodes that report the same cluster ID.
type cluster struct {
	id    string
	nodes []*Node
	// latest is the report with the highest epoch.
	latest *status.Report
	quorum bool // some node has a quorum
}

// Diagnose runs every check on f and returns the findings, most severe first.
func Diagnose(f Facts) []Finding {
	d := &diagnosis{Facts: f}
	d.groupByCluster()
	for _, rule := range []func(*diagnosis){
		checkClusterIDs, checkOlderSeeds, checkDeclinedRebootstrap, checkLostState, checkQuorum, checkUninitialized,
		checkDataLoss, checkLostValues, checkDuplicateNames, checkFailedStores, checkDisks, checkDamage,
		checkUnresponsiveNodes, checkConnections, checkSeats, checkVacatedSeats, checkStorage,
		checkEpochs, checkRoom, checkCopies, checkCertificates, checkFiles, checkClocks, checkQueueUsage, checkBudgets, checkRights,
		checkEPMD, checkSettings, checkOTPVersions,
	} {
		rule(d)
	}
	slices.SortStableFunc(d.findings, func(a, b Finding) int { return int(b.Level) - int(a.Level) })
	return d.findings
}

// groupByCluster fills reporting, clusters and uninitialized. The largest cluster comes first.
func (d *diagnosis) groupByCluster() {
	byID := make(map[string]*cluster)
	for i := range d.Nodes {
		n := &d.Nodes[i]
		if n.Report == nil {
			continue
		}
		d.reporting = append(d.reporting, n)
		if n.Report.Failed != "" {
			continue
		}
		if n.Report.Cluster == "" {
			if n.Report.Damage.LostState == "" {
				d.uninitialized = append(d.uninitialized, n)
			}
			continue
		}
		c := byID[n.Report.Cluster]
		if c == nil {
			c = &cluster{id: n.Report.Cluster, latest: n.Report}
			byID[c.id] = c
			d.clusters = append(d.clusters, c)
		}
		c.nodes = append(c.nodes, n)
		c.quorum = c.quorum || n.Report.Quorum
		if n.Report.Epoch > c.latest.Epoch {
			c.latest = n.Report
		}
	}
	for _, c := range d.clusters {
		if d.hasLostState(c) { // a spare counts such a member toward its quorum
			c.quorum = slices.ContainsFunc(c.nodes, func(n *Node) bool { return n.Report.Quorum && n.Report.Member() })
		}
	}
	slices.SortStableFunc(d.clusters, func(a, b *cluster) int { return len(b.nodes) - len(a.nodes) })
}

// largestCluster returns the reporting nodes of the cluster that has the most of them.
func (f Facts) largestCluster() []*Node {
	d := &diagnosis{Facts: f}
	d.groupByCluster()
	if len(d.clusters) == 0 {
		return nil
	}
	return d.clusters[0].nodes
}

// add records a finding. Neither text ends with a period.
func (d *diagnosis) add(l Level, advice, format string, args ...any) {
	d.findings = append(d.findings, Finding{Level: l, Text: status.OneLine(fmt.Sprintf(format, args...)), Advice: status.OneLine(advice)})
}

// addLasting records a finding with Lasting set.
func (d *diagnosis) addLasting(l Level, advice, format string, args ...any) {
	d.add(l, advice, format, args...)
	d.findings[len(d.findings)-1].Lasting = true
}

// adderUnlessAsked returns add, or addLasting if the caller has named only nodes that may stop
// despite the finding. The caller is about to restart a node that it has named.
func (d *diagnosis) adderUnlessAsked(mayStop func(*Node) bool) func(l Level, advice, format string, args ...any) {
	if slices.ContainsFunc(d.Nodes, func(n Node) bool { return n.Asked && !mayStop(&n) }) {
		return d.add
	}
	return d.addLasting
}

func names(nodes []*Node) []string {
	out := make([]string, len(nodes))
	for i, n := range nodes {
		out[i] = n.Name
	}
	return out
}

// list joins words as "a, b and c".
func list(words []string) string {
	if n := len(words); n > 1 {
		return strings.Join(words[:n-1], ", ") + " and " + words[n-1]
	}
	return strings.Join(words, "")
}

// plural formats a count with its noun: "1 seat", "2 seats".
func plural(n int, one string) string { return fmt.Sprint(n, " ", inflect(n, one, one+"s")) }

// inflect returns the singular or the plural form for a count of n.
func inflect(n int, one, several string) string {
	if n == 1 {
		return one
	}
	return several
}

func quorumOf(size int) int { return size/2 + 1 }

// groupNodes returns the distinct items of the nodes' reports, in the order of their first
// occurrence, and the names of the nodes that report each.
func groupNodes[T comparable](nodes []*Node, itemsOf func(*status.Report) []T) (order []T, names map[T][]string) {
	names = make(map[T][]string)
	for _, n := range nodes {
		for _, item := range itemsOf(n.Report) {
			if names[item] == nil {
				order = append(order, item)
			}
			names[item] = append(names[item], n.Name)
		}
	}
	return order, names
}
