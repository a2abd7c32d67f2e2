// Package peers holds a node's connections to other nodes, with one outbox for each.
//
// A [Set] mirrors the connections of the ergo node. It batches the protocol messages for a peer
// into frames, and queues terms for the peer's processes. No send waits for the network: each queue
// is bounded in bytes, and a message that does not fit is dropped and counted. A [Transport] hides
// whether the node runs on package dist or on ergo's own network stack.
//
// The package knows nothing of the state machine and never calls the driver, so the driver may call
// it with its own locks held. Set.mu is taken before the lock of a link or an outbox.
package peers
