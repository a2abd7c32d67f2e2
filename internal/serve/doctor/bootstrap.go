package doctor

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/status"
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
				d.add(Critical, n.Report.AdviceForWithheld(), "%s %s: %s", list(blocked[why]), inflect(len(blocked[why]), "is waiting", "are waiting"), why)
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

// addNoCluster reports that no cluster exists yet, and what the uninitialized nodes need to
// bootstrap one.
func (d *diagnosis) addNoCluster() {
	size := 0
	var joiners, founders []string
	for _, n := range d.uninitialized {
		if n.Report.DeclinesBootstrap {
			joiners = append(joiners, n.Name)
			continue
		}
		founders = append(founders, n.Name)
		size = max(size, n.Report.Wished)
	}
	need := quorumOf(size)
	if len(joiners) > 0 && len(founders) < need {
		d.add(Critical, status.AdviceForJoiner, "there is no cluster yet, and %s may only join one", list(joiners))
	}
	if len(founders) == 0 {
		return
	}
	advice := fmt.Sprintf("Start %s. If a cluster existed before, start its members instead, or repair the network to them: "+
		"a new cluster would lack its keys", plural(need-len(founders), "more node"))
	if need <= len(founders) {
		advice = "They bootstrap a cluster within seconds of connecting: check the findings about their connections, then check again"
	}
	d.add(Critical, advice, "there is no cluster yet: found %s (%s), and bootstrapping a cluster of %d needs %d",
		plural(len(founders), "node"), list(founders), size, need)
}

// checkDeclinedRebootstrap reports nodes that keep a cluster without any state from bootstrapping
// again.
func checkDeclinedRebootstrap(d *diagnosis) {
	for _, c := range d.clusters {
		joiners := slices.DeleteFunc(slices.Clone(c.nodes), func(n *Node) bool { return !n.Report.DeclinesBootstrap })
		if len(joiners) > 0 {
			d.add(Critical, status.AdviceAfterTotalLoss, "all members of cluster %s have lost their state, and %s may only join a cluster",
				c.id, list(names(joiners)))
		}
	}
}

// checkOlderSeeds reports nodes that refuse writes because they have found an older cluster. The
// finding does not block a restart, which is the remedy if that cluster is gone. While both
// clusters run, checkClusterIDs does.
func checkOlderSeeds(d *diagnosis) {
	for _, c := range d.clusters {
		var unready, seeds []string
		for _, n := range c.nodes {
			if len(n.Report.OlderSeeds) > 0 {
				unready, seeds = append(unready, n.Name), append(seeds, n.Report.OlderSeeds...)
			}
		}
		if len(unready) == 0 {
			continue
		}
		slices.SortFunc(seeds, Compare)
		d.addLasting(Critical, "Usually the older cluster is the one to keep; see docs/operating/split-cluster.md. "+
			"If it has ended or was salvaged, restart its nodes without their state. "+
			"If they are unrelated or permanently gone, remove them from --join or --discover, and do a rolling restart",
			"%s %s not ready and %s writes, having found an older cluster on %s", list(unready), inflect(len(unready), "is", "are"),
			inflect(len(unready), "refuses", "refuse"), list(slices.Compact(seeds)))
	}
}

// checkDataLoss reports clusters that were re-bootstrapped with possible loss of keys.
func checkDataLoss(d *diagnosis) {
	var reported []string
	for _, n := range d.reporting {
		if why := n.Report.Loss; why != "" && !slices.Contains(reported, why) {
			reported = append(reported, why)
			d.addLasting(Critical, "Put the missing keys again. To prevent this, give the members data directories; see docs/operating/persistence.md", "keys were lost: %s", why)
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
