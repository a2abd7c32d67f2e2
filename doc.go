// Package paxoskv is a key-value store inside your program. The programs of a cluster
// agree on its content: on who leads, who holds a lock, which configuration is valid. It
// is for Go, and for the Erlang and Elixir nodes beside it. Each key is decided by Paxos
// rounds of its own.
//
//	kv, err := paxoskv.Start(ctx, "a@10.0.0.1", paxoskv.Join("b@10.0.0.2", "c@10.0.0.3"))
//	...
//	err = kv.Campaign(ctx, "leader", func(ctx context.Context, token uint64) error {
//		return work(ctx, token) // ctx ends as soon as leadership is uncertain
//	})
//
// Put returns the one value that the cluster chose for the key, on every node: the first
// value wins, and stays. A key is permanent, unless it is tied to something: a session,
// a process, a node, another key, or a deadline. When that ends, the key is erased. Keys
// and values are any Erlang terms; package term says how to write them in Go.
//
// Guaranteed:
//
//   - The history of puts, gets and erasures of a key is linearizable. The only exception is a
//     read with Stale, whose result is marked.
//   - An entry without ties is erased only when its bucket is emptied. An entry with ties is also
//     erased by Release, when one of its ties has ended, or when a quorum of members has lost the
//     connection to the node of a tie.
//   - The Rev of a key only grows, and so does its Token.
//   - Every call returns when its context is canceled. Without a quorum, Put waits until then.
//
// Not guaranteed:
//
//   - Without a quorum (more than half of the cluster's size) nothing is decided.
//   - Records are in memory, unless DataDir keeps them on disk. In memory they survive as long
//     as a quorum of members keeps running; on disk they survive any restart.
//   - After a key was erased, its former owner may believe for a moment that it still has it. Pass
//     the Token to the resource that the key protects, which has to refuse a lower token than it
//     has seen.
//
// The functions Put, Get and so on use the store that this program runs. If your program
// has its own ergo node, run package app on it, and call Of.
package paxoskv
