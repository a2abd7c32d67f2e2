package main

import (
	"fmt"
	"math"
	"strings"
)

// The plot has a row of bars per operation: latency with one client on the left, and throughput with 64 clients on
// the right. Both scales are logarithmic.
const (
	barHeight, barLength, labels, values = 16, 280, 110, 60
	panelWidth                           = labels + barLength + values
	panelHeight                          = 6*barHeight + 50
)

var colours = map[string]string{floorName: "#999999", ours: "#1b6ca8", oursDisk: "#6ba8d6",
	"hashicorp/raft": "#7a5ba8", "etcd on tmpfs": "#b5532a", "etcd on disk": "#dd9a78"}

func plot(r *results) string {
	var b strings.Builder
	shown := []string{put, read, local, erase}
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="sans-serif" font-size="12">`+"\n",
		2*panelWidth+40, len(shown)*panelHeight+20)
	b.WriteString(`<rect width="100%" height="100%" fill="white"/>` + "\n")
	for i, operation := range shown {
		panel(&b, r, 10, i*panelHeight, scenario{operation, 1, atFollower, here}, p50, "p50 in us, shorter is better")
		panel(&b, r, panelWidth+30, i*panelHeight, scenario{operation, 64, spread, here}, rate, "per second, longer is better")
	}
	b.WriteString("</svg>\n")
	return b.String()
}

func panel(b *strings.Builder, r *results, x, y int, of scenario, metric int, what string) {
	fmt.Fprintf(b, `<g transform="translate(%d,%d)"><text y="24" font-weight="bold">%v: %s</text>`+"\n", x, y, of, what)
	least, most := math.Inf(1), 0.0
	for _, c := range r.stores {
		v := r.value(c.name, of, metric)
		if v == 0 {
			continue
		}
		least, most = min(least, v), max(most, v)
	}
	for i, c := range r.stores {
		v, top := r.value(c.name, of, metric), 32+i*barHeight
		if v == 0 {
			continue
		}
		length := barLength * (0.05 + 0.95*math.Log(v/least)/math.Log(most/least))
		fmt.Fprintf(b, `<text x="%d" y="%d" text-anchor="end">%s</text>`, labels-6, top+12, c.name)
		fmt.Fprintf(b, `<rect x="%d" y="%d" width="%.0f" height="%d" fill="%s"/>`, labels, top, length, barHeight-3, colours[c.name])
		fmt.Fprintf(b, `<text x="%.0f" y="%d">%s</text>`+"\n", labels+length+4, top+12, short(v))
	}
	b.WriteString("</g>\n")
}
