package main

import (
	_ "embed"
	"fmt"
	"log"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/template"
	"time"
)

// The report is docs/performance.md, generated from a template and the results.

//go:embed performance.md.tmpl
var page string

// A summary describes the conditions of a measurement.
type summary struct {
	Rounds, Processors int
	Each               string
	Load               string // the number of busy CPUs before the run
	Busy               bool
	Missing            string // why network namespaces are unavailable; empty if they are available
	most               time.Duration
	results            *results
}

func (s summary) write(dir string) error {
	plotted := filepath.Join(dir, "performance.svg")
	if err := os.WriteFile(plotted, []byte(plot(s.results)), 0o644); err != nil {
		return err
	}
	t, err := template.New("page").Parse(page)
	if err != nil {
		return err
	}
	var b strings.Builder
	if err := t.Execute(&b, s); err != nil {
		return err
	}
	file := filepath.Join(dir, "performance.md")
	if before, err := os.ReadFile(file); err == nil {
		if _, rest, found := strings.Cut(string(before), byHand); found {
			b.WriteString(byHand + rest)
			s.explained(rest)
		}
	}
	return os.WriteFile(file, []byte(b.String()), 0o644)
}

// byHand is the heading of the page's section that is not generated, and is preserved.
const byHand = "\n### Why some are missed\n"

const missed = "**missed**"

// explained prints the missed budgets that have no explanation in that section. An explanation is a line that
// begins with the budget's name.
func (s summary) explained(rest string) {
	for row := range strings.Lines(s.Budgets()) {
		name, _, _ := strings.Cut(strings.TrimPrefix(row, "| "), " | ")
		if strings.Contains(row, missed) && !strings.Contains(rest, "\n- "+name+":") {
			log.Printf("missed, and performance.md does not say why: %s", name)
		}
	}
}

// Short returns the rows of the summary table.
func (s summary) Short() string {
	var b strings.Builder
	for _, c := range s.results.stores {
		if c.name != floorName && c.start != nil {
			fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", c.name, short(s.results.value(c.name, onePut, p50)),
				short(s.results.value(c.name, oneRead, p50)), short(s.results.value(c.name, manyPuts, rate)))
		}
	}
	return b.String()
}

// Most returns the timeout for bulk name registration, and for the erasure of a killed node's keys.
func (s summary) Most() time.Duration { return s.most }

// Local returns the median latency of a local read.
func (s summary) Local() string { return short(s.results.value(ours, localRead, p50)) }

// Budgets returns the rows of the budget table.
func (s summary) Budgets() string {
	var b strings.Builder
	for _, budget := range budgets {
		own, _ := budget.stores()
		value, got := s.results.value(own, budget.of, budget.metric), budget.measured(s.results)
		if len(s.results.of(own, budget.of)) == 0 || budget.floor != nil && got == 0 {
			continue // skipped or failed
		}
		measured, times := short(value), ""
		if budget.floor != nil {
			times = "× " + budget.reference()
			measured = fmt.Sprintf("%s, %s%s", short(value), short(got), times)
		}
		limit, verdict := "at most", "met"
		if better(budget.metric, 1, 0) {
			limit = "at least"
		}
		if better(budget.metric, budget.limit, got) {
			verdict = missed
		}
		fmt.Fprintf(&b, "| %s | %s | %s %v%s | %s |\n", budget.name, measured, limit, budget.limit, times, verdict)
	}
	return b.String()
}

// Tables returns one table per operation, and one per kind of the other scenarios.
func (s summary) Tables() string {
	var b strings.Builder
	table := func(title, head string, of []scenario, show func(*strings.Builder, scenario, contender)) {
		var rows strings.Builder
		for _, of := range of {
			for _, c := range s.results.stores {
				if len(s.results.of(c.name, of)) == 0 && slices.ContainsFunc(s.results.rows, func(r row) bool {
					return r.Store == c.name && r.Scenario == of.String() && r.Failed != ""
				}) {
					fmt.Fprintf(&rows, "| %v | %s | failed |\n", of, c.name)
					continue
				}
				show(&rows, of, c)
			}
		}
		if rows.Len() > 0 {
			fmt.Fprintf(&b, "\n### %s\n\n%s\n|%s\n%s", strings.ToUpper(title[:1])+title[1:], head,
				strings.Repeat(" --- |", strings.Count(head, "|")-1), rows.String())
		}
	}
	for _, operation := range operations {
		others := func(of scenario) bool { return of.operation != operation }
		table(operation, "| clients | store | p50, us | p99, us | per second | CPU, us | allocations | ahead of PaxosKV in |",
			slices.DeleteFunc(scenarios(), others), s.row)
	}
	table("locks", lockColumns, lockScenarios, s.lockRow)
	table("calls of an Erlang node", "| | clients | p50, us | p99, us | per second |", erlangCalls(), s.erlangRow)
	b.WriteString(s.erlangTargets())
	table("many at once", "| | store | seconds | in an error | others meanwhile: p50, us | p99, us | longest, ms |", crowds, s.crowdRow)
	table("nodes that are far from each other", "| round trip | nodes | | store | median, ms | 99 % within | per second |",
		slices.Concat(distant...), s.farRow)
	table("longest time without a put, in ms, while some of five nodes are not connected", "| | store | at place 1 | 2 | 3 | 4 | 5 |", cuts, s.cutRow)
	table("longest time without a put, in ms, when one of three nodes is lost", "| | store | at place 1 | 2 | 3 |", losses, s.cutRow)
	return b.String()
}

func (s summary) crowdRow(b *strings.Builder, of scenario, c contender) {
	value := func(metric int) float64 { return s.results.value(c.name, of, metric) }
	took := short(value(seconds))
	if of.operation != filled && of.operation != copied && of.operation != updated && value(seconds) >= s.most.Seconds() {
		took = "over " + short(s.most.Seconds())
	}
	if value(p50) > 0 {
		fmt.Fprintf(b, "| %v | %s | %s | %s | %s | %s | %s |\n", of, c.name, took, short(value(failed)), short(value(p50)), short(value(p99)), short(value(longest)))
	} else if of.operation == orphans && c.untied != "" && c.name != floorName {
		fmt.Fprintf(b, "| %v | %s | %s |\n", of, c.name, c.untied)
	}
}

func (s summary) farRow(b *strings.Builder, of scenario, c contender) {
	if len(s.results.of(c.name, of)) == 0 {
		return // not measured
	}
	value := func(metric int) float64 { return s.results.value(c.name, of, metric) }
	perSecond := short(value(rate))
	if value(rate) == 0 {
		perSecond = ""
	}
	fmt.Fprintf(b, "| %d ms | %d | %s | %s | %s | %s | %s |\n", of.over.trip.Milliseconds(), of.over.members, of.what(), c.name,
		short(value(p50ms)), short(value(p99)/1000), perSecond)
}

func (s summary) cutRow(b *strings.Builder, of scenario, c contender) {
	if len(s.results.of(c.name, of)) == 0 {
		return // not measured
	}
	lost := cutOff
	if of.operation == killed {
		lost = killed
	}
	fmt.Fprintf(b, "| %s | %s |", of.operation, c.name)
	for place := range of.over.members {
		none := s.results.value(c.name, of, byPlace+place)
		switch {
		case place >= of.clients:
			fmt.Fprintf(b, " %s |", lost)
		case none >= ms(maxOutage):
			fmt.Fprintf(b, " over %.0f |", ms(maxOutage))
		default:
			fmt.Fprintf(b, " %s |", short(none))
		}
	}
	b.WriteString("\n")
}

func (s summary) row(b *strings.Builder, of scenario, c contender) {
	if s.results.value(c.name, of, p50) == 0 {
		if (of.operation == sharing || of.operation == tied) && c.untied != "" && c.name != floorName {
			fmt.Fprintf(b, "| %d, %s | %s | %s |\n", of.clients, of.at, c.name, c.untied)
		}
		return // not measured
	}
	fmt.Fprintf(b, "| %d, %s | %s", of.clients, of.at, c.name)
	for metric := range allocations + 1 {
		value := short(s.results.value(c.name, of, metric))
		if value == "0" && metric == rate {
			value = "–"
		}
		fmt.Fprintf(b, " | %s", value)
		if m := s.results.multiple(c.name, of, floorName, of.floor(), metric); m > 0 && metric != allocations && c.name != floorName {
			fmt.Fprintf(b, " (%s×)", short(m))
		}
	}
	fmt.Fprintf(b, " | %s |\n", strings.Join(s.ahead(of, c), ", "))
}

// ahead lists the metrics in which a contender beats PaxosKV. In-memory stores are compared with in-memory PaxosKV,
// and persistent stores with persistent PaxosKV.
func (s summary) ahead(of scenario, c contender) (in []string) {
	with := ours
	if c.disk {
		with = oursDisk
	}
	if c.name == with || c.name == floorName {
		return nil
	}
	for metric, name := range []string{p50: "p50", p99: "p99", rate: "operations per second", cpu: "CPU"} {
		own := s.results.value(with, of, metric)
		if own > 0 && better(metric, s.results.value(c.name, of, metric), own) {
			in = append(in, name)
		}
	}
	return in
}

// short formats v with three digits, or fewer if it is very small.
func short(v float64) string {
	switch {
	case v == 0:
		return "0"
	case v >= 1e6:
		return short(v/1e6) + "M"
	case v >= 1e4:
		return short(v/1e3) + "k"
	}
	digits := 2 - int(math.Floor(math.Log10(v)))
	return fmt.Sprintf("%.*f", min(max(digits, 0), 3), v)
}
