// Package entity runs one actor per id in a cluster of ergo, Erlang and Elixir nodes.
//
// An entity starts on its first request, on one of the nodes that host its [Kind]. It moves when a
// host joins, stops or fails, and takes its saved state along. Each run of it is an instance, and a
// stale instance can never overwrite the state of its successor.
//
// # Typed entities
//
// A [Type] has a state and atomic handlers, which [Handle] turns into functions for callers:
//
//	var Accounts = &entity.Type[Account]{Kind: entity.Kind{Name: "accounts", Idle: time.Minute}}
//	var Book = entity.Handle(Accounts, "book", (*Account).book)
//
//	func (a *Account) book(c *entity.Context, amount int) (int, error)
//
//	kv, err := paxoskv.Start(ctx, name, paxoskv.DataDir(dir), paxoskv.Entities(Accounts))
//	balance, err := Book(ctx, kv, "alice", 10)
//
// A program with its own ergo node adds [Type.Host] to a supervisor instead, after the store. Stop
// the node with paxoskv.Store.Close, which hands its entities over.
//
// [HandleRead] adds a handler that only reads, Type.Batch lets the calls of a hot entity share
// saves, and [Type.Watch] follows a saved state. Package entitytest runs handlers without a
// cluster. docs/reference/entities.md has the guarantees and the limits.
//
// # Exactly once
//
// A plain call is handled at most once, and a crash can leave its outcome unknown. A Type with
// Repeatable also accepts two kinds of requests that take effect exactly once:
//
//	balance, err := Book.Once(ctx, kv, "alice", 10) // is repeated through crashes
//
//	// In a handler; both messages commit with its state:
//	Book.Post(c, "bob", amount)
//	a.Timer = Expire.Post(c, c.ID, nil, entity.At(c.Now().Add(time.Hour)))
//
// Messages are unordered, except as [Method.Post] describes. docs/guides/entity-messages.md has the
// rules.
//
// # Plain actors
//
// The Actor of a [Kind] is an ordinary gen.Server, for an entity that needs other messages, child
// processes or unsaved state. It calls [Load] in Init, and [Save] before it acknowledges a change.
//
// # Terms
//
// Requests, replies and state are converted by package term, also on the same node. So an actor
// receives a struct as a term.Map, and an integer as an int or int64. [Decode] converts a request
// back. A nil map or slice is saved as an empty one.
//
// A Type follows Elixir: a string is a binary, a nil pointer or interface is the atom nil, and nil
// decodes as the zero value. A request is {Name, Argument}, or Name for {Name, nil}. The reply is
// {ok, Result}, {error, Atom} for an [Error], or {error, {failed, Text}}.
//
// A Type loads the state that a plain actor has saved, but a string that was saved in an any loads
// as an etf.List. A plain actor does not load nil as a nil pointer, so raise Kind.Version when a
// Type with pointers or interfaces in its state replaces one.
//
// # Changes of the state
//
// To rename, retype, move or drop a field, raise Kind.Version, and add a function to the kind's
// [Migrations]. A load fails with the name of a field, and changes nothing, if at any depth:
//
//   - a stored value does not fit the type of its field;
//   - the state has a lower version, and a field that is not zero is missing from the type that
//     reads it, which is that of the first migration, if there is one; or
//   - the state has the same version, has a field that the type lacks, and lacks one that the type
//     has, as after a rename.
//
// Any other field that is not stored loads as zero. docs/guides/changing-state.md has examples.
//
// # Unknown fields
//
// Within one version, a save keeps the stored fields that the state's structs lack, at any depth,
// and the terms of unchanged values. So old and new code, or Go and Elixir, can share a state.
//
// Unknown fields stay with their struct, and are deleted with it. A field named ID that is not zero
// identifies a struct. One without an ID is identified by its field or map key, and in a slice by
// its whole value. A save fails with the name of an unknown field if the code has:
//
//   - moved or copied that struct to another slice, map or field, or changed only its ID;
//   - changed or reordered it in a slice, without an ID;
//   - set it to zero, without an ID, unless it is the state itself; or
//   - changed or removed it, without an ID, and could have exchanged it with another struct of its
//     type that the same save adds, changes or removes.
//
// A save also fails if the state exceeds a limit together with its unknown fields.
//
// Elixir's __struct__ stays in its place, also in a changed element of a slice. A struct that Go
// adds or migrates has none, unless it has an etf.Atom with that tag.
//
// # Errors
//
// After an [Error], a typed entity is unchanged, but the requests that its handler has sent may
// have taken effect. The same holds for any entity after paxoskv.ErrFull, which means that the
// cluster has no room for its state. The other errors are those of the delivery.
//
// After paxoskv.ErrIndeterminate, one instance may have handled the request, and after
// term.ErrMisfit one has. After any other error none has, so it is safe to repeat the request:
// [ErrUnavailable], [ErrStartFailed], [ErrIgnore], [ErrKeyReused], paxoskv.ErrBusy,
// paxoskv.ErrTooLarge, paxoskv.ErrBadTerm, and paxoskv.ErrClosed if this node runs no host of the
// kind. See docs/guides/retries.md#after-an-indeterminate-change.
package entity
