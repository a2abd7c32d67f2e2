package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/status"
)

// checkLostValues reports the keys whose values the members have found on no reachable node.
func checkLostValues(d *diagnosis) {
	for _, c := range d.clusters {
		var nodes, keys []string
		count := 0
		for _, n := range c.nodes {
			if r := n.Report; r.Member() && r.Damage.Lost > 0 { // any other node may have an outdated entry
				nodes, keys, count = append(nodes, n.Name), append(keys, r.Damage.LostKeys...), max(count, r.Damage.Lost)
			}
		}
		if len(nodes) == 0 {
			continue
		}
		slices.Sort(keys)
		keys = slices.Compact(keys)
		count = max(count, len(keys))
		if more := count - len(keys); more > 0 {
			keys = append(keys, fmt.Sprint(more, " more"))
		}
		// No report shows a replaced member or a standby that is down, but it may have the values.
		// Release 0.6 discards the records of a replaced member as soon as it returns.
		advice := "Start all nodes that are down, including replaced members and standbys. " +
			"Upgrade them first, because an older release may discard the last copy"
		if absent := d.absentMembers(c); len(absent) > 0 {
			advice += ". " + d.recoveryAdvice(absent)
		}
		advice += ". If no node has the values, restore these keys from a backup, or set or delete them; other keys are unaffected"
		d.addLasting(Critical, advice+"; see \"Lost values\" in docs/operating/disk-failure.md", "no reachable node has an intact copy of %s that %s damaged on %s: %s",
			plural(count, "value"), inflect(count, "is", "are"), list(nodes), list(keys))
	}
}

// checkDamage reports pending repairs, failing disks and overdue scrubs. Damage that was repaired
// is no finding unless it recurs.
func checkDamage(d *diagnosis) {
	for _, n := range d.reporting {
		if r := n.Report; r.Failed == "" && r.Damage.LostState == "" {
			d.checkRepairs(n)
			d.checkIncidents(n)
			d.checkScrubs(n)
		}
	}
}

func (d *diagnosis) checkRepairs(n *Node) {
	damage := &n.Report.Damage
	if pending := damage.Unrepaired - damage.Lost; pending > 0 {
		d.add(Warning, "It repairs them automatically; restart no other member until then. "+
			"If it makes no progress, check that it is connected to voting members",
			"%s has %s", n.Name, plural(pending, "unrepaired record"))
	}
	if damage.Lost > 0 && !n.Report.Member() {
		d.addLasting(Notice, "Requests do not depend on its copy. If no member reports lost values, start it with an empty directory",
			"the spare %s has %s whose value no reachable node has", n.Name, plural(damage.Lost, "unrepaired record"))
	}
}

func (d *diagnosis) checkIncidents(n *Node) {
	incidents := n.Report.Damage.Incidents
	if incidents < status.FailingDiskIncidents {
		return
	}
	advice := "Replace the disk: run " + progname.Name + " scrub, stop the node, and start it with an empty directory on another disk"
	if !d.isRedundant(n.Name) {
		advice = "Take a backup now, because too few other members vote to have all keys. Then replace the disk"
	}
	d.addLasting(Warning, advice+"; see \"Damage\" in docs/operating/disk-failure.md", "the disk of %s is failing: damage was found on %d occasions within %s",
		n.Name, incidents, formatAge(status.IncidentPeriod))
}

func (d *diagnosis) checkScrubs(n *Node) {
	s := &n.Report.Scrubs
	if !s.Overdue {
		return
	}
	advice := "Run " + progname.Name + " scrub, which is faster. If that makes no progress, check the device and the kernel log on its host"
	details := []string{"none has completed within " + formatAge(time.Duration(s.Interval)*time.Millisecond)}
	if s.Running.Exists() {
		details = append(details, fmt.Sprintf("the running one is at %d %%", s.Running.Percent()))
	}
	if s.Error != "" {
		advice, details = "Remove the cause; the scrub then continues", append(details, "it cannot continue: "+s.Error)
	}
	d.addLasting(Warning, advice, "the scrub of %s is overdue: %s", n.Name, strings.Join(details, "; "))
}

// formatAge formats a duration in the largest unit of which it has at least two.
func formatAge(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d >= 2*day:
		return plural(int(d/day), "day")
	case d >= 2*time.Hour:
		return plural(int(d/time.Hour), "hour")
	case d >= 2*time.Minute:
		return plural(int(d/time.Minute), "minute")
	}
	return plural(int(max(d, 0)/time.Second), "second")
}
