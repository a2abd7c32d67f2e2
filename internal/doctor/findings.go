package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/status"
)

// Level is how bad a finding is.
type Level int

// The levels, the worst last.
const (
	Notice   Level = iota + 1 // Works; somebody should know.
	Warning                   // Works, but tolerates fewer failures than it should.
	Critical                  // Does not work, or not as one cluster, or has lost keys.
)

var levelNames = [...]string{"", "notice", "warning", "critical"}

// String is the level's word.
func (l Level) String() string { return levelNames[l] }

// MarshalText is the level's word, for JSON.
func (l Level) MarshalText() ([]byte, error) { return []byte(l.String()), nil }

// Finding is one thing that is wrong.
type Finding struct {
	Level Level `json:"level"`
	// Text says what is wrong, and Advice what to do about it.
	Text   string `json:"text"`
	Advice string `json:"advice"`
	// Lasting says that it does not go by itself, and is no reason against restarting the
	// next node.
	Lasting bool `json:"-"`
}

// String is the finding in one line.
func (f Finding) String() string { return fmt.Sprintf("%s: %s. %s.", f.Level, f.Text, f.Advice) }

// judge is a running diagnosis.
type diagnosis struct {
	Facts
	findings []Finding
	// answering are the nodes with a status, clusters groups them by cluster, and fresh
	// are those without one.
	reporting     []*Node
	clusters      []*cluster
	uninitialized []*Node
}

// cluster is the nodes with one cluster id.
type cluster struct {
	id    string
	nodes []*Node
	// latest is the status with the highest epoch.
	latest *status.Report
	quorum bool // some node has a quorum
}

// Judge returns what is wrong, the worst first.
func Judge(f Facts) []Finding {
	d := &diagnosis{Facts: f}
	d.groupByCluster()
	for _, rule := range []func(*diagnosis){
		checkClusterIDs, checkQuorum, checkUninitialized, checkDataLoss, checkDuplicateNames, checkFailedStores, checkDisks, checkUnresponsiveNodes, checkConnections, checkSeats,
		checkEpochs, checkCertificates, checkClocks, checkQueueUsage, checkEPMD, checkSettings, checkOTPVersions,
	} {
		rule(d)
	}
	slices.SortStableFunc(d.findings, func(a, b Finding) int { return int(b.Level) - int(a.Level) })
	return d.findings
}

// sort assigns each node that answers to its cluster. The largest cluster comes first.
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
			d.uninitialized = append(d.uninitialized, n)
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
	slices.SortStableFunc(d.clusters, func(a, b *cluster) int { return len(b.nodes) - len(a.nodes) })
}

// find adds a finding. Its texts have no full stop at the end.
func (d *diagnosis) add(l Level, advice, format string, args ...any) {
	d.findings = append(d.findings, Finding{Level: l, Text: status.OneLine(fmt.Sprintf(format, args...)), Advice: status.OneLine(advice)})
}

// remark adds a finding that is Lasting.
func (d *diagnosis) addLasting(l Level, advice, format string, args ...any) {
	d.add(l, advice, format, args...)
	d.findings[len(d.findings)-1].Lasting = true
}

func names(nodes []*Node) []string {
	out := make([]string, len(nodes))
	for i, n := range nodes {
		out[i] = n.Name
	}
	return out
}

// list is "a, b and c".
func list(words []string) string {
	if n := len(words); n > 1 {
		return strings.Join(words[:n-1], ", ") + " and " + words[n-1]
	}
	return strings.Join(words, "")
}

// plural is "1 seat" or "2 seats".
func plural(n int, one string) string { return fmt.Sprint(n, " ", inflect(n, one, one+"s")) }

// by is the form of a word for one thing, or for several.
func inflect(n int, one, several string) string {
	if n == 1 {
		return one
	}
	return several
}

func quorumOf(size int) int { return size/2 + 1 }
