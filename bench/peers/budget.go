package main

import (
	"cmp"
	"fmt"
	"slices"
)

// A budget is a performance target for PaxosKV: an absolute value, or a multiple of another result
// in the same round.
type budget struct {
	name   string
	of     scenario
	metric int
	base   *scenario // the scenario of that result; nil if limit is absolute
	limit  float64
	// against is the store of that result; empty for the baseline. A persistent one selects
	// persistent PaxosKV.
	against string
}

var (
	onePut        = scenario{put, 1, atLeader, here}
	otherPut      = scenario{put, 1, atFollower, here}
	manyPuts      = scenario{put, 64, atLeader, here}
	oneRead       = scenario{read, 1, atLeader, here}
	manyReads     = scenario{read, 64, atLeader, here}
	localRead     = scenario{local, 1, atLeader, here}
	oneTied       = scenario{tied, 1, atLeader, here}
	manyTied      = scenario{tied, 64, atLeader, here}
	oneDelete     = scenario{deleted, 1, atLeader, here}
	manyDeletes   = scenario{deleted, 64, atLeader, here}
	oneExit       = scenario{exited, 1, atLeader, here}
	manyExits     = scenario{exited, 64, atLeader, here}
	manyLargePuts = scenario{largePut, 64, atLeader, here}
)

var budgets = append([]budget{
	{"put, 1 client, median µs", onePut, p50, &onePut, 1.6, ""},
	{"put, 1 client on the second node, median µs", otherPut, p50, &onePut, 1.6, ""},
	{"puts/s, 64 clients", manyPuts, rate, &manyPuts, 0.7, ""},
	{"puts/s, 64 clients, beside hashicorp/raft", manyPuts, rate, &manyPuts, 1.2, raftName},
	{"puts with Delete/s, 64 clients", manyDeletes, rate, &manyDeletes, 1.2, raftName},
	{"puts/s with five members, 64 clients", manyPutsOfFive, rate, &manyPutsOfFive, 2, raftName},
	{"listing by prefix, 1 client, median µs", oneListing, p50, &oneListing, 1, etcdName},
	{"listings by prefix/s, 64 clients", manyListings, rate, &manyListings, 1, etcdName},
	{"CPU per put, 64 clients, µs", manyPuts, cpu, &manyPuts, 1.5, ""},
	{"allocations per put", onePut, allocations, nil, 12, ""},
	{"read of a permanent key, median µs", localRead, p50, nil, 0.25, ""},
	{"read of a tied key, median µs", oneRead, p50, &onePut, 1.5, ""},
	{"reads/s of tied keys, 64 clients", manyReads, rate, &manyReads, 0.6, ""},
	{"allocations per read of a tied key", oneRead, allocations, nil, 8, ""},
	{"put tied to a new process, median µs", oneTied, p50, &onePut, 2, ""},
	{"puts/s tied to new processes, 64 clients", manyTied, rate, nil, 30_000, ""},
	{"erasure after a process exit, median µs", oneExit, p50, &oneDelete, 2, ""},
	{"puts with erasures/s, 64 clients", manyExits, rate, nil, 30_000, ""},
	{"swap, 1 client, median µs", oneSwap, p50, &onePut, 1.3, ours},
	{"increments/s of one key, 60 clients", manyIncrements, rate, &manyIncrements, 1, etcdName},
	{"increments of one key: smallest share of a node, in equal shares", manyIncrements, share, nil, 0.5, ""},
	{"heap growth during 100,000 updates, MB", manyUpdates, growth, nil, 0.5, ""},
	{"registering 10,000 names from an Erlang node, s", bootNames, seconds, nil, 3, ""},
	{"errors among those registrations", bootNames, failed, nil, 0, ""},
	{"starting 10,000 Elixir agents under via names, s", bootAgents, seconds, nil, 2, ""},
	{"erasing 20,000 keys of a killed node, s", someOrphans, seconds, nil, 0.3, ""},
	{"erasing 200,000 keys of a killed node, s", manyOrphans, seconds, nil, 2.8, ""},
	{"puts during those erasures, median µs", manyOrphans, p50, nil, 500, ""},
	{"puts during those erasures, p99 µs", manyOrphans, p99, nil, 20_000, ""},
	{"erasing 200,000 keys of a killed node on disk, s", manyOrphans, seconds, &manyOrphans, 1, etcdDisk},
	{"erasing 200,000 such keys of 4 KiB, s", manyLargeOrphans, seconds, &manyLargeOrphans, 1, etcdDisk},
	{"heap per new mutable key, B", manyMutable, newKeyBytes, &manyMutable, 1, etcdName},
	{"heap per changed mutable key, B", manyMutable, changedKeyBytes, &manyMutable, 1, etcdName},
	{"heap per new mutable key on disk, B", manyMutable, newKeyBytes, &manyMutable, 1, etcdDisk},
	{"heap per changed mutable key on disk, B", manyMutable, changedKeyBytes, &manyMutable, 1, etcdDisk},
	{"put on disk, 1 client, median µs", onePut, p50, &onePut, 1, etcdDisk},
	{"puts/s of 4 KiB on disk, 64 clients", manyLargePuts, rate, &manyLargePuts, 2, etcdDisk},
	{"merging a million keys after a restart, s", aMillion, seconds, nil, 10, ""},
	{"longest put during that merge, ms", aMillion, longest, nil, 50, ""},
	{"put at 50 ms RTT, 1 client, median ms", farPut, p50ms, nil, 55, ""},
	{"put at 50 ms RTT, slowest region, median ms", regionalPut, slowestRegion, nil, 55, ""},
	{"read at 50 ms RTT, slowest region, median ms", regionalRead, slowestRegion, nil, 55, ""},
	{"put at 50 ms RTT, five members, median ms", putOfFive, p50ms, nil, 60, ""},
	{"put at 50 ms RTT, one of five members down, median ms", putOneDown, p50ms, nil, 60, ""},
	{"put at 50 ms RTT, two of five members down, median ms", putTwoDown, p50ms, nil, 105, ""},
	{"puts/s at 50 ms RTT, 1,000 clients", farPuts, rate, nil, 20_000, ""},
	{"leader failover at 50 ms RTT, process exit, ms", farEnded, p50ms, nil, 80, ""},
	{"leader failover at 50 ms RTT, killed node, ms", farLost, p50ms, nil, 80, ""},
	{"longest time without a put, one of three isolated, ms", losses[0], longest, nil, 50, ""},
	{"longest time without a put, one of five isolated, ms", fiveLosses[0], longest, &losses[0], 1.2, ours},
	{"longest time without a put, one of three killed, ms", losses[1], longest, nil, 50, ""},
	{"longest time without a put, one of five killed, ms", fiveLosses[1], longest, &losses[1], 1.2, ours},
	{"longest time without a put, quorum loss, ms", cuts[0], longest, nil, 50, ""},
	{"longest time without a put, constrained election, ms", cuts[1], longest, nil, 50, ""},
	{"longest time without a put, chained, ms", cuts[2], longest, nil, 50, ""},
	{"one lock, 6 clients: smallest share of a node, in equal shares", fewWaiters, share, nil, 0.5, ""},
	{"one lock, 6 clients: most acquisitions during one wait, per client", fewWaiters, passedRounds, nil, 3, ""},
	{"one lock, 63 clients: smallest share of a node, in equal shares", manyWaiters, share, nil, 0.5, ""},
	{"one lock, 63 clients: most acquisitions during one wait, per client", manyWaiters, passedRounds, nil, 3, ""},
	{"one lock, 6 clients that hold it for 1 ms: smallest share of a node, in equal shares", fewHolders, share, nil, 0.5, ""},
	{"one lock, 6 clients that hold it for 1 ms: most acquisitions during one wait, per client", fewHolders, passedRounds, nil, 3, ""},
	{"warm remote call of an entity, in calls by pid", entityCall, ratio, nil, 1.3, ""},
	{"store operations per warm call", entityCall, storeOperations, nil, 0, ""},
	{"store operations per save", entitySave, storeOperations, nil, 1, ""},
	{"10,000 entities run again after a kill, s", someRestarted, seconds, nil, 5, ""},
	{"100,000 entities run again after a kill, s", manyRestarted, seconds, &someRestarted, 15, ours},
	{"moving 10,000 entities back to a restarted node, s", someMovedBack, seconds, nil, 2, ""},
	{"failed calls of entities during a rolling deploy", rollingDeploy, failed, nil, 0, ""},
	{"100,000 entities run again after a kill, absolute, s", manyRestarted, seconds, nil, 10, ""},
	{"successes at twice an entity's capacity, % of the capacity", entityOverload, percent, nil, 80, ""},
	{"failed good calls beside a crashing caller", entityCrashes, failed, nil, 0, ""},
	{"store reads of a failover, 100,000 finished entities", manyFinished, failoverReads, &noneFinished, 2, ours},
	// The reads of a start race with the moves, and vary too much for a ratio. The running entities
	// explain two each: a hint and a record.
	{"store reads of a host's start, 100,000 finished entities", manyFinished, startReads, nil, 2 * warmEntities, ""},
	{"idle CPU without garbage collection, a million pending alarms, ms/s", manyPending, idleCPU, &nonePending, 1.5, ours},
	{"1,000 simultaneous alarms, % within 1 s", alarmBurst, percent, nil, 99, ""},
}, slices.Concat(httpBudgets(), transactionBudgets(), memberBudgets(), storageBudgets, typedBudgets())...)

// stores returns the names of the measured store and of its reference.
func (b budget) stores() (own, other string) {
	if b.of.at == ofTyped {
		return typedWorkloadOf(b.of.operation).stores[0], b.against
	}
	if b.against == etcdDisk || b.of.changesMembers() || b.of.at == ofStorage {
		return oursDisk, b.against
	}
	return ours, cmp.Or(b.against, baselineName)
}

// reference describes what a relative budget is a multiple of.
func (b budget) reference() string {
	switch {
	case b.against == "" && *b.base != b.of.baseline():
		return fmt.Sprintf("the baseline (%v)", *b.base)
	case b.against == "":
		return "the baseline"
	case b.against == oursDisk:
		return fmt.Sprintf("that of %s: %s", b.base.at, b.base.operation)
	case b.against != ours:
		return b.against
	case b.of.at == ofEntities && b.base.clients == 0:
		return "that with none"
	case b.of.at == ofEntities:
		return fmt.Sprintf("that of %d", b.base.clients)
	case b.of.at == ofTyped:
		return "a " + b.base.operation
	case b.of.at == inPart:
		return "that of three members"
	}
	return "a put"
}

// better reports whether a is a better value of the metric than b.
func better(metric int, a, b float64) bool {
	if metric == rate || metric == share || metric == percent {
		return a > b
	}
	return a < b
}

// measured returns the result in the unit of the budget. Failures are those of the worst round.
func (b budget) measured(r *results) float64 {
	own, other := b.stores()
	if b.metric == failed {
		return r.highest(own, b.of, failed)
	}
	if b.base == nil {
		return r.value(own, b.of, b.metric)
	}
	return r.multiple(own, b.of, other, *b.base, b.metric)
}
