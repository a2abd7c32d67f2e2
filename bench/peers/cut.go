package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/tests/support/lan"
)

// The fault scenarios: the loss of one node, and partial partitions of five nodes in which most
// nodes reach a majority only through another node [Omni-Paxos, EuroSys 2023]. Nodes are identified
// by position. If the store has a leader, the leader before the fault has the last position.
const (
	quorumLoss  = "quorum loss"
	constrained = "constrained election"
	chained     = "chained"
	isolated    = "isolated"
	killed      = "killed"

	inPart = "in part"

	beforeCut, cutFor, afterCut = 500 * time.Millisecond, 7 * time.Second, 2 * time.Second
	// cutBefore is how much earlier the first of five positions is disconnected from the last, so
	// that it misses the latest puts.
	cutBefore = 300 * time.Millisecond
	// maxOutage is the threshold at which an outage counts as lasting for the whole partition.
	maxOutage = 6 * time.Second
)

var three, five = network{members: nodes}, network{members: 5}

// cuts, losses and fiveLosses are the fault scenarios. They run a client on each node that is still
// connected to another.
var (
	cuts       = []scenario{{quorumLoss, 5, inPart, five}, {constrained, 4, inPart, five}, {chained, 5, inPart, five}}
	losses     = []scenario{{isolated, 2, inPart, three}, {killed, 2, inPart, three}}
	fiveLosses = []scenario{{isolated, 4, inPart, five}, {killed, 4, inPart, five}}
)

// joined reports whether positions a and b, with a < b, stay connected.
func (s scenario) joined(a, b int) bool {
	switch s.operation {
	case quorumLoss:
		return a == 0
	case constrained:
		return a == 0 && b != 4
	case isolated:
		return b != s.over.members-1
	case killed:
		return true
	}
	return b == a+1
}

// cut measures the longest interval without a successful put at each position, during the fault and
// shortly after it.
func (c *cluster) cut(s scenario) (f figures, err error) {
	leader, err := c.leader()
	if err != nil {
		return f, err
	}
	node := func(place int) int { return (leader + 1 + place) % s.over.members }
	observed := cutFor + afterCut
	if s.operation == killed { // the node does not return
		observed = cutFor
	}
	orders := make([]order, s.over.members)
	for place := range s.clients {
		orders[node(place)].Puts = beforeCut + observed
	}
	began := time.Now().Add(beforeCut)
	at := func(after time.Duration, joined func(a, b int) bool) *time.Timer {
		return time.AfterFunc(time.Until(began.Add(after)), func() {
			for b := range s.over.members {
				for a := range b {
					p := lan.Path{Cut: !joined(a, b)}
					c.machines.Set(node(a), node(b), p)
					c.machines.Set(node(b), node(a), p)
				}
			}
			if s.operation == killed {
				_ = c.processes[leader].Cmd.Process.Kill()
			}
		})
	}
	partial := slices.Contains(cuts, s)
	defer at(0, func(a, b int) bool { return !partial || a != 0 || b != 4 || s.joined(a, b) }).Stop()
	defer at(cutBefore, s.joined).Stop()
	defer at(cutFor, func(int, int) bool { return true }).Stop()
	all, err := c.order(orders, beforeCut+observed+patience)
	if err != nil {
		return f, err
	}
	for place := range s.clients {
		f[byPlace+place] = ms(gap(all[node(place)].Acks, began, began.Add(observed)))
	}
	f[longest] = slices.Max(f[byPlace:])
	return f, nil
}

// gap returns the longest interval between acknowledgements, from the last one before cut until
// end.
func gap(acks []time.Time, cut, end time.Time) (longest time.Duration) {
	last := cut.Add(-beforeCut)
	for _, at := range append(acks, end) {
		if at.After(end) {
			at = end
		}
		if at.After(cut) {
			longest = max(longest, at.Sub(last))
		}
		last = at
	}
	return longest
}

// putOn puts new keys for the given duration, ignoring errors, and returns the time of each
// acknowledgement.
func putOn(n node, number int, long time.Duration) (acks []time.Time) {
	ctx, cancel := context.WithTimeout(context.Background(), long)
	defer cancel()
	for i := 0; ctx.Err() == nil; i++ {
		one, done := context.WithTimeout(ctx, 100*time.Millisecond)
		_, err := n.Put(one, fmt.Sprintf("%d/%d", number, i), "1")
		done()
		if err == nil {
			acks = append(acks, time.Now())
		}
		time.Sleep(5 * time.Millisecond)
	}
	return acks
}
