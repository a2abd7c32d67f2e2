// Package driver runs one node of the protocol (paxos.Node): it has the operations that are
// running, what was learned, and the disk. Package peers has its connections to the other nodes.
// The packages in actors have the rest of a request's life, such as its limits and ties.
//
// The state is here and not in the actors because
//
//   - an acceptor that crashes must not forget its promises while its node runs, but an ergo
//     supervisor restarts a child with nothing but its behaviour;
//   - a mailbox drops what does not fit, and costs more than a step of the protocol: Go
//     callers, timers and this node's own votes need no mailbox;
//   - an actor must never wait for the network: messages that are ready together wait in the
//     outbox of a peer, and are sent in one frame.
//
// Locks: Driver.mu protects the node of the protocol and its callers, Bucket.mu the roles of a
// bucket, Driver.state the rest. The other locks may be taken while Driver.mu is held, those of
// the outboxes last. Nothing is written or called back while Driver.mu is held (except
// Monitor.Watch): whoever drives the node (see driver.go) does so afterwards.
package driver
