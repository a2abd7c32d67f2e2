package main

// A budget is a performance target for PaxosKV: an absolute value, or a multiple of the baseline's result in the
// same run.
type budget struct {
	name   string
	of     scenario
	metric int
	floor  *scenario // the baseline scenario; nil if limit is absolute
	limit  float64
	// disk selects persistent PaxosKV, which is compared with etcd instead of the baseline.
	disk bool
}

var (
	onePut    = scenario{put, 1, atLeader, here}
	otherPut  = scenario{put, 1, atFollower, here}
	manyPuts  = scenario{put, 64, atLeader, here}
	oneRead   = scenario{read, 1, atLeader, here}
	manyReads = scenario{read, 64, atLeader, here}
	localRead = scenario{local, 1, atLeader, here}
	oneTied   = scenario{tied, 1, atLeader, here}
	manyTied  = scenario{tied, 64, atLeader, here}
	oneErase  = scenario{erase, 1, atLeader, here}
	manyErase = scenario{erase, 64, atLeader, here}
)

var budgets = []budget{
	{"put, 1 client, p50 in us", onePut, p50, &onePut, 1.6, false},
	{"put, 1 client on another node, p50 in us", otherPut, p50, &onePut, 1.6, false},
	{"puts/s, 64 clients", manyPuts, rate, &manyPuts, 0.7, false},
	{"CPU for a put, 64 clients, in us", manyPuts, cpu, &manyPuts, 1.5, false},
	{"allocations for a put", onePut, allocations, nil, 12, false},
	{"read of a key that stays, p50 in us", localRead, p50, nil, 0.25, false},
	{"linearizable read of a key that may go, p50 in us", oneRead, p50, &onePut, 1.5, false},
	{"such reads/s, 64 clients", manyReads, rate, &manyReads, 0.6, false},
	{"allocations for such a read", oneRead, allocations, nil, 8, false},
	{"put tied to a process of its own, p50 in us", oneTied, p50, &onePut, 2, false},
	{"such puts/s, 64 clients", manyTied, rate, nil, 30_000, false},
	{"erasure after the end of the process, p50 in us", oneErase, p50, &oneErase, 2, false},
	{"such puts with their erasures/s, 64 clients", manyErase, rate, nil, 30_000, false},
	{"swap, 1 client, p50 in us", oneSwap, p50, &onePut, 1.3, false},
	{"increments of one key/s, 60 clients", manyIncrements, rate, &manyIncrements, 1, false},
	{"the least that a node made of them, in equal shares", manyIncrements, share, nil, 0.5, false},
	{"growth of memory during a million updates, MB", manyUpdates, growth, nil, 1, false},
	{"10,000 names at once from an Erlang node, s", bootNames, seconds, nil, 3, false},
	{"of them in an error", bootNames, failed, nil, 0, false},
	{"20,000 keys end with their node, s", someOrphans, seconds, nil, 0.3, false},
	{"200,000 keys end with their node, s", manyOrphans, seconds, nil, 2.8, false},
	{"puts of others meanwhile, p50 in us", manyOrphans, p50, nil, 500, false},
	{"puts of others meanwhile, p99 in us", manyOrphans, p99, nil, 20_000, false},
	{"put on disk, 1 client, p50 in us", onePut, p50, &onePut, 1, true},
	{"a million keys copied by a node that starts again, s", aMillion, seconds, nil, 10, false},
	{"longest put of others meanwhile, ms", aMillion, longest, nil, 50, false},
	{"put 50 ms away, 1 client, p50 in ms", farPut, p50ms, nil, 55, false},
	{"the same with five members", putOfFive, p50ms, nil, 55, false},
	{"puts/s 50 ms away, 1,000 clients", farPuts, rate, nil, 20_000, false},
	{"next leader 50 ms away, after a process ended, ms", farEnded, p50ms, nil, 80, false},
	{"next leader 50 ms away, after a node was killed, ms", farLost, p50ms, nil, 80, false},
	{"longest time without a put, quorum loss, ms", cuts[0], longest, nil, 50, false},
	{"longest time without a put, constrained election, ms", cuts[1], longest, nil, 50, false},
	{"longest time without a put, chained, ms", cuts[2], longest, nil, 50, false},
}

// stores returns the names of the measured store and of its reference.
func (b budget) stores() (own, other string) {
	switch {
	case b.disk:
		return oursDisk, "etcd on disk"
	case b.of.operation == swap:
		return ours, ours
	case b.of.operation == increment:
		return ours, "etcd on tmpfs"
	}
	return ours, floorName
}

// reference describes what a relative budget is a multiple of.
func (b budget) reference() string {
	switch _, other := b.stores(); other {
	case floorName:
		return "the floor"
	case ours:
		return "a put"
	}
	return "etcd"
}

// better reports whether a is a better value of the metric than b.
func better(metric int, a, b float64) bool {
	if metric == rate || metric == share {
		return a > b
	}
	return a < b
}

// measured returns the result in the unit of the budget.
func (b budget) measured(r *results) float64 {
	own, other := b.stores()
	if b.floor == nil {
		return r.value(own, b.of, b.metric)
	}
	return r.multiple(own, b.of, other, *b.floor, b.metric)
}
