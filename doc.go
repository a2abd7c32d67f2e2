// Package paxoskv is a leaderless, linearizable key-value store for cluster coordination: leader
// election, distributed locks, name registration and configuration. Go programs embed it, Erlang
// and Elixir nodes connect to it over Erlang distribution, and other languages use [HTTP]. Each key
// has its own Paxos instance.
//
//	store, err := paxoskv.Start(ctx, "a@10.0.0.1", paxoskv.Join("b@10.0.0.2", "c@10.0.0.3"),
//		paxoskv.DataDir("/var/lib/myapp"), paxoskv.Cookie(cookie), paxoskv.TLS(tlsConfig))
//	...
//	kv := store.Text()
//	_, err = kv.Set(ctx, "app/mode", "fast")
//	mode, err := paxoskv.As[string](kv.Get(ctx, "app/mode"))
//	err = kv.Campaign(ctx, "leader", func(ctx context.Context, token uint64) error {
//		return work(ctx, token) // ctx is canceled as soon as leadership is uncertain
//	})
//
// The keys of [Store.Text] are the same in every language. [Store.Set], [Store.Get], [Store.Range]
// and [Store.DeleteKey] write, read, list and erase them. [Store.Swap] and [Store.Update] change a
// key only if no other client has, and [Store.Txn] changes several keys atomically.
//
// A key can be tied to a session, a process, a node, another key or a deadline. It is then erased
// when its process exits, its node stops, the other key is erased or the deadline passes.
// [Store.Lock] and [Store.Campaign] are built on such keys.
//
// [Store.Put] is the primitive of Paxos: the first value of a key wins. That key is permanent,
// unless it is tied or [Mutable]. Keys and values may be any Erlang terms; package
// [github.com/paxoskv/paxoskv/term] describes their Go forms.
//
// The option [Entities] hosts the actors of package [github.com/paxoskv/paxoskv/entity], which have
// an id and a saved state.
//
// # Guarantees
//
//   - The history of puts, gets, swaps and erasures of a key is linearizable. The only exception is
//     a read with [Stale], whose result is marked.
//   - Transactions on several keys, by [Store.Txn] and [Store.Transact], are strictly serializable.
//   - A permanent entry is erased only when its bucket is emptied, and a mutable one also by a
//     delete. A tied entry is also erased by [Store.Release], when one of its ties is gone, or when
//     a quorum of members has lost the connection to the node of a tie.
//   - The [Rev] of a key only increases, and so does its fencing token.
//   - Waiters acquire a lock approximately in order of arrival.
//   - Every call returns when its context is canceled. Without a quorum, a write waits until then.
//
// # Limits
//
//   - Progress requires a quorum: more than half of the cluster's size.
//   - All keys must fit in memory, and without [DataDir] so must their values. They survive as long
//     as a quorum of members keeps running, and with DataDir they survive any restart.
//   - After a key is erased, its previous holder may briefly believe that it still holds the key.
//     Pass the fencing token to the protected resource, which must reject any that is lower than
//     the highest it has seen.
//
// The package-level functions, such as [Put] and [Get], use the [Default] store. A program that has
// its own ergo node runs package [github.com/paxoskv/paxoskv/app] on it and calls [Of].
// The repository's docs/guarantees.md has the guarantees, and docs/reference/glossary.md the terms.
package paxoskv
