package restore

import (
	"context"
	"fmt"
	"slices"
	"sort"
	"strings"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
	"github.com/paxoskv/paxoskv/internal/serve/request"
)

// A restore is refused only if it cannot fit. So this file compares a lower bound of what the
// restore adds with an upper bound of what each member can store. The nodes still refuse a put for
// which they have no room. Memory has no such bound: its limit rises as the data grows.

// quotaExcessDivisor is the ratio of a quota to the most by which the data of a full cluster
// exceeds it. The backup of that cluster has to fit.
const quotaExcessDivisor = 16

// shortage is a resource of which a member has too little.
type shortage struct {
	member, resource string
	// limit is what the member has for its data, and needed what it would take.
	limit, needed int64
}

// checkRoom returns an error with the reason full if no quorum has room for the backup. It writes
// nothing, and reads keys only if the backup would not fit in addition to the cluster's data.
func (r *restorer) checkRoom(ctx context.Context, buckets map[string]remote.Bucket) error {
	most, err := r.maxGrowth()
	if err != nil || len(blockingShortages(r.reports, most)) == 0 {
		return err
	}
	least, err := r.minGrowth(ctx, buckets)
	if request.IsDamaged(err) || request.Unsupported(err) { // the room that the keys have is unknown
		return nil
	} else if err != nil {
		return remote.StepFailed("cannot check whether the backup fits", err)
	}
	if shortages := blockingShortages(r.reports, least); len(shortages) > 0 {
		return &request.Failure{Reason: "full", Text: describeShortages(shortages)}
	}
	return nil
}

// blockingShortages returns the shortages of the members, unless those with room are a quorum.
// reports is a result of remote.Cluster.Neighbors. A connected member that reports no limits counts
// as having room. A disconnected one does not count, unless writes wait for it anyway.
func blockingShortages(reports []status.Report, g growth) (shortages []shortage) {
	own := &reports[0]
	members, quorum := own.Members(), paxos.Quorum(own.Size)
	for i := range reports {
		if s, lacks := shortageOf(&reports[i], g); lacks && slices.Contains(members, s.member) {
			shortages = append(shortages, s)
		}
	}
	available := len(members)
	if available < quorum {
		available = len(own.Seats)
	}
	if available-len(shortages) >= quorum {
		return nil
	}
	slices.SortFunc(shortages, func(a, b shortage) int { return strings.Compare(a.member, b.member) })
	return shortages
}

// shortageOf returns the first resource of which a node has too little for the growth.
func shortageOf(node *status.Report, g growth) (_ shortage, lacks bool) {
	for _, f := range node.Room.Resources {
		s := shortage{member: node.Node, resource: f.Name, limit: f.Most}
		switch f.Name {
		case paxos.Quota.String():
			data, total := f.Used+g.stored-g.upkeep-g.existingUpkeep, f.Used+g.stored
			s.needed = max(data, quotaAdmitting(total))
			lacks = g.stored > g.upkeep && data > f.Most+f.Most/quotaExcessDivisor ||
				g.stored > 0 && total > capacity.MaxRestoredBytes(f.Most)
		case paxos.Disk.String():
			s.needed = min(f.Used, node.Room.Stored) + g.payload // a compaction may free the rest
			lacks = g.payload > 0 && s.needed > f.Most+capacity.DiskMargin(f.Most)
		}
		if lacks {
			return s, true
		}
	}
	return shortage{}, false
}

// quotaAdmitting returns the smallest quota with which a node admits a restore of that many bytes.
func quotaAdmitting(total int64) int64 {
	const step = 1 << 10
	return step * int64(sort.Search(int(total/step), func(i int) bool { return capacity.MaxRestoredBytes(int64(i)*step) >= total }))
}

// describeShortages names the room that the restore needs, and the remedy.
func describeShortages(shortages []shortage) string {
	var causes []string
	var quota int64
	for _, s := range shortages {
		has := status.FormatBytes(s.limit) + " of disk space for data"
		if s.resource == paxos.Quota.String() {
			has, quota = "a quota of "+status.FormatBytes(s.limit), max(quota, s.needed)
		}
		causes = append(causes, fmt.Sprintf("%s has %s, and needs at least %s", s.member, has, status.FormatBytes(s.needed)))
	}
	remedy := "add that room"
	if quota > 0 {
		remedy += fmt.Sprintf(" (--limits stored=%dM or more)", (quota-1)>>20+1)
	}
	return fmt.Sprintf("the backup does not fit: %s; %s, delete keys, or restore a part with --bucket or --prefix; "+
		"see docs/operating/full-cluster.md", strings.Join(causes, "; "), remedy)
}
