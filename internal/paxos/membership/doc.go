// Package membership implements the reconfiguration protocol of one node: bootstrap, replacement of
// members, handover at a clean stop, resize, recovery from the loss of a quorum, state transfer
// (merge) and the detection of rolled-back data directories. It also tracks the peers and selects
// relays. Member is a deterministic state machine; package machine composes it with the acceptor
// and the proposer.
package membership
