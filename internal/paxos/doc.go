// Package paxos defines the types of the protocol: ballots, entries, configurations, messages and
// outputs. Each key is a register that is decided by its own Basic Paxos instance [Lamport, Paxos
// Made Simple, 2001] and erased by choosing a tombstone. A chain of configurations, each decided by
// one Paxos instance, lists the members that vote.
//
// The subpackages acceptor, proposer and membership implement the roles, and machine combines them
// into one node. ties detects that the owner of an entry is gone, transfer copies records between
// nodes, and capacity accounts for their size. observer adds what follows the entries: watches
// (watch), the confirmations of holders (confirm) and the turns of lock waiters (lockqueue).
//
// All are deterministic state machines without I/O: they take messages and observations as inputs,
// and append messages, results, writes and timers to an Output. The model checker, the simulator
// and the golden scenarios in tests/ rely on that determinism. A decision of the protocol belongs
// here. These packages import only base/containers.
//
// docs/internals/protocol.md defines the terms and states the rules. A quorum of N seats is N/2 +
// 1. Votes are counted by member ID, so a duplicated reply counts once.
//
// The protocol differs from Paxos Made Simple in four ways:
//
//   - A round may propose a successor of the entry that it found in phase 1, as in CASPaxos.
//   - A round that finds its entry already chosen in phase 1 skips phase 2.
//   - Acceptors do not notify learners. The proposer that counted the votes notifies the members.
//   - There is no distinguished proposer. Permits resolve contention.
//
// # Checks of the invariants
//
// The numbers are those of docs/internals/protocol.md. Functions are checks of the model checker
// (tests/explore), and quoted texts are violations that the simulator (tests/sim) reports.
// tests/mutants verifies that both detect broken rules.
//
//  1. A ballot carries one entry: "a ballot used again", "two entries at one ballot".
//  2. Promises are kept, and an entry that a promise reported stays until a later one is accepted:
//     "a promise fell", "a promise that is not kept".
//  3. Agreement: checkChain, checkProposal, "agreement".
//  4. Linearizability, and only chosen entries are announced as chosen: checkResult, checkEnding,
//     checkEndings, "not linearizable", "an answer that was not chosen", "chosen without a quorum
//     of votes", "a copy passed off as a vote".
//  5. A write takes effect at most once: checkChain, checkSwaps, "one put took effect twice", "a
//     put took effect after it returned another value".
//  6. A settled change stays settled: checkSettled.
//  7. No spurious erasure; an erasure affects only the tenure that it names, and a swap or delete
//     only the rev: checkErasure, checkProposal, checkSwap, "erased without cause", "erased by too
//     few clocks", "suspected without cause", "a swap that nobody requested".
//  8. Collection needs every member but the placeholders: "collected before all hold it". The model
//     checker's runs with collects check invariants 3 to 5, and checkCollect that a dropped promise
//     is not taken for a collected tombstone.
//  9. An epoch has one configuration: "two configurations of one epoch", "a seat too many".
//  10. A holder is notified first: "an owner who was not told in time", "a holder confirmed after
//     the erasure".
//  11. Rollback detection: "a healthy member taken for rolled back", "a rolled-back member votes".
//     The model checker has no disks; machine/rollback_test.go has further cases.
//  12. A name returns only to its last holder: checkReclaims of the simulator.
//  13. A proven entry was chosen: checkQueries, "proven without being chosen".
//  14. One lost disk: "one lost disk loses a key".
//  15. Damage never counts as absence, and a value is lost only if all its reachable copies are:
//     checkLostProposal, checkLostResult, loseValues, "a failure in spite of an intact copy", "a
//     lost entry overwrites its value", "a permanent entry deleted without all members", "a member
//     with lost records votes", "a rejoin with too few intact members". The runs and schedules with
//     damage also check all other invariants.
//  16. Persistent data stays on its disks: checkBootstrap, checkSuccessor, "an in-memory node takes
//     a persistent seat", "a persistent node bootstraps again".
package paxos
