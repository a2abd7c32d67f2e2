package main

import (
	"fmt"
	"slices"
	"strings"
)

const missed = "**missed**"

// Targets returns the table of the budgets that were measured.
func (s summary) Targets() string {
	var b strings.Builder
	for _, budget := range budgets {
		own, _ := budget.stores()
		value, got := s.results.value(own, budget.of, budget.metric), budget.measured(s.results)
		if len(s.results.of(own, budget.of)) == 0 || budget.base != nil && got == 0 {
			continue // skipped or failed
		}
		measured, times := short(got), ""
		if budget.base != nil {
			times = "×"
			measured = fmt.Sprintf("%s, %s× %s", short(value), short(got), budget.reference())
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
	return markdownTable("| quantity | measured | target | result |", b.String())
}

// markdownTable returns a table after an empty line, or "" if it has no rows.
func markdownTable(head, rows string) string {
	if rows == "" {
		return ""
	}
	return fmt.Sprintf("\n%s\n|%s\n%s", head, strings.Repeat(" --- |", strings.Count(head, "|")-1), rows)
}

// A section is one table of benchmarks.md. The template with its title defines its scenarios.
type section struct {
	title, head string
	scenarios   []scenario
	row         func(*strings.Builder, scenario, contender)
}

func (s summary) sections() (all []section) {
	const columns = "| clients | store | median, µs | p99, µs | ops/s | CPU, µs | allocations | better than PaxosKV in |"
	const fiveColumns = "| fault | store | worst node | node 1 | 2 | 3 | 4 | 5 |"
	for _, operation := range operations {
		all = append(all, section{strings.ToUpper(operation[:1]) + operation[1:], columns, scenarios(operation), s.row})
	}
	return append(all,
		section{"Put with five members", columns, fiveScenarios, s.row},
		section{"Locks", lockColumns, lockScenarios, s.lockRow},
		section{"Transactions", transactionColumns, slices.Concat(transactionScenarios...), s.transactionRow},
		section{"HTTP", httpColumns, httpScenarios(), s.httpRow},
		section{"Erlang calls", "| operation | clients | median, µs | p99, µs | ops/s |", erlangCalls(), s.erlangRow},
		section{"Bulk operations", "| operation | store | duration, s | errors | median, µs | p99, µs | max, ms |", crowds, s.crowdRow},
		section{"Heap of mutable keys", heapColumns, []scenario{manyMutable}, s.heapRow},
		section{"Wide-area latency", "| RTT | nodes | operation | store | median, ms | p99, ms | ops/s |", slices.Concat(distant...), s.farRow},
		section{"Node failure", "| fault | store | worst node | node 1 | 2 | 3 |", losses, s.cutRow},
		section{"Node failure with five members", fiveColumns, fiveLosses, s.cutRow},
		section{"Partial partitions", fiveColumns, cuts, s.cutRow},
		section{"Membership changes", memberColumns, slices.Concat(memberScenarios()...), s.memberRow},
		section{"Values on disk", storageColumns, slices.Concat(storageScenarios...), s.storageRow},
		section{"Typed entities", typedColumns, slices.Concat(typedScenarios()...), s.typedRow})
}

// Tables returns the sections that have results.
func (s summary) Tables() string {
	var b strings.Builder
	for _, section := range s.sections() {
		var rows strings.Builder
		for _, of := range section.scenarios {
			for _, c := range s.results.stores {
				if s.results.onlyFailed(c.name, of) {
					fmt.Fprintf(&rows, "| %v | %s | failed |\n", of, c.name)
				} else {
					section.row(&rows, of, c)
				}
			}
		}
		if rows.Len() == 0 {
			continue
		}
		definition, err := s.render(section.title)
		if err != nil {
			panic(err) // the templates are embedded, and TestPage renders each
		}
		fmt.Fprintf(&b, "\n## %s\n\n%s\n%s", section.title, strings.TrimSpace(definition), markdownTable(section.head, rows.String()))
	}
	return b.String()
}

// onlyFailed reports whether a store has a failed row for a scenario, and no successful one.
func (r *results) onlyFailed(store string, of scenario) bool {
	name := of.String()
	return len(r.of(store, of)) == 0 && slices.ContainsFunc(r.rows, func(is row) bool {
		return is.Store == store && is.Scenario == name && is.Failed != ""
	})
}

// limitedDuration formats the duration of a bulk operation that is abandoned after the timeout of
// the flag -most.
func (s summary) limitedDuration(seconds float64) string {
	if seconds >= s.most.Seconds() {
		return "over " + short(s.most.Seconds())
	}
	return short(seconds)
}

// sparseRow writes a row in which the metrics that a scenario lacks are empty.
func (s summary) sparseRow(b *strings.Builder, of scenario, c contender, columns ...int) {
	if len(s.results.of(c.name, of)) == 0 {
		return // not measured
	}
	fmt.Fprintf(b, "| %s | %s |", of.operation, c.name)
	for _, metric := range columns {
		if value := s.results.value(c.name, of, metric); value > 0 {
			fmt.Fprintf(b, " %s", short(value))
		}
		b.WriteString(" |")
	}
	b.WriteString("\n")
}

func (s summary) crowdRow(b *strings.Builder, of scenario, c contender) {
	value := func(metric int) float64 { return s.results.value(c.name, of, metric) }
	took := short(value(seconds))
	if of.operation != filled && of.operation != copied && of.operation != updated {
		took = s.limitedDuration(value(seconds))
	}
	if value(p50) > 0 {
		fmt.Fprintf(b, "| %v | %s | %s | %s | %s | %s | %s |\n", of, c.name, took, short(value(failed)), short(value(p50)), short(value(p99)), short(value(longest)))
	} else if of.operation == orphans && of != fiveOrphans && c.untied != "" && c.name != baselineName {
		fmt.Fprintf(b, "| %v | %s | %s |\n", of, c.name, c.untied)
	}
}

func (s summary) farRow(b *strings.Builder, of scenario, c contender) {
	if len(s.results.of(c.name, of)) == 0 {
		return // not measured
	}
	if of.isRegional() {
		s.regionRows(b, of, c)
		return
	}
	value := func(metric int) float64 { return s.results.value(c.name, of, metric) }
	perSecond := short(value(rate))
	if value(rate) == 0 {
		perSecond = ""
	}
	fmt.Fprintf(b, "| %d ms | %d%s | %s | %s | %s | %s | %s |\n", of.over.trip.Milliseconds(), of.over.members, downNote(of), of.what(), c.name,
		short(value(p50ms)), short(value(p99)/1000), perSecond)
}

// downNote returns what a cell says about the members that are down.
func downNote(of scenario) string {
	if of.over.down == 0 {
		return ""
	}
	return fmt.Sprintf(", %d down", of.over.down)
}

func (s summary) cutRow(b *strings.Builder, of scenario, c contender) {
	if len(s.results.of(c.name, of)) == 0 {
		return // not measured
	}
	lost := isolated
	if of.operation == killed {
		lost = killed
	}
	fmt.Fprintf(b, "| %s | %s | %s |", of.operation, c.name, outage(s.results.value(c.name, of, longest)))
	for place := range of.over.members {
		cell := lost
		if place < of.clients {
			cell = outage(s.results.value(c.name, of, byPlace+place))
		}
		fmt.Fprintf(b, " %s |", cell)
	}
	b.WriteString("\n")
}

func (s summary) row(b *strings.Builder, of scenario, c contender) {
	if s.results.value(c.name, of, p50) == 0 {
		if slices.Contains([]string{sharing, tied, watched}, of.operation) && c.untied != "" && c.name != baselineName {
			fmt.Fprintf(b, "| %d, %s | %s | %s |\n", of.clients, of.at, c.name, c.untied)
		}
		return // not measured
	}
	fmt.Fprintf(b, "| %d, %s%s | %s", of.clients, of.at, downNote(of), c.name)
	if of.operation == local && c.localRead != "" {
		fmt.Fprintf(b, " (%s)", c.localRead)
	}
	for metric := range allocations + 1 {
		value := short(s.results.value(c.name, of, metric))
		if value == "0" && metric == rate {
			value = "–"
		}
		fmt.Fprintf(b, " | %s", value)
		if m := s.results.multiple(c.name, of, baselineName, of.baseline(), metric); m > 0 && metric != allocations && c.name != baselineName {
			fmt.Fprintf(b, " (%s×)", short(m))
		}
	}
	fmt.Fprintf(b, " | %s |\n", strings.Join(s.ahead(of, c), ", "))
}

// ahead lists the metrics in which a contender beats PaxosKV. In-memory stores are compared with
// in-memory PaxosKV, and persistent stores with persistent PaxosKV.
func (s summary) ahead(of scenario, c contender) (in []string) {
	with := ours
	if c.disk {
		with = oursDisk
	}
	if c.name == with || c.name == baselineName {
		return nil
	}
	for metric, name := range []string{p50: "median", p99: "p99", rate: "ops/s", cpu: "CPU"} {
		own := s.results.value(with, of, metric)
		paced := metric == rate && of.operation == watched
		if own > 0 && !paced && better(metric, s.results.value(c.name, of, metric), own) {
			in = append(in, name)
		}
	}
	return in
}
