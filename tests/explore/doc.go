// Package explore is an explicit-state model checker for the real protocol core. It explores every
// behaviour within small bounds: three acceptors and up to four ballots on every change, and five
// or more on demand. The search is breadth-first, so it prints a shortest trace to a violation.
//
// For speed, node states and proposer inputs are interned as small numbers, and the real core runs
// only once for each pair of a state and an input. A system state is a few machine words. Without
// configuration changes the nodes are interchangeable, so symmetric states count as one.
//
// The model:
//
//   - Messages are never removed from the state, so loss, delay, duplication and reordering need no
//     steps of their own.
//   - Each ballot has its own proposer. Its operation is selected when it decides, because phase 1
//     is the same for all operations. The replies of a phase reach it together, because nothing is
//     observable until there are enough of them. Each is duplicated, and interleaved with messages
//     that it must ignore: from non-members, and of other epochs, clusters and ballots.
//   - A get or an erasure starts its round regardless of its query. Queries and surveys are
//     modelled by a separate reader.
//     A collector sends its query at the very start, and each acceptor replies at any time.
//   - In some runs an acceptor may drop a promise without an entry at any time (Run.Drop).
//   - Each reply may report a tie as holds, suspect or gone, so any round may find any entry
//     erasable. That covers all kinds of ties.
//   - In some runs, any promise may have a stub instead of its entry (Run.Stubs).
//   - In some runs an acceptor may lose the value of its vote at any time (Run.LoseValues), or a
//     member may rejoin without any part of its records (Run.LoseRecords).
//   - Some runs change the configuration (Run.Steps). Its Paxos instance is abstract: the next
//     configuration is chosen once a quorum of voting members has adopted the current one.
//   - Some of those have anti-entropy, standbys and online resizes (Run.Passes).
//   - Some vacate the seat of any member at any time: see vacancies.go.
//
// The checks in rules.go are independent of the core. They test these invariants of
// docs/internals/protocol.md:
//
//   - The chosen entries, in ballot order, form a chain.
//   - A result was the state of that chain at some moment during its operation, and only chosen
//     entries are announced as chosen.
//   - A write takes effect at most once, and a settled change stays settled.
//   - A swap or a delete replaces only the rev that it expects, and is that entry's only successor.
//   - A conditional put takes effect only if no entry has followed the state that it names.
//   - An entry is erased only if one round finds its tie gone, or suspected by a quorum. An erasure
//     affects no other rev.
//   - A lost entry is never returned as a value, never overwrites its value, and is re-accepted
//     only if no quorum can decide without one: see lostvalues.go.
//
// Provisional votes need four or five acceptors, and have a coarser model of their own: see
// wide.go.
//
// A third search has whole nodes, which start and stop with and without their data directories: see
// startups.go.
//
// The simulator covers the rest: how acceptors evaluate ties, repeated rounds within one operation
// (other than retried writes), permits, multiple keys, and the votes on configurations.
package explore
