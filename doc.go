// Package paxoskv is a leaderless, linearizable key-value store for cluster coordination: leader
// election, distributed locks, name registration and configuration. Go programs embed it, and Erlang
// and Elixir nodes connect to it over Erlang distribution. Each key has its own Paxos instance.
//
//	kv, err := paxoskv.Start(ctx, "a@10.0.0.1", paxoskv.Join("b@10.0.0.2", "c@10.0.0.3"))
//	...
//	err = kv.Campaign(ctx, "leader", func(ctx context.Context, token uint64) error {
//		return work(ctx, token) // ctx is canceled as soon as leadership is uncertain
//	})
//
// The first value of a key wins, and [Store.Put] returns that value on every node. A key can be tied to
// a session, a process, a node, another key or a deadline. It is then erased when its process exits, its
// node stops, the other key is erased or the deadline passes, and can be put again. A key that is tied or
// [Mutable] can be changed by [Store.Swap], [Store.Update], [Store.Renew] and [Store.Delete]; any other
// key is permanent. Keys and values are arbitrary Erlang terms; package
// [github.com/paxoskv/paxoskv/term] describes their Go forms.
//
// # Guarantees
//
//   - The history of puts, gets, swaps and erasures of a key is linearizable. The only exception is a read
//     with [Stale], whose result is marked.
//   - Transactions on several keys, by [Store.Txn] and [Store.Transact], are strictly serializable.
//   - A permanent entry is erased only when its bucket is emptied, and a mutable one also by [Store.Delete].
//     A tied entry is also erased by [Store.Release], when one of its ties is gone, or when a quorum of
//     members has lost the connection to the node of a tie.
//   - The [Rev] of a key only increases, and so does its fencing token.
//   - Waiters acquire a lock approximately in order of arrival.
//   - Every call returns when its context is canceled. Without a quorum, Put waits until then.
//
// # Limits
//
//   - Progress requires a quorum: more than half of the cluster's size.
//   - All keys must fit in memory. They survive as long as a quorum of members keeps running, and with
//     [DataDir] they survive any restart.
//   - After a key is erased, its previous holder may briefly believe that it still holds the key. Pass
//     the fencing token to the protected resource, which must reject any token lower than the highest
//     it has seen.
//
// The package-level functions, such as [Put] and [Get], use the [Default] store. A program that has its
// own ergo node runs package [github.com/paxoskv/paxoskv/app] on it and calls [Of].
// The repository's docs/guarantees.md defines the terms and has the full guarantees.
package paxoskv
