// Package driver runs the state machine of one node (machine.Node). It serializes inputs, tracks
// pending calls, commits writes to the disk and passes outgoing messages to package peers. Package
// bucket defines what requests mean, and receives the results of the protocol through a Listener.
//
// The state is here rather than in the actors, because:
//
//   - an acceptor must keep its promises while its node runs, but an ergo supervisor restarts a
//     child without its state;
//   - a mailbox drops messages when it is full and costs more than a step of the protocol, and Go
//     callers, timers and local votes do not need one;
//   - an actor must never wait for the network, so messages are batched in an outbox per peer and
//     sent as one frame.
//
// Driver.mu protects the state machine and the pending calls, and Driver.state the cached view of
// the network. Other locks may be taken while Driver.mu is held, those of the outboxes last. Frames
// are written and callers are notified after it is released (see combiner.go). The exceptions are
// Monitor.Watch, the functions of a Scope, Listener.Recall, Listener.IsGeneration, and the notices
// for holders, waiters and subscribers (see notices.go).
package driver
