package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/status"
)

// usageWarningPercent is the usage of a limit, in percent, from which the doctor warns.
const usageWarningPercent = 75

// checkQueueUsage reports queues that are nearly full and will soon drop or reject work.
func checkQueueUsage(d *diagnosis) {
	for _, n := range d.reporting {
		for _, f := range n.Report.Fills {
			if f.Most > 0 && f.Used*100 >= f.Most*usageWarningPercent {
				d.add(Warning, "It gets more than it can do: send less, or see what holds it up; a peer that reads slowly, a disk, a busy processor",
					"%s: the %s is full to %d %% (%d of %d)", n.Name, f.Name, f.Used*100/f.Most, f.Used, f.Most)
			}
		}
	}
}

// checkSettings reports settings that differ between nodes but should not.
func checkSettings(d *diagnosis) {
	for _, c := range d.clusters {
		d.checkSize(c)
	}
	d.checkUniform(Warning, "Nodes whose messages have another version cannot read each other: give those that are fewer the release of the others, one after the other, each when ./node doctor says that the last votes",
		"version of messages", func(r *status.Report) string { return fmt.Sprint(r.Wire) })
	d.checkUniform(Notice, "If an upgrade is under way, go on with it: one node after the other, each when the last votes", "release",
		func(r *status.Report) string { return cmp.Or(r.Version, "unknown") })
	d.checkUniform(Warning, "Nodes answer for the buckets that they have: start it on the others too",
		"list of buckets", func(r *status.Report) string { return strings.Join(r.Buckets, " ") })
	for _, name := range d.settingNames() {
		d.checkUniform(Notice, "Give all nodes the same at their next start: nothing has to be restarted for it", name, func(r *status.Report) string {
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
	d.addLasting(Notice, fmt.Sprintf("The cluster's size counts; give --size %d when they are started the next time, or change the cluster's by the command resize", c.latest.Size),
		"%s %s started for a cluster of %s, and the cluster has %s", list(mismatched), inflect(len(mismatched), "was", "were"), list(sizes), plural(c.latest.Size, "seat"))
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

// checkUniform adds a finding if value differs between nodes. It skips nodes for which value returns "", because
// another version may lack the setting.
func (d *diagnosis) checkUniform(l Level, advice, what string, value func(*status.Report) string) {
	var values []string
	nodes := make(map[string][]string)
	for _, n := range d.reporting {
		v := value(n.Report)
		if v == "" {
			continue
		}
		if nodes[v] == nil {
			values = append(values, v)
		}
		nodes[v] = append(nodes[v], n.Name)
	}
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
