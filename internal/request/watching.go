package request

import (
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/term"
)

// Watching is a request about the messages that a process should get:
//
//	{watch, Pid, Key}   {watch, Pid}   {unwatch, Pid, Key}   {unwatch, Pid}   {lost, Pid, Key, Rev}
type Watching struct {
	// Name is watch, unwatch or lost.
	Name string
	PID  etf.Pid
	// All says that the request is about all keys; Key is then empty.
	All bool
	Key any
	// Rev is the rev in a lost request.
	Rev paxos.Rev
	// Encoded says that the messages may hold encoded terms.
	Encoded bool
}

// ParseWatching reads an opened request; ours is false if it is of another kind.
func ParseWatching(message any) (w Watching, ours bool, err error) {
	t, ok := message.(etf.Tuple)
	if !ok || len(t) == 0 {
		return w, false, nil
	}
	name, _ := t[0].(etf.Atom)
	if w.Name = string(name); !slices.Contains([]string{"watch", "unwatch", "lost"}, w.Name) {
		return w, false, nil
	}
	ok = false
	if len(t) > 1 {
		w.PID, ok = t[1].(etf.Pid)
	}
	switch {
	case ok && len(t) == 2 && w.Name != "lost":
		w.All = true
		return w, true, nil
	case ok && len(t) == 3 && w.Name != "lost":
		w.Key = t[2]
		return w, true, nil
	case ok && len(t) == 4 && w.Name == "lost":
		if w.Key = t[2]; parseRev(t[3], &w.Rev) {
			return w, true, nil
		}
	}
	return w, true, bad("expected {watch | unwatch, Pid}, {watch | unwatch, Pid, Key} or {lost, Pid, Key, Rev}, got %s",
		show(message))
}

// parseRev is the reverse of rev.
func parseRev(v any, r *paxos.Rev) bool {
	t, ok := v.(etf.Tuple)
	if !ok || len(t) != 3 {
		return false
	}
	counter, one := Integer(t[0])
	name, two := t[1].([]byte)
	incarnation, three := Integer(t[2])
	*r = paxos.Rev{Counter: uint64(counter), Proposer: paxos.NodeID{Name: string(name), Incarnation: uint64(incarnation)}}
	return one && two && three && counter > 0 && incarnation >= 0
}

// Told is the message that a watching process gets for a change:
//
//	{paxos_kv, Bucket, {chosen, Key, Rev, Value, Ties}}
//	{paxos_kv, Bucket, {erased, Key, Rev}}
//	{paxos_kv, Bucket, {missed, Key}}
//	{paxos_kv, Bucket, missed | behind | current}
//
// Ties are options as in a put: {pid, P}, {node, N}, {key, K}, {until, Ms}, and also
// {prev, Rev} if the entry replaced one. Rev of erased is none if it is not known. A
// process that watches one key gets {missed | behind | current, Key}.
func Told(bucket string, w Watching, c watch.Event) etf.Term {
	var what etf.Term = etf.Atom(c.Kind.String())
	switch key := w.term(store.TermOf(c.Key)); c.Kind {
	case watch.Chosen:
		what = etf.Tuple{what, key, rev(c.Rev), w.term([]byte(c.Entry.Value)), ties(c.Entry)}
	case watch.Erased:
		what = etf.Tuple{what, key, revOrNone(c.Rev)}
	case watch.Missed:
		switch {
		case len(c.Key) > 0:
			what = etf.Tuple{what, key}
		case !w.All:
			what = etf.Tuple{what, w.Key}
		}
	default:
		if !w.All {
			what = etf.Tuple{what, w.Key}
		}
	}
	return about(bucket, what)
}

// term returns an encoded term in the form that the process gets.
func (w Watching) term(b []byte) etf.Term {
	if !w.Encoded {
		if v, err := term.Decode(b); err == nil {
			return v
		}
	}
	return term.Raw(b)
}

// ToldLost is the message that the owner of an entry gets, once:
//
//	{paxos_kv, Bucket, {lost, Key, Rev, erased | no_quorum | closed}}
func ToldLost(bucket string, w Watching, err error) etf.Term {
	return about(bucket, etf.Tuple{etf.Atom("lost"), w.Key, rev(w.Rev), reasonOf(err)})
}

// ToldClosed is the message to those who watched a bucket that stops on this node:
//
//	{paxos_kv, Bucket, closed}
func ToldClosed(bucket string) etf.Term { return about(bucket, etf.Atom("closed")) }

func about(bucket string, what etf.Term) etf.Term {
	return etf.Tuple{etf.Atom("paxos_kv"), etf.Atom(bucket), what}
}

func revOrNone(r paxos.Rev) etf.Term {
	if r.IsZero() {
		return etf.Atom("none")
	}
	return rev(r)
}

// ties lists what an entry is tied to, and the rev that it replaced.
func ties(e *paxos.Entry) etf.List {
	l := etf.List{}
	add := func(name etf.Atom, v etf.Term) { l = append(l, etf.Tuple{name, v}) }
	pids, nodes, keys, until := store.TiedTo(e.Ties)
	for _, p := range pids {
		add("pid", p)
	}
	for _, n := range nodes {
		add("node", etf.Atom(n))
	}
	for _, k := range keys {
		add("key", k)
	}
	if !until.IsZero() {
		add("until", until.UnixMilli())
	}
	if !e.Prev.IsZero() {
		add("prev", rev(e.Prev))
	}
	return l
}
