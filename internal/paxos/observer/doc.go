// Package observer connects the three protocols that serve a node's clients to its machine.Node. It
// makes no decision itself. Each protocol has its own state, and uses only those before it in this
// list:
//
//   - Package watch turns chosen entries into events for subscribers.
//   - Package confirm notifies holders when they can no longer rely on their entries.
//   - Package lockqueue gives lock waiters their turns.
//
// Their results are in the paxos.Output: messages, reads, probes, notices and losses.
//
// Their timeouts run on the elapsed time, in milliseconds from any origin. Unlike the monotonic
// time of machine.Node, it advances while the process is paused, so that confirmations expire
// during a pause. The driver passes it to Inputs.SetElapsed.
package observer
