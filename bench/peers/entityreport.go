package main

import (
	"fmt"
	"strings"
)

// EntityTables returns the results of the entity scenarios.
func (s summary) EntityTables() string {
	return s.entityTable("operation | median, µs | p99, µs | reference | its median, µs | ratio | store operations each",
		entityCall, entitySave) +
		s.entityTable("entities | per node | duration, s | calls | failed calls | median call, ms | longest call, ms",
			someRestarted, manyRestarted, someMovedBack, rollingDeploy) +
		s.entityTable("overload | capacity, calls/s | successes/s | % of the capacity | failed calls | applied although failed",
			entityOverload) +
		s.entityTable("good calls | crashes | succeeded | failed | median call, ms | longest call, ms", entityCrashes) +
		s.entityTable("finished entities | store reads of a failover | of a host's start | of an index repair",
			noneFinished, manyFinished) +
		s.entityTable("pending alarms | idle CPU, ms/s | with periodic garbage collection | live heaps, MB",
			nonePending, manyPending) +
		s.entityTable("simultaneous alarms | % within 1 s | median delay, ms | p99, ms | longest, ms", alarmBurst)
}

// entityTable has a row for each scenario with a result. The others were skipped, or have failed.
func (s summary) entityTable(columns string, some ...scenario) string {
	var rows strings.Builder
	for _, of := range some {
		if len(s.results.of(ours, of)) > 0 {
			fmt.Fprintf(&rows, "| %s |\n", strings.Join(s.entityCells(of), " | "))
		}
	}
	return markdownTable("| "+columns+" |", rows.String())
}

func (s summary) entityCells(of scenario) []string {
	figure := func(metric int) string { return s.figure(ours, of, metric) }
	name, size, failures := of.operation, fmt.Sprint(of.clients), s.worst(of, failed)
	switch of.operation {
	case warmCall, oneSave:
		reference := map[string]string{warmCall: callByPID, oneSave: swapValue}[of.operation]
		return []string{name, figure(p50), figure(p99), reference, figure(referenceP50), figure(ratio) + "×", figure(storeOperations)}
	case deployed:
		return []string{name, size, figure(seconds), figure(succeeded), failures, figure(p50ms), figure(longest)}
	case overloaded:
		return []string{name, figure(capacity), figure(rate), figure(percent), failures, s.worst(of, appliedFailures)}
	case besideCrashes:
		return []string{name, figure(crashes), figure(succeeded), failures, figure(p50ms), figure(longest)}
	case besideFinished:
		return []string{size, figure(failoverReads), figure(startReads), figure(repairReads)}
	case idling:
		return []string{size, figure(idleCPU), figure(idleCPUWithGC), figure(heap)}
	case firedTogether:
		return []string{size, figure(percent), figure(p50ms), figure(p99ms), figure(longest)}
	}
	return []string{name, size, figure(seconds), "", "", "", ""}
}

// worst formats a count of failures in the round that has the most.
func (s summary) worst(of scenario, metric int) string {
	return short(s.results.highest(ours, of, metric))
}

// EntitySummary returns the rows of the summary of the entity scenarios.
func (s summary) EntitySummary() string {
	var b strings.Builder
	row := func(of scenario, name, format string, figures ...any) {
		if len(s.results.of(ours, of)) > 0 {
			fmt.Fprintf(&b, "| %s | %s |\n", name, fmt.Sprintf(format, figures...))
		}
	}
	figure := func(of scenario, metric int) string { return s.withSpread(ours, headline{of, metric}) }
	row(entityCall, "Median remote call by id", "%s µs, %s times a call by pid", figure(entityCall, p50), figure(entityCall, ratio))
	row(entitySave, "Median save", "%s µs, %s times a swap", figure(entitySave, p50), figure(entitySave, ratio))
	row(someRestarted, "10,000 entities of a killed node run again", "%s s", figure(someRestarted, seconds))
	row(manyRestarted, "100,000 entities of a killed node run again", "%s s, measured once", figure(manyRestarted, seconds))
	row(someMovedBack, "10,000 entities move back to a restarted node", "%s s", figure(someMovedBack, seconds))
	row(rollingDeploy, "Failed calls during a rolling deploy", "%s of %s", s.worst(rollingDeploy, failed), s.figure(ours, rollingDeploy, succeeded))
	row(entityOverload, "Successes at twice an entity's capacity", "%s %% of the capacity", figure(entityOverload, percent))
	row(entityCrashes, "Good calls beside a crashing caller", "%s failed, %s succeeded",
		s.worst(entityCrashes, failed), s.figure(ours, entityCrashes, succeeded))
	row(manyFinished, "Store reads of a failover with 100,000 finished entities", "%s, against %s with none",
		s.figure(ours, manyFinished, failoverReads), s.figure(ours, noneFinished, failoverReads))
	idleRow := func(name string, metric int) {
		row(manyPending, name, "%s ms/s, against %s with none", s.figure(ours, manyPending, metric), s.figure(ours, nonePending, metric))
	}
	idleRow("Idle CPU time with a million pending alarms, without garbage collection", idleCPU)
	idleRow("The same with Go's periodic garbage collection", idleCPUWithGC)
	row(alarmBurst, "1,000 simultaneous alarms", "%s %% within 1 s, p99 delay %s ms",
		figure(alarmBurst, percent), figure(alarmBurst, p99ms))
	return b.String()
}
