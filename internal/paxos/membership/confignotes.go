package membership

import (
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// noteConfigChange logs the adoption of a configuration: the changes of members and size, and
// whether this node has become a spare.
func (m *Member) noteConfigChange(before, after *paxos.Config, out *paxos.Output) {
	note := func(format string, args ...any) {
		out.Notes = append(out.Notes, paxos.Note{Text: fmt.Sprintf(format, args...)})
	}
	switch {
	case before.Cluster != after.Cluster:
		note("epoch %d of cluster %s: %d of %d seats filled by %s", after.Epoch, after.Cluster,
			len(after.Seats), after.Size, joinNames(after.Members()))
		if after.Size != m.size {
			note("the cluster has size %d; this node was started with size %d and adopts the cluster's",
				after.Size, m.size)
		}
		if loss := after.DataLoss(); loss != "" && after.Epoch == 1 && after.Has(m.self) {
			out.Notes = append(out.Notes, paxos.Note{Warn: true, Text: loss})
		}
	default:
		note("epoch %d: %s", after.Epoch, describeChanges(before, after))
	}
	m.noteGrowth(after, out)
	full := len(after.Seats) == after.Size && !containsName(after.Members(), m.self.Name)
	if full && (before.Has(m.self) || before.Cluster != after.Cluster) {
		note("this node is a spare: all %d seats are filled; it serves requests through the members, "+
			"and can replace one of them", after.Size)
	}
}

// describeChanges describes the difference between two configurations for the log.
func describeChanges(before, after *paxos.Config) string {
	added, removed := nonMembers(after.Members(), before), nonMembers(before.Members(), after)
	vacated := nonMembers(after.Vacated(), before)
	added = slices.DeleteFunc(added, paxos.NodeID.IsPlaceholder)
	removed = slices.DeleteFunc(removed, func(n paxos.NodeID) bool { return slices.Contains(vacated, n.Placeholder()) })
	returned := slices.DeleteFunc(slices.Clone(added), func(n paxos.NodeID) bool { return !before.Has(n.Placeholder()) })
	added = slices.DeleteFunc(added, func(n paxos.NodeID) bool { return slices.Contains(returned, n) })
	removed = slices.DeleteFunc(removed, func(n paxos.NodeID) bool { return containsName(returned, n.Name) })
	restarted := slices.DeleteFunc(slices.Clone(added), func(n paxos.NodeID) bool { return !containsName(removed, n.Name) })
	removed = slices.DeleteFunc(removed, func(n paxos.NodeID) bool { return containsName(restarted, n.Name) })
	added = slices.DeleteFunc(added, func(n paxos.NodeID) bool { return containsName(restarted, n.Name) })
	var parts []string
	add := func(ns []paxos.NodeID, format string, args ...any) {
		if len(ns) > 0 {
			parts = append(parts, joinNames(ns)+fmt.Sprintf(format, args...))
		}
	}
	add(vacated, " is down, and its seat was vacated; it rejoins when it returns")
	add(returned, " returned to its vacated seat")
	add(restarted, " rejoined after a restart")
	if len(removed) > 0 && len(added) > 0 {
		add(added, " replaced %s", joinNames(removed))
	} else {
		add(added, " joined")
		add(removed, " removed")
	}
	if before.Size != after.Size {
		parts = append(parts, fmt.Sprintf("resized from %d to %d", before.Size, after.Size))
	}
	if len(parts) == 0 {
		return "no change of members or size"
	}
	return strings.Join(parts, "; ")
}

func containsName(ns []paxos.NodeID, name string) bool {
	return slices.ContainsFunc(ns, func(n paxos.NodeID) bool { return n.Name == name })
}

// nonMembers removes the members of c from ns, in place, and returns the rest.
func nonMembers(ns []paxos.NodeID, c *paxos.Config) []paxos.NodeID {
	return slices.DeleteFunc(ns, c.Has)
}

func joinNames(ns []paxos.NodeID) string {
	s := make([]string, len(ns))
	for i, n := range ns {
		s[i] = n.Name
	}
	return strings.Join(s, ", ")
}
