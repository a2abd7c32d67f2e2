package main

import (
	"fmt"
	"strings"
)

func typedBudgets() []budget {
	rateBeside := func(operation, store, reference string, limit float64) budget {
		return budget{"typed: " + operation + ", calls/s", typedScenario(operation), rate, new(typedScenario(reference)), limit, store}
	}
	return []budget{
		rateBeside(readSmall, protoName, readSmall, 1.2),
		rateBeside(readStructs, protoName, readStructs, 1.2),
		rateBeside(activation, protoName, activation, 0.5),
		{"typed: live memory per entity, KB", typedScenario(footprint), liveKB, nil, 8, ""},
		{"typed: syncs per call of a hot entity with Batch", typedScenario(hotBatched), syncsPerCall, nil, 0.1, ""},
		rateBeside(saveStructs, ours, saveBytes, 0.7),
	}
}

const typedColumns = "| operation | system | calls/s | median, µs | p99, µs | CPU, µs | allocations | syncs per call | live, KB | resident, KB |"

func (s summary) typedRow(b *strings.Builder, of scenario, c contender) {
	s.sparseRow(b, of, c, rate, p50, p99, cpu, allocations, syncsPerCall, liveKB, residentKB)
}

// A typedComparison is a row of the summary: a figure of PaxosKV, beside that of a reference
// operation in a store.
type typedComparison struct {
	name, operation          string
	metric                   int
	beside, store, reference string
}

var typedComparisons = []typedComparison{
	{"Reads/s, state of 16 B", readSmall, rate, protoName, protoName, readSmall},
	{"The same with `Handle`", unchangedSmall, rate, protoName, protoName, readSmall},
	{"Reads/s, 4 KB of structs", readStructs, rate, protoName, protoName, readStructs},
	{"The same with `Handle`", unchangedStructs, rate, protoName, protoName, readStructs},
	{"Activations/s", activation, rate, protoName, protoName, activation},
	{"Live memory per running entity, KB", footprint, liveKB, protoName, protoName, footprint},
	{"Saves/s, 4 KB of structs", saveStructs, rate, "4 KB of bytes", ours, saveBytes},
	{"Saving calls/s of one entity on disk, with `Batch`", hotBatched, rate, "without `Batch`", oursDisk, hotAlone},
	{"Its syncs per call and member", hotBatched, syncsPerCall, "without `Batch`", oursDisk, hotAlone},
}

// TypedSummary returns the rows of the summary of the typed scenarios.
func (s summary) TypedSummary() string {
	var b strings.Builder
	for _, c := range typedComparisons {
		own, of, reference := typedWorkloadOf(c.operation).stores[0], typedScenario(c.operation), typedScenario(c.reference)
		ratios := s.results.multiples(own, of, c.store, reference, c.metric)
		fmt.Fprintf(&b, "| %s | %s | %s | %s | %s |\n", c.name, s.withSpread(own, headline{of, c.metric}),
			c.beside, s.withSpread(c.store, headline{reference, c.metric}), formatSpread(ratios, short))
	}
	return b.String()
}
