// Package entity runs one actor per id in a cluster of ergo, Erlang and Elixir nodes.
//
// An entity starts on its first request, on one of the nodes that host its [Kind]. It moves when a host joins, stops or
// fails, and takes its saved state along. Each run of it is an instance, and a stale instance can never overwrite the
// state of its successor.
//
// The actor is an ordinary gen.Server. It calls [Load] in Init, and [Save] before it acknowledges a change. Add
// [Kind.Host] to a supervisor on every node, after the store, and stop the node with paxoskv.Store.Close, which hands
// its entities over. docs/entities.md has the lifecycle, the guarantees and the limits.
//
// # Terms
//
// Requests, replies and state are converted by package term, also on the same node. So an actor receives a struct as a
// term.Map, and an integer as an int or int64. [Decode] converts a request back.
//
// # Errors
//
// After paxoskv.ErrIndeterminate, one instance may have handled the request, and after term.ErrMisfit one has. After any
// other error none has, so it is safe to repeat the request: [ErrUnavailable], [ErrStartFailed], [ErrIgnore],
// paxoskv.ErrBusy, paxoskv.ErrTooLarge, paxoskv.ErrBadTerm, and paxoskv.ErrClosed if this node runs no host of the kind.
// See docs/guarantees.md#after-an-indeterminate-change.
package entity
