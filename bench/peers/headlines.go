package main

import (
	"fmt"
	"slices"
	"strings"
)

// This file has the figures of performance.md and README.md. Each has its spread beside it.

// The lock scenarios of the summary.
var oneLock, manyLocks = scenario{freeLock, 1, atLeader, here}, scenario{freeLock, 64, atLeader, here}

// A headline is one metric of a scenario.
type headline struct {
	of     scenario
	metric int
}

// headlines has the figures by the names that the templates use.
var headlines = map[string]headline{
	"put":                   {onePut, p50},
	"read":                  {oneRead, p50},
	"swap":                  {oneSwap, p50},
	"lock":                  {oneLock, p50},
	"puts":                  {manyPuts, rate},
	"permanent read":        {localRead, p50},
	"deletes":               {manyDeletes, rate},
	"large puts":            {manyLargePuts, rate},
	"listing":               {oneListing, p50},
	"listings":              {manyListings, rate},
	"new key":               {manyMutable, newKeyBytes},
	"changed key":           {manyMutable, changedKeyBytes},
	"put, region 1":         {regionalPut, byPlace},
	"put, region 2":         {regionalPut, byPlace + 1},
	"put, region 3":         {regionalPut, byPlace + 2},
	"read, region 1":        {regionalRead, byPlace},
	"read, region 2":        {regionalRead, byPlace + 1},
	"read, region 3":        {regionalRead, byPlace + 2},
	"mass erasure":          {manyOrphans, seconds},
	"puts meanwhile":        {manyOrphans, p50},
	"slow puts meanwhile":   {manyOrphans, p99},
	"longest put meanwhile": {manyOrphans, longest},
	"stored puts":           {storedPuts, rate},
	"cold gets":             {coldGets, rate},
	"memory with data":      {overwrites, anonymousMB},
	"disk with data":        {overwrites, diskMB},
	"restart":               {storedRestart, seconds},
	"replacement":           {storedReplacement, seconds},
	"watch":                 {manyWatchers, p50},
	"far put":               {farPut, p50ms},
	"far put of five":       {putOfFive, p50ms},
	"far puts of five":      {putsOfFive, rate},
	"far put, two down":     {putTwoDown, p50ms},
	"puts of five":          {manyPutsOfFive, rate},
	"erasure":               {someOrphans, seconds},
	"erasure of five":       {fiveOrphans, seconds},
	"isolated":              {losses[0], longest},
	"killed":                {losses[1], longest},
	"isolated of five":      {fiveLosses[0], longest},
	"killed of five":        {fiveLosses[1], longest},
	"quorum loss":           {cuts[0], longest},
	"constrained":           {cuts[1], longest},
	"chained":               {cuts[2], longest},
}

func headlineNamed(name string) (headline, error) {
	h, ok := headlines[name]
	if !ok {
		return h, fmt.Errorf("there is no figure %q", name)
	}
	return h, nil
}

// withSpread formats a figure of a store with formatSpread.
func (s summary) withSpread(store string, h headline) string {
	var all []float64
	for _, r := range s.results.of(store, h.of) {
		all = append(all, r.Figures[h.metric])
	}
	if h.of.at == inPart {
		return formatSpread(all, outage)
	}
	if h.of.operation == orphans && h.metric == seconds {
		return formatSpread(all, s.limitedDuration)
	}
	return formatSpread(all, short)
}

// formatSpread formats the median of the rounds, and after it the lowest and the highest result
// unless they are the same. It returns a dash if there is no result.
func formatSpread(all []float64, format func(float64) string) string {
	if len(all) == 0 {
		return "–"
	}
	middle, lowest, highest := format(median(all)), format(slices.Min(all)), format(slices.Max(all))
	if lowest == highest {
		return middle
	}
	return fmt.Sprintf("%s (%s–%s)", middle, lowest, highest)
}

// Ours returns a figure of in-memory PaxosKV.
func (s summary) Ours(name string) (string, error) {
	h, err := headlineNamed(name)
	return s.withSpread(ours, h), err
}

// StoredMB returns the size of the data in the storage scenarios.
func (s summary) StoredMB() string { return s.figure(oursDisk, storedPuts, dataMB) }

// Rows returns the rows of a table with the named figures as columns, for each store that runs the
// first of them. The persistent stores come first, because users deploy those.
func (s summary) Rows(names ...string) (string, error) {
	persistent, err := s.PersistentRows(names...)
	if err != nil {
		return "", err
	}
	inMemory, err := s.InMemoryRows(names...)
	return persistent + inMemory, err
}

// PersistentRows is Rows for the persistent stores.
func (s summary) PersistentRows(names ...string) (string, error) { return s.headlineRows(true, names) }

// InMemoryRows is Rows for the in-memory stores.
func (s summary) InMemoryRows(names ...string) (string, error) { return s.headlineRows(false, names) }

func (s summary) headlineRows(onDisk bool, names []string) (string, error) {
	var columns []headline
	for _, name := range names {
		h, err := headlineNamed(name)
		if err != nil {
			return "", err
		}
		columns = append(columns, h)
	}
	var b strings.Builder
	for _, c := range s.results.compared() {
		if c.disk != onDisk || !c.does(columns[0].of) {
			continue
		}
		fmt.Fprintf(&b, "| %s |", c.name)
		for _, h := range columns {
			fmt.Fprintf(&b, " %s |", s.withSpread(c.name, h))
		}
		b.WriteString("\n")
	}
	return b.String(), nil
}
