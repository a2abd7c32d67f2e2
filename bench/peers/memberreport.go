package main

import (
	"fmt"
	"strings"
)

func memberBudgets() (all []budget) {
	// noise is the factor by which one longest gap may exceed another, and still count as equal.
	const noise = 2
	add := func(quantity string, of scenario, metric int, base *scenario, limit float64, against string) {
		all = append(all, budget{fmt.Sprintf("%v, %s", of, quantity), of, metric, base, limit, against})
	}
	for _, data := range []struct{ whole, tenth string }{{largeData, largeTenth}, {smallData, smallTenth}} {
		for _, operation := range []string{replacement, deploy, growBySpares, shrink, growStandbys} {
			add("failed calls", memberScenario(operation, data.whole), failed, nil, 0, "")
		}
		for _, operation := range []string{replacement, growBySpares, quietCatchUp} {
			s := memberScenario(operation, data.whole)
			add("duration beside etcd, s", s, seconds, &s, 1, etcdDisk)
		}
		resize, smaller := memberScenario(growBySpares, data.whole), memberScenario(growBySpares, data.tenth)
		add("longest gap, ms", resize, longest, &smaller, noise, oursDisk)
		add("longest gap beside etcd, ms", resize, longest, &resize, 1, etcdDisk)
		fullMerge := memberScenario(replacement, data.whole)
		add("MB sent", memberScenario(quietCatchUp, data.whole), sentMB, &fullMerge, 0.1, oursDisk)
	}
	for _, operation := range []string{growBySpares, growStandbys} {
		add("bytes sent per byte of data", memberScenario(operation, largeData), sentPerByte, nil, 5, "")
	}
	return all
}

const memberColumns = "| data | operation | store | duration, s | failed calls | longest gap, ms | in the control period " +
	"| sent, MB | in the control period | sent per byte of data | written, MB |"

func (s summary) memberRow(b *strings.Builder, of scenario, c contender) {
	if len(s.results.of(c.name, of)) == 0 {
		return // not measured
	}
	value := func(metric int) float64 { return s.results.value(c.name, of, metric) }
	var calls, gap, gapOfControl, sentInControl, written string
	if of.hasTraffic() {
		calls = fmt.Sprintf("%.0f of %.0f", value(failed), value(failed)+value(succeeded))
		gap, gapOfControl, sentInControl = short(value(longest)), short(value(controlGap)), short(value(controlMB))
	}
	if of.counts() {
		written = short(value(writtenMB))
	}
	cells := []string{fmt.Sprintf("%s MB, %s keys", short(value(dataMB)), short(value(dataKeys))), of.operation, c.name,
		short(value(seconds)), calls, gap, gapOfControl, short(value(sentMB)), sentInControl, short(value(sentPerByte)), written}
	fmt.Fprintf(b, "| %s |\n", strings.Join(cells, " | "))
}
