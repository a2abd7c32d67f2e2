package main

import (
	"fmt"
	"strings"
)

// The charts are panels of horizontal bars, with linear scales that start at zero. Sizes are in
// pixels.
const (
	// margin surrounds the panels.
	margin = 20
	// titleHeight is the space above the bars of a panel, and rowHeight is that of one bar.
	titleHeight, rowHeight = 30, 24
	// labelWidth is the space left of the bars, and valueWidth is that right of the longest one.
	labelWidth, valueWidth = 124, 76
	// chartWidth fits the column in which GitHub shows a page.
	chartWidth = 840
)

// chartStyle gives a chart its own background, so that it is legible even if the page has the other
// colour scheme.
const chartStyle = `<style>
.card{fill:#fff;stroke:#d1d9e0}text{fill:#1f2328}.ours{fill:#0969da}.other{fill:#9aa4af}.title{font-weight:bold}
@media (prefers-color-scheme:dark){.card{fill:#0d1117;stroke:#3d444d}text{fill:#e6edf3}.ours{fill:#4493f8}.other{fill:#6e7681}}
</style>`

// A panel compares the stores in one metric of one scenario.
type panel struct {
	title  string
	of     scenario
	metric int
	format func(float64) string
}

// latencyChart shows the latency and the throughput of puts, reads and locks.
func latencyChart(r *results) string {
	latency := func(v float64) string { return short(v) + " µs" }
	throughput := func(v float64) string { return short(v) + "/s" }
	row := func(name string, one, many scenario) []panel {
		return []panel{{name + ": median latency, 1 client", one, p50, latency}, {name + ": throughput, 64 clients", many, rate, throughput}}
	}
	return chart(r, "Latency and throughput", false,
		row("Put", onePut, manyPuts), row("Linearizable read", oneRead, manyReads), row("Lock and unlock", oneLock, manyLocks))
}

// outageChart shows how long puts stop when one of three nodes fails.
func outageChart(r *results) string {
	format := func(v float64) string { return outage(v) + " ms" }
	var rows [][]panel
	for _, of := range losses {
		rows = append(rows, []panel{{"One of three nodes is " + of.operation + ": longest time without a put", of, longest, format}})
	}
	return chart(r, "Outage when a node fails", true, rows...)
}

// chart returns an SVG image with rows of panels. With oneScale, equal values have equal lengths in
// all panels.
func chart(r *results, title string, oneScale bool, rows ...[]panel) string {
	var shared float64
	for _, row := range rows {
		for _, p := range row {
			shared = max(shared, p.highest(r))
		}
	}
	var b strings.Builder
	y := margin
	for _, row := range rows {
		width, height := (chartWidth-margin)/len(row), 0
		for i, p := range row {
			scale := p.highest(r)
			if oneScale {
				scale = shared
			}
			fmt.Fprintf(&b, `<g transform="translate(%d,%d)">`+"\n", margin+i*width, y)
			height = max(height, p.draw(&b, r, width-margin, scale))
			b.WriteString("</g>\n")
		}
		y += height + margin
	}
	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" role="img" width="%[1]d" height="%[2]d" viewBox="0 0 %[1]d %[2]d" font-family="sans-serif" font-size="14">
<title>%[3]s</title>
%[4]s
<rect class="card" x="0.5" y="0.5" width="%[5]d" height="%[6]d" rx="6"/>
%[7]s</svg>
`, chartWidth, y, title, chartStyle, chartWidth-1, y-1, b.String())
}

// highest returns the highest value of a panel.
func (p panel) highest(r *results) (highest float64) {
	for _, c := range r.compared() {
		highest = max(highest, r.value(c.name, p.of, p.metric))
	}
	return highest
}

// draw draws a bar for each store that was measured, and returns the height. The value scale fills
// the width.
func (p panel) draw(b *strings.Builder, r *results, width int, scale float64) (height int) {
	fmt.Fprintf(b, `<text class="title" y="14">%s</text>`+"\n", p.title)
	height = titleHeight
	for _, c := range r.compared() {
		v := r.value(c.name, p.of, p.metric)
		if v == 0 {
			continue
		}
		class := "other"
		if c.name == ours || c.name == oursDisk {
			class = "ours"
		}
		length := max(float64(width-labelWidth-valueWidth)*v/scale, 1)
		fmt.Fprintf(b, `<text y="%d">%s</text>`, height+14, c.name)
		fmt.Fprintf(b, `<rect class="%s" x="%d" y="%d" width="%.1f" height="%d"/>`, class, labelWidth, height, length, rowHeight-6)
		fmt.Fprintf(b, `<text x="%.0f" y="%d">%s</text>`+"\n", labelWidth+length+6, height+14, p.format(v))
		height += rowHeight
	}
	return height
}
