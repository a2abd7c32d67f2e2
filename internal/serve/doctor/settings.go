package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/status"
)

// usageWarningPercent is the usage of a limit, in percent, from which the doctor warns.
const usageWarningPercent = 75

// checkQueueUsage reports queues that are nearly full and will soon drop or reject work.
func checkQueueUsage(d *diagnosis) {
	for _, n := range d.reporting {
		for _, f := range n.Report.Fills {
			if percent := status.Percent(int(f.Used), int(f.Most)); f.Most > 0 && percent >= usageWarningPercent {
				d.add(Warning, "The node is overloaded: reduce the load, or find the bottleneck, such as a slow peer, a slow disk or a busy CPU",
					"%s: the %s is %d %% full (%d of %d)", n.Name, f.Name, percent, f.Used, f.Most)
			}
		}
	}
}

// checkSettings reports settings that differ between nodes but should not.
func checkSettings(d *diagnosis) {
	for _, c := range d.clusters {
		d.checkSize(c)
	}
	d.checkUniform(Warning, "Nodes with different wire versions cannot communicate. Move the minority to the majority's version one node at a time, and wait until "+progname.Name+" doctor shows each one voting",
		"wire version", func(r *status.Report) string { return fmt.Sprint(r.Wire) })
	d.checkUniform(Notice, "If an upgrade is in progress, continue it one node at a time, and wait until each one votes", "release",
		func(r *status.Report) string { return cmp.Or(r.Version, "unknown") })
	d.checkUniform(Warning, "A node serves only the buckets that it has started: start the same buckets on every node",
		"list of buckets", func(r *status.Report) string { return strings.Join(r.Buckets, " ") })
	for _, name := range d.settingNames() {
		d.checkUniform(Notice, "Use the same value on all nodes at their next start; no restart is needed now", name, func(r *status.Report) string {
			v, reported := r.Setting(name)
			if !reported {
				return ""
			}
			return fmt.Sprint(v)
		})
	}
}

// checkSize reports nodes whose configured size differs from the cluster's size.
func (d *diagnosis) checkSize(c *cluster) {
	var mismatched, sizes []string
	for _, n := range c.nodes {
		if w := n.Report.Wished; w != c.latest.Size && w != 0 {
			mismatched = append(mismatched, n.Name)
			if size := fmt.Sprint(w); !slices.Contains(sizes, size) {
				sizes = append(sizes, size)
			}
		}
	}
	if len(mismatched) == 0 {
		return
	}
	d.addLasting(Notice, fmt.Sprintf("The cluster's size takes precedence. Pass --size %d at the next start, or change the cluster's size with the resize command", c.latest.Size),
		"%s %s started with size %s, but the cluster has %s", list(mismatched), inflect(len(mismatched), "was", "were"), list(sizes), plural(c.latest.Size, "seat"))
}

func (d *diagnosis) settingNames() (out []string) {
	for _, n := range d.reporting {
		for _, s := range n.Report.Settings {
			if !slices.Contains(out, s.Name) {
				out = append(out, s.Name)
			}
		}
	}
	return out
}

// checkUniform adds a finding if value differs between nodes. It skips nodes for which value
// returns "", because another version may lack the setting.
func (d *diagnosis) checkUniform(l Level, advice, what string, value func(*status.Report) string) {
	values, nodes := groupNodes(d.reporting, func(r *status.Report) []string {
		if v := value(r); v != "" {
			return []string{v}
		}
		return nil
	})
	if len(values) < 2 {
		return
	}
	var parts []string
	for _, v := range values {
		parts = append(parts, fmt.Sprintf("%s on %s", v, list(nodes[v])))
	}
	add := d.add
	if l == Notice {
		add = d.addLasting
	}
	add(l, advice, "the %s differs: %s", what, strings.Join(parts, ", "))
}
