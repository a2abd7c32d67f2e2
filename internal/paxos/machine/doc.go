// Package machine composes the membership, acceptor and proposer of one node into a single
// deterministic state machine, Node. It adds timers, group commit and the scheduling of erasures.
// It performs no I/O and has no clock or goroutine: a driver supplies the inputs and carries out
// the outputs.
package machine
