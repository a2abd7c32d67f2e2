package main

import (
	"fmt"
	"strings"
)

const transactionColumns = "| scenario | store | median, ms | max, ms | ops/s | round trips | transactions, % of the writes |"

func (s summary) transactionRow(b *strings.Builder, of scenario, c contender) {
	if len(s.results.of(c.name, of)) == 0 {
		return // not measured
	}
	value := func(metric int) float64 { return s.results.value(c.name, of, metric) }
	perSecond, trips, percent := short(value(rate)), "", ""
	if of == abandonedKeys {
		perSecond = ""
	}
	if of.races() {
		percent = short(50 * value(share)) // an equal share is half of the writes
	} else if of.over.trip > 0 {
		trips = short(value(p50ms) / ms(of.over.trip))
	}
	fmt.Fprintf(b, "| %v | %s | %s | %s | %s | %s | %s |\n", of, c.name, short(value(p50ms)), short(value(longest)), perSecond, trips, percent)
}
