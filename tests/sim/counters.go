package sim

import (
	"maps"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// countRequest returns the next request of a lister that counts. A schedule has so few keys that
// one reply covers all slots.
func (c *lister) countRequest() paxos.CountRequest {
	q := paxos.CountRequest{Round: c.round, Prefix: bucketPrefix, Path: c.path, End: paxos.Slots}
	if c.count != nil {
		q.Listed = c.count.Disputed
	}
	return q
}

// takeCounts handles the replies of a quorum to countRequest.
func (c *lister) takeCounts() {
	var replies []paxos.Counted
	for _, name := range slices.Sorted(maps.Keys(c.replies)) {
		replies = append(replies, c.replies[name].(paxos.Counted))
	}
	if c.count != nil {
		c.count.AddKeys(replies)
		c.checkCount()
		return
	}
	c.count = paxos.NewCount(c.cfg.Quorum(), replies)
	if len(c.count.Disputed) > 0 {
		c.request()
	} else {
		c.checkCount()
	}
}

// checkCount checks the number of the keys that the members have counted instead of listing them.
// It must include those that have had one tenure throughout, and none that was absent
// throughout.
func (c *lister) checkCount() {
	w := c.on.w
	w.stats.Listings++
	least, most, listed := 0, 0, c.count.Keys()
	for at, chosen := range w.witness.chains {
		isSelected := at.cluster == c.cluster && strings.HasPrefix(string(at.key), bucketPrefix) && strings.HasPrefix(pathOf(at.key), c.path)
		if !isSelected || slices.Contains(listed, at.key) {
			continue
		}
		then, now := chosen.before(c.began), chosen.before(neverAt)
		if then.Live() && !w.witness.supersedes(at.key, now.Rev, then.Rev) {
			least++
		}
		isLaterValue := func(l link) bool { return l.entry.Live() && (then == nil || then.Rev.Less(l.entry.Rev)) }
		if then.Live() || slices.ContainsFunc(chosen.links, isLaterValue) {
			most++
		}
	}
	if live := c.count.Live(); live < least || live > most {
		w.fail("a wrong count", "%s counts %d keys for %q beside %v, instead of %d to %d", c.on.id, live, c.path, listed, least, most)
	}
}
