package doctor

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/status"
)

// checkUninitialized reports nodes that do not belong to a cluster yet.
func checkUninitialized(d *diagnosis) {
	blocked := make(map[string][]string) // node names by reason
	for _, n := range d.uninitialized {
		if why := n.Report.Withheld; why != "" {
			blocked[why] = append(blocked[why], n.Name)
		}
	}
	for _, n := range d.uninitialized {
		why := n.Report.Withheld
		switch {
		case why != "":
			if blocked[why] != nil {
				d.add(Critical, status.Unite, "%s %s: %s", list(blocked[why]), inflect(len(blocked[why]), "is waiting", "are waiting"), why)
				blocked[why] = nil
			}
		case len(d.clusters) > 0:
			d.add(Warning, "It joins automatically once it is connected to a member: check the findings about its connections, or start it with --join",
				"%s has not joined the existing cluster", n.Name)
		}
	}
	if len(d.uninitialized) > 0 && len(d.clusters) == 0 && len(blocked) == 0 {
		d.addNoCluster()
	}
}

// addNoCluster reports that no cluster exists yet, and what the uninitialized nodes need to bootstrap one.
func (d *diagnosis) addNoCluster() {
	size := 0
	for _, n := range d.uninitialized {
		size = max(size, n.Report.Wished)
	}
	need := quorumOf(size)
	advice := fmt.Sprintf("Start %s. If a cluster existed before, start its members instead, or repair the network to them: "+
		"new nodes would bootstrap without its keys", plural(need-len(d.uninitialized), "more node"))
	if need <= len(d.uninitialized) {
		advice = "They bootstrap a cluster within seconds of connecting: check the findings about their connections, then check again"
	}
	d.add(Critical, advice, "there is no cluster yet: found %s (%s), and bootstrapping a cluster of %d needs %d",
		plural(len(d.uninitialized), "node"), list(names(d.uninitialized)), size, need)
}

// checkDataLoss reports clusters that were re-bootstrapped with possible loss of keys.
func checkDataLoss(d *diagnosis) {
	var reported []string
	for _, n := range d.reporting {
		if why := n.Report.Loss; why != "" && !slices.Contains(reported, why) {
			reported = append(reported, why)
			d.addLasting(Critical, "Put the missing keys again. To prevent this, give the members data directories; see \"Persistence\" in docs/operations.md", "keys were lost: %s", why)
		}
	}
}

// checkDuplicateNames reports running nodes that share a name. Peers accept only the first of them.
func checkDuplicateNames(d *diagnosis) {
	reported := make(map[string]bool)
	for _, n := range d.reporting {
		for _, t := range n.Report.Twins {
			if !reported[t.Node] && len(t.Addresses) > 1 {
				d.add(Critical, d.duplicateAdvice(t), "duplicate node name %s: %s accepts the node at %s and rejects %s",
					t.Node, n.Name, t.Addresses[0], list(t.Addresses[1:]))
			}
			reported[t.Node] = true
		}
	}
}

// duplicateAdvice returns which of two nodes with the same name to keep.
func (d *diagnosis) duplicateAdvice(t status.Twin) string {
	const other = "rename or stop the other"
	if n := d.Node(t.Node); n != nil && n.Report != nil && n.Address != "" && isMember(d.clusters, n.Report) {
		return fmt.Sprintf("Keep the one at %s, which is the member and stores its keys; %s", n.Address, other)
	}
	return fmt.Sprintf("Keep the one at %s, which the cluster has accepted; %s", t.Addresses[0], other)
}

// isMember reports whether the incarnation that sent r is a member of one of the clusters.
func isMember(clusters []*cluster, r *status.Report) bool {
	return slices.ContainsFunc(clusters, func(c *cluster) bool {
		s, seated := c.latest.Seat(r.Node)
		return seated && s.Incarnation == r.Incarnation
	})
}
