// Package sim is a deterministic simulator for the protocol core. It runs clusters of machine.Node
// on a simulated network with simulated clocks and disks, injects faults, and checks safety and
// liveness. One seed determines the whole schedule, so a failure can be reproduced from its seed.
//
// A schedule has three phases:
//
//  1. One to five nodes bootstrap a cluster.
//  2. For a few seconds of simulated time, clients read and write while faults are injected.
//     Messages are lost, duplicated, delayed and reordered. Connections are blocked in one or both
//     directions. Nodes crash, restart with or without their state, pause, join and are replaced.
//     The cluster is resized, tied processes exit, and clocks jump.
//  3. All faults heal, and the cluster must make progress. It must then become quiet, and store
//     only live entries.
//
// The checks include the error table of docs/reference/errors.md: a definite failure changes
// nothing, no abandoned attempt takes effect after a definite result, and indeterminate changes are
// settled. The profile Holders assumes that every notification to a remote holder is lost. A
// Rollbacks schedule ends early if a rollback is beyond the limits of detection.
//
// The main files:
//
//   - options.go: Options has every rate and size of a schedule. Draw derives them from a seed and
//     a Profile.
//   - world.go, network.go, disk.go, incarnation.go: the environment of the core. An incarnation is
//     one run of a node.
//   - faults.go, clients.go: the faults and the workload.
//   - ties.go: the ground truth about ties, which no node has.
//   - watchers.go, events.go: clients that watch keys, and the checks of their events.
//   - owners.go, holders.go: clients that rely on their entries, and connections that time out.
//   - swaps.go: clients that swap and delete, and the witness's own account of tenures.
//   - locks.go: clients that take turns with a lock, and the checks of its queue.
//   - names.go: clients that reclaim a name, and the check that none returns after another holder.
//   - tokens.go: the client that raises all fencing tokens, and the check of later entries.
//   - txn*.go: clients that run package txn, and the checks of transactions. goroutines.go makes
//     their goroutines and timers deterministic.
//   - damage*.go: damaged values and lost records, and the checks of their repairs.
//   - vacancies.go, absences.go, turnover.go: long outages with little room, in which seats are
//     vacated, and the workload that deletes ever new keys.
//   - interruptions.go, changes.go, operator.go: runs without a drawn schedule, which interrupt a
//     change of membership at one step, and have an operator finish or undo it.
//   - lostdisks.go: the only cases in which one lost disk may cost more than a recovery.
//   - storages.go: the checks that a persistent cluster keeps its data on its disks.
//   - witness*.go: the safety checker. It sees every message, and determines independently which
//     entries were chosen, by which members, and what justified each erasure.
//   - history.go: the clients' results. Package linear checks their linearizability with two
//     independent checkers.
//   - progress.go, quiet.go, erasures.go: the liveness checks after the faults have healed.
//
// The checks of agreement and linearizability use only results, messages, loaded votes and the
// ground truth about ties. The simulator reads the state of the nodes for the checks of liveness,
// durability and rollbacks, and to keep the loss of state within the protocol's fault tolerance.
package sim
