package scrub

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/status"
)

// lostQuietTime is how long only lost values must remain before the scrub of a node fails. A later
// attempt can still repair them, for example through a member of an older release.
const lostQuietTime = 3 * time.Second

// node is the state of the scrub of one node. The scrub has ended once it has an Outcome.
type node struct {
	Result
	timeout time.Duration
	// last is the node's latest report, or nil.
	last *status.Report
	// isRequested is set once the running incarnation has accepted the request.
	isRequested bool
	// hasRestarted is set until the restart has been printed.
	hasRestarted bool
	// progress describes the current state, and advancedAt is the time of the last progress.
	progress   string
	advancedAt time.Time
}

// poll requests the node's report, and makes the next step.
func (n *node) poll(ctx context.Context, c Cluster) {
	r, err := c.ReportOf(ctx, n.Node)
	switch {
	case err != nil && n.last == nil:
		n.fail(Unverified, "does not respond (%v); start it, or run \"%s doctor\"", err, progname.Name)
	case err != nil:
		n.wait("does not respond")
	case r.Failed != "":
		n.wait("has a failed store: " + r.Failed)
	case !r.Disk:
		n.Outcome = InMemory
	case r.Scrubs.Interval == 0:
		n.fail(Unsupported, "runs release 0.6 or earlier, which cannot scrub; upgrade it")
	case r.Damage.LostState != "":
		n.fail(Unrepaired, "has a damaged data directory (%s), and waits to rejoin; run \"%s doctor\"", r.Damage.LostState, progname.Name)
	default:
		n.follow(ctx, c, &r)
	}
}

// follow handles the report of a node that can scrub.
func (n *node) follow(ctx context.Context, c Cluster, r *status.Report) {
	switch {
	case n.last == nil:
	case r.Creation != n.last.Creation || r.Up < n.last.Up: // it has forgotten the request, and its counts
		n.isRequested, n.hasRestarted = false, true
	default:
		n.Repaired += r.Damage.Repaired - n.last.Damage.Repaired
		if hasAdvanced(n.last, r) {
			n.advancedAt = time.Now()
		}
	}
	n.last = r
	n.Unrepaired, n.Lost, n.LostKeys = r.Damage.Unrepaired, r.Damage.Lost, r.Damage.LostKeys
	switch {
	case !n.isRequested:
		n.request(ctx, c)
	case r.Scrubs.Requested:
		n.awaitScrub(&r.Scrubs)
	default:
		n.awaitRepairs(r.Scrubs.Completed)
	}
}

// hasAdvanced compares two reports of one incarnation. It ignores the periodic scrubs that follow
// the requested one.
func hasAdvanced(before, now *status.Report) bool {
	scrubs := before.Scrubs.Requested && (!now.Scrubs.Requested || now.Scrubs.Running != before.Scrubs.Running)
	return scrubs || now.Damage.Unrepaired != before.Damage.Unrepaired || now.Damage.Repaired != before.Damage.Repaired
}

func (n *node) request(ctx context.Context, c Cluster) {
	if err := c.Scrub(ctx, n.Node); err != nil {
		n.wait(fmt.Sprintf("has not accepted the request (%v)", err))
		return
	}
	n.isRequested, n.progress, n.advancedAt = true, "has begun", time.Now()
}

func (n *node) awaitScrub(s *status.Scrubs) {
	n.Verified, n.Found = s.Running.Verified, s.Running.Found
	if s.Error != "" {
		n.wait("cannot continue its scrub: " + s.Error)
		return
	}
	n.wait(fmt.Sprintf("has verified %s (%d %%)", status.FormatBytes(n.Verified), s.Running.Percent()))
}

// awaitRepairs sets the outcome of a complete scrub, once the repairs have ended.
func (n *node) awaitRepairs(done status.Scrub) {
	n.Verified, n.Found = done.Verified, max(n.Found, done.Found)
	n.progress = fmt.Sprintf("is repairing (%d unrepaired)", n.Unrepaired)
	switch quiet := time.Since(n.advancedAt); {
	case n.Unrepaired == 0 && n.Found == 0 && n.Repaired == 0:
		n.Outcome = Clean
	case n.Unrepaired == 0:
		n.Outcome = Repaired
	case n.Unrepaired == n.Lost && quiet >= lostQuietTime:
		keys := strings.Join(n.LostKeys, ", ")
		if more := n.Lost - len(n.LostKeys); more > 0 {
			keys += fmt.Sprintf(" and %d more", more)
		}
		n.fail(Unrepaired, "has damaged values of which no reachable node has an intact copy: %s; "+
			"start all nodes that are down, or else restore, set or delete the keys", keys)
	case n.Unrepaired > n.Lost && quiet >= n.timeout:
		n.fail(Unrepaired, "has repaired no record for %v; run \"%s doctor\"", n.timeout, progname.Name)
	}
}

// wait records the progress, and ends the scrub if there has been none for the timeout.
func (n *node) wait(progress string) {
	n.progress = progress
	if time.Since(n.advancedAt) >= n.timeout {
		n.fail(Unverified, "%s, and has made no progress for %v; run \"%s doctor\"", progress, n.timeout, progname.Name)
	}
}

func (n *node) fail(o Outcome, format string, args ...any) {
	n.Outcome, n.Problem = o, status.OneLine(n.Node+" "+fmt.Sprintf(format, args...))
}
