// Package node groups what runs the pure core on a machine: its input queue, timers and admission
// control (driver), the data directory (disk), connections (peers), the wire and disk encodings
// (codec), and the measurement of clocks, memory and operations (clocks, memory, tracing).
//
// These packages do the I/O, and make no decision of the protocol: paxos/machine forms the batches
// of a group commit, driver decides when to write one, and disk syncs it. They may import the
// groups paxos and base.
package node
