package confirm

import "slices"

// DependsOn reports whether a holder would be notified if the named nodes stopped now. That is
// the case shortly after the restart or replacement of another member, whose confirmations do not
// count yet. It changes nothing: a stopping member uses it only to delay its exit.
//
// A group without followers counts too, because its node is likely to take the next lock soon.
func (t *Tracker) DependsOn(now int64, stopping []string) bool {
	needed := minConfirmers(max(t.size, t.node.Member.Config().Size))
	stopsItself := slices.Contains(stopping, t.node.ProposerID().Name)
	return slices.ContainsFunc(t.groups, func(g *group) bool {
		if g.node.Node == "" || !g.remote && stopsItself {
			return false
		}
		return t.countConfirmers(now, g, nil) >= needed && t.countConfirmers(now, g, stopping) < needed
	})
}

// countConfirmers counts the members that confirm a group and are connected, except those named.
func (t *Tracker) countConfirmers(now int64, g *group, except []string) (n int) {
	for _, m := range t.node.Member.Up() {
		switch c := g.members[m]; {
		case slices.Contains(except, m.Name):
		case !g.remote && m.Name == t.node.ProposerID().Name:
			n++
		case c != nil && c.counts(now, g):
			n++
		}
	}
	return n
}
