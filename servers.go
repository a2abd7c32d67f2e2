package paxoskv

import (
	"cmp"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// Servers builds the requests that an ergo actor sends to the gen_servers of a bucket. The servers
// may run on the actor's node or on another one, so the actor's node needs no store. The zero value
// addresses the default bucket on the actor's node.
//
//	jobs := paxoskv.Servers{Bucket: "jobs"}.Text()
//	e, err := jobs.Set("workers/7", "10.0.0.7:9000", paxoskv.TiedToPID(p.Self())).Call(p)
//
// Options, results and errors are those of the [Store] methods of the same names. Keys and values
// are encoded by package term and travel as binaries, so they arrive unchanged on every kind of
// node. Nodes of releases 0.1 and 0.2 do not serve these requests: the error is
// errors.ErrUnsupported.
type Servers struct {
	// Node is the name of the servers' node; "" means the actor's.
	Node string
	// Bucket is the name of the bucket; "" means the default bucket.
	Bucket string
	// Timeout is how long the server works on a request, from 1 ms to 24 h; 0 means 4.5 s, and no
	// limit for Lock.
	Timeout time.Duration

	// text makes Go strings binaries.
	text bool
}

// Text returns servers whose Go strings are binaries, as in [Store.Text]. Its requests share their
// keys, locks and names with Elixir, the command and HTTP:
//
//	_, err := paxoskv.Servers{}.Text().Set("app/mode", "fast").Call(p)
//
// Decode the messages of its watches and locks with [Servers.DecodeMessage], and build its
// transactions with [Servers.Txn].
func (s Servers) Text() Servers {
	s.text = true
	return s
}

func (s Servers) view() *view { return &view{text: s.text} }

func (s Servers) timeout() time.Duration { return cmp.Or(s.Timeout, request.DefaultTimeout) }

func (s Servers) bucket() string { return cmp.Or(s.Bucket, bucket.DefaultBucket) }

// Put returns the request for [Store.Put].
func (s Servers) Put(key, value any, opts ...PutOption) Request[Entry] {
	return s.write(key, value, opts, putCall, func(_ *exchange, _ bucket.Query, current Entry) (Entry, error) {
		return current, nil
	})
}

// Get returns the request for [Store.Get].
func (s Servers) Get(key any, opts ...GetOption) Request[Entry] {
	if forms := s.view().formsOf(key); forms != nil {
		return s.getEither(key, forms, opts)
	}
	k, err := s.encode("key", key)
	get := request.GetCall(k).With(request.Options(withGet(bucket.Query{}, opts))...).With(request.OptTies)
	return s.withEntry(s.fixed(get, err), key)
}

// Swap returns the request for [Store.Swap]. With ErrChanged the result is the current entry, so an
// update is a loop around Swap.
func (s Servers) Swap(old Entry, value any, opts ...PutOption) Request[Entry] {
	key, rev := old.Key, old.Rev
	swap := func(q bucket.Query) request.Call { return swapCall(q, rev) }
	return s.write(key, value, opts, swap, func(x *exchange, q bucket.Query, _ Entry) (Entry, error) {
		return s.withEntry(s.fixed(swap(q)), key).within(x)
	})
}

// Set returns the request for [Store.Set], except that Created is always false. Nodes of
// release 0.3 and earlier fail with errors.ErrUnsupported.
func (s Servers) Set(key, value any, opts ...PutOption) Request[Entry] {
	return s.write(key, value, opts, setCall, s.setBySwap)
}

// Renew returns the request for [Store.Renew].
func (s Servers) Renew(e Entry, until time.Time) Request[Entry] {
	return s.renew(e, request.OptUntil(until.UnixMilli()), nil)
}

// RenewFor returns the request for [Store.RenewFor].
func (s Servers) RenewFor(e Entry, ttl time.Duration) Request[Entry] {
	deadline := bucket.After(ttl)
	return s.renew(e, request.OptDeadline(deadline), bucket.CheckTTL(deadline))
}

func (s Servers) renew(e Entry, deadline request.Option, deadlineErr error) Request[Entry] {
	return onStoredKey(s, e.Key, func(key any) Request[Entry] {
		k, keyErr := s.encode("key", key)
		renew := request.RenewCall(k, e.Rev.term(), deadline).With(request.OptTies, request.OptWhy)
		return s.withEntry(s.fixed(renew, keyErr, deadlineErr), e.Key)
	})
}

// Delete returns the request for [Store.Delete].
func (s Servers) Delete(old Entry) Request[struct{}] {
	return onStoredKey(s, old.Key, func(key any) Request[struct{}] {
		k, err := s.encode("key", key)
		return acknowledged(s.fixed(request.DeleteCall(k, old.Rev.term()).With(request.OptWhy), err))
	})
}

// DeleteKey returns the request for [Store.DeleteKey]. Nodes of release 0.4 and earlier fail with
// errors.ErrUnsupported.
func (s Servers) DeleteKey(key any) Request[struct{}] {
	if forms := s.view().formsOf(key); forms != nil {
		return inSteps(func(x *exchange) (struct{}, error) {
			return struct{}{}, forms.eraseBoth(func(form any) error { return s.DeleteKey(form).errorWithin(x) })
		})
	}
	k, err := s.encode("key", key)
	return acknowledged(s.fixed(request.DeleteKeyCall(k).With(request.OptWhy), err))
}

// Deletion is the result of [Servers.DeletePrefix].
type Deletion struct {
	// Deleted counts the erased keys, and Kept those that are permanent, or have a holder or a
	// deadline.
	Deleted, Kept int
}

// DeletePrefix returns the request for [Store.DeletePrefix]. Nodes of release 0.3 and earlier fail
// with errors.ErrUnsupported.
func (s Servers) DeletePrefix(prefix any) Request[Deletion] {
	if forms := s.view().formsOf(prefix); forms != nil {
		return inSteps(func(x *exchange) (Deletion, error) {
			return forms.deleteBoth(func(form term.Raw) (Deletion, error) { return s.DeletePrefix(form).within(x) })
		})
	}
	p, err := s.encode("prefix", prefix)
	return converted(s.fixed(request.DeletePrefixCall(p).With(request.OptWhy), err), request.DeletionOf,
		func(count bucket.Deletion) Deletion { return Deletion(count) })
}

// Release returns the request for [Store.Release].
func (s Servers) Release(e Entry) Request[struct{}] {
	return onStoredKey(s, e.Key, func(key any) Request[struct{}] {
		k, err := s.encode("key", key)
		return acknowledged(s.fixed(request.ReleaseCall(k, request.RevTerm(e.tenure())), err))
	})
}

// Empty returns the request for [Store.Empty].
func (s Servers) Empty() Request[struct{}] {
	return acknowledged(s.fixed(request.EmptyCall()))
}

// Page is a part of the entries of a bucket, in no particular order.
type Page struct {
	Entries []Entry
	// Next is the cursor of the next page, which is valid on any node, or nil after the last page.
	Next []byte
}

// Keys returns the request for one page of the entries whose keys start with prefix, as in
// [Store.WithPrefix]. A nil prefix selects all keys. after is nil for the first page, and otherwise
// the Next of the previous one. A key whose value is lost has a page of its own, which fails with
// ErrDamaged but has its Next.
func (s Servers) Keys(prefix any, after []byte) Request[Page] {
	if forms := s.view().formsOf(prefix); forms != nil {
		return s.keysOfBoth(forms, after)
	}
	keys := request.KeysCall().With(request.OptEntries, request.OptSince, request.OptPage(after))
	if prefix != nil {
		keys = keys.With(request.OptPrefix(s.view().toTerm(prefix)))
	}
	return converted(s.fixed(keys), request.PageOf, func(read request.Page) Page {
		return Page{Entries: s.entries(read), Next: read.Next}
	})
}

// Range returns the request for [Store.Range] of the keys that start with prefix, or of all keys if
// that is nil. The limit may be up to 4,000. Entries that do not fit into one reply fail with
// ErrTooLarge, and nodes of release 0.3 and earlier with errors.ErrUnsupported.
func (s Servers) Range(prefix any, opts ...RangeOption) Request[[]Entry] {
	o := rangeOptionsOf(opts)
	if forms := s.view().formsOf(prefix); forms != nil {
		return s.rangeOfBoth(forms, o.limit, opts)
	}
	if o.after != nil && s.view().formsOf(*o.after) != nil {
		return onStoredKey(s, *o.after, func(after any) Request[[]Entry] {
			return s.Range(prefix, append(slices.Clip(opts), StartAfter(after))...)
		})
	}
	keys := request.KeysCall().With(request.OptEntries, request.OptSince, request.OptSorted)
	var prefixErr, afterErr error
	if prefix != nil {
		prefix, prefixErr = s.encode("prefix", prefix)
		keys = keys.With(request.OptPrefix(prefix))
	}
	if o.after != nil {
		var after term.Raw
		after, afterErr = s.encode("key", *o.after)
		keys = keys.With(request.OptStartAfter(after))
	}
	if o.limit > 0 {
		keys = keys.With(request.OptLimit(o.limit))
	}
	return converted(s.fixed(keys, o.err, prefixErr, afterErr), request.PageOf, s.entries)
}

func (s Servers) entries(page request.Page) (entries []Entry) {
	for _, e := range page.Entries {
		entries = append(entries, s.entry(s.view().fromTerm(e.Key), e))
	}
	return entries
}

// Info returns the request for each member's state for a key, as in [KeyInfo] but without Promised
// and Accepted.
func (s Servers) Info(key any) Request[[]MemberInfo] {
	if forms := s.view().formsOf(key); forms != nil {
		return s.infoEither(forms)
	}
	k, err := s.encode("key", key)
	return converted(s.fixed(request.InfoCall(k), err), request.MembersOf, func(read []request.Member) (members []MemberInfo) {
		for _, m := range read {
			members = append(members, MemberInfo{Node: m.Node, Answered: m.State != bucket.NoAnswer,
				Erased: m.State == bucket.Erased, Rev: revOf(m.Rev), Ties: m.TieState})
		}
		return members
	})
}

// Watch returns the request that subscribes the actor to a key, as [Store.Watch] does. The actor
// receives a [MessageEvent] for the current entry and for each change, until it unsubscribes or
// exits, or receives [MessageClosed] or [MessageDisconnected]. A second watch of a key replaces the
// first.
//
// ergo's own network stack may reorder the messages from a remote server, unless its NumHandlers is
// 1 on both nodes. Package dist keeps their order.
func (s Servers) Watch(key any) Request[struct{}] {
	return s.watchForms(keyTopic, key, Servers.usesListKey, func(key any) Request[struct{}] {
		return s.subscribe(func(actor etf.Pid) request.Call { return request.WatchCall(actor, s.view().toTerm(key)) })
	})
}

// WatchAll is like Watch for all keys of the bucket.
func (s Servers) WatchAll() Request[struct{}] {
	return s.subscribe(func(actor etf.Pid) request.Call { return request.WatchCall(actor) })
}

// WatchPrefix is like Watch for the keys that start with prefix, as in [Store.WithPrefix]. Nodes of
// release 0.3 and earlier fail with errors.ErrUnsupported.
func (s Servers) WatchPrefix(prefix any) Request[struct{}] {
	return s.watchForms(prefixTopic, prefix, Servers.usesListPrefix, func(prefix any) Request[struct{}] {
		return s.subscribe(func(actor etf.Pid) request.Call { return request.WatchPrefixCall(actor, s.view().toTerm(prefix)) })
	})
}

// WatchLoss returns the request for one [MessageLost] when the actor can no longer rely on e; see
// [Store.While]. A [MessageDisconnected] from the servers' node also means that it cannot. If
// e.Ties has a deadline, the message arrives by then even if the servers' node is unreachable.
func (s Servers) WatchLoss(e Entry) Request[struct{}] {
	if forms := s.view().formsOf(e.Key); forms != nil {
		return s.watchLossOfForm(e, forms)
	}
	r := s.subscribe(func(actor etf.Pid) request.Call { return request.LostCall(actor, s.view().toTerm(e.Key), e.Rev.term()) })
	if !e.Ties.Until.IsZero() {
		r.expiring = &e
	}
	return r
}

// Unwatch returns the request that cancels the actor's Watch and WatchLoss of a key.
func (s Servers) Unwatch(key any) Request[struct{}] {
	return s.unwatchForms(keyTopic, key, func(key any) Request[struct{}] {
		r := acknowledged(s.forActor(func(actor etf.Pid) request.Call { return request.UnwatchCall(actor, s.view().toTerm(key)) }))
		r.unwatches = new(r.subjectOf(key))
		return r
	})
}

// UnwatchAll returns the request that cancels the actor's WatchAll. Watches of single keys
// continue.
func (s Servers) UnwatchAll() Request[struct{}] {
	return acknowledged(s.forActor(func(actor etf.Pid) request.Call { return request.UnwatchCall(actor) }))
}

// UnwatchPrefix returns the request that cancels the actor's WatchPrefix of the same prefix.
func (s Servers) UnwatchPrefix(prefix any) Request[struct{}] {
	return s.unwatchForms(prefixTopic, prefix, func(prefix any) Request[struct{}] {
		return acknowledged(s.forActor(func(actor etf.Pid) request.Call { return request.UnwatchPrefixCall(actor, s.view().toTerm(prefix)) }))
	})
}

// Subscribe returns the request that subscribes the actor to the quorum of the servers' node. The
// actor receives a [MessageQuorum] with the current state and after each change, until it
// unsubscribes or exits, or receives [MessageDisconnected]. It stays subscribed when the cluster
// service restarts.
func (s Servers) Subscribe() Request[struct{}] {
	return s.subscribe(request.SubscribeCall)
}

// Unsubscribe returns the request that cancels Subscribe.
func (s Servers) Unsubscribe() Request[struct{}] {
	return acknowledged(s.forActor(request.UnsubscribeCall))
}

// Cluster returns the request for [Store.Cluster].
func (s Servers) Cluster() Request[ClusterInfo] {
	return converted(s.fixed(request.ClusterInfoCall()), request.ValueOf[bucket.ClusterInfo],
		func(info bucket.ClusterInfo) ClusterInfo { return ClusterInfo(info) })
}

// Resize returns the request for [Store.Resize]. Set Timeout to cover the merges between the
// steps, or repeat the request after a timeout.
func (s Servers) Resize(size int) Request[struct{}] {
	return acknowledged(s.fixed(request.ResizeCall(size).With(request.OptWhy)))
}

// StartBucket returns the request that starts the bucket on the servers' node, unless it is
// running. The bucket has no parent supervisor.
func (s Servers) StartBucket() Request[struct{}] {
	return acknowledged(s.fixed(request.StartBucketCall(s.bucket())))
}

// Connect returns the request that makes the servers' node attempt once to connect to another node.
func (s Servers) Connect(node string) Request[struct{}] {
	return acknowledged(s.fixed(request.ConnectCall(node)))
}
