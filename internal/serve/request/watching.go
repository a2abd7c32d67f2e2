package request

import (
	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// Watch is {watch, Pid, Key}, {watch, Pid} for all keys of the bucket, or
// {watch_prefix, Pid, Prefix} for some of them.
type Watch struct {
	PID etf.Pid
	// All reports that the request names no key.
	All bool
	// Prefixed restricts All to the keys that begin with Key.
	Prefixed bool
	Key      any
}

// Unwatch is {unwatch, Pid, Key}, {unwatch, Pid} or {unwatch_prefix, Pid, Prefix}. It cancels the
// Watch with the same fields. The first form also cancels every Lost for Key.
type Unwatch Watch

// Lost is {lost, Pid, Key, Rev}. It requests one notification when the holder can no longer rely on
// the entry.
type Lost struct {
	PID etf.Pid
	Key any
	Rev paxos.Rev
}

// WatchAbsence is {watch_absence, Pid, Keys}. It adds keys to those whose absence is reported to
// the process.
type WatchAbsence struct {
	PID  etf.Pid
	Keys etf.List
}

// maxAbsenceKeys limits the keys of one WatchAbsence, because the learner adds them in a callback.
const maxAbsenceKeys = 1024

func parseWatchAbsence(t etf.Tuple) (any, error) {
	if len(t) == 3 {
		pid, isPID := t[1].(etf.Pid)
		keys, isList := parseKeyList(t[2], maxAbsenceKeys)
		if isPID && isList {
			return WatchAbsence{pid, keys}, nil
		}
	}
	return nil, bad("expected {watch_absence, Pid, Keys} with at most %d keys, got %s", maxAbsenceKeys, show(t))
}

// ParseSubscription decodes a result of Opened as a Watch, Unwatch, WatchAbsence or Lost. It
// returns nil and no error if the message is another kind of request.
func ParseSubscription(message any) (any, error) {
	t, _ := message.(etf.Tuple)
	if len(t) == 0 {
		return nil, nil
	}
	name, _ := t[0].(etf.Atom)
	if name == "watch_absence" {
		return parseWatchAbsence(t)
	}
	prefixed := name == "watch_prefix" || name == "unwatch_prefix"
	if name != "watch" && name != "unwatch" && name != "lost" && !prefixed {
		return nil, nil
	}
	w, hasPID := Watch{All: len(t) == 2 || prefixed, Prefixed: prefixed}, false
	if len(t) > 1 {
		w.PID, hasPID = t[1].(etf.Pid)
	}
	if len(t) > 2 {
		w.Key = t[2]
	}
	var held paxos.Rev
	switch {
	case hasPID && name == "watch" && len(t) <= 3, hasPID && name == "watch_prefix" && len(t) == 3:
		return w, nil
	case hasPID && name == "unwatch" && len(t) <= 3, hasPID && name == "unwatch_prefix" && len(t) == 3:
		return Unwatch(w), nil
	case hasPID && name == "lost" && len(t) == 4 && parseRev(t[3], &held):
		return Lost{w.PID, w.Key, held}, nil
	}
	return nil, bad("expected {watch | unwatch, Pid}, {watch | unwatch, Pid, Key}, "+
		"{watch_prefix | unwatch_prefix, Pid, Prefix} or {lost, Pid, Key, Rev}, got %s", show(message))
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

// Message returns the message that a watcher receives for a change:
//
//	{paxos_kv, Bucket, {chosen, Key, Rev, Value, Ties}}
//	{paxos_kv, Bucket, {erased, Key, Rev}}
//	{paxos_kv, Bucket, {missed, Key}}
//	{paxos_kv, Bucket, missed | behind | current}
//
// Ties are options as in a put: {pid, P}, {node, N}, {key, K}, {until, Ms}, {mutable, true}, and
// also {prev, Rev} if the entry replaced one, and {since, Rev} if it continues a tenure.
// Rev of erased is none if it is not known. A process that watches one key gets
// {missed | behind | current, Key}.
func (w Watch) Message(bucketName string, c watch.Event, enc Encoding) etf.Term {
	var what etf.Term = etf.Atom(c.Kind.String())
	switch key := enc.term(bucket.TermOf(c.Key)); c.Kind {
	case watch.Chosen:
		what = etf.Tuple{what, key, rev(c.Rev), enc.term([]byte(c.Entry.Value)), tenureTies(c.Entry)}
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
	return notification(bucketName, what)
}

// Message returns the message that the holder of an entry receives, once:
//
//	{paxos_kv, Bucket, {lost, Key, Rev, erased | no_quorum | closed}}
func (l Lost) Message(bucket string, err error) etf.Term {
	return notification(bucket, etf.Tuple{etf.Atom("lost"), l.Key, rev(l.Rev), reasonOr(err, "closed")})
}

// AbsentMessage returns the message that reports keys of a WatchAbsence:
//
//	{paxos_kv, Bucket, {absent, Keys}}
func AbsentMessage(bucketName string, keys []paxos.Key, enc Encoding) etf.Term {
	terms := make(etf.List, len(keys))
	for i, key := range keys {
		terms[i] = enc.term(bucket.TermOf(key))
	}
	return notification(bucketName, etf.Tuple{etf.Atom("absent"), terms})
}

// ClosedMessage returns the last message to the watchers of a bucket that stops on this node:
//
//	{paxos_kv, Bucket, closed}
func ClosedMessage(bucket string) etf.Term { return notification(bucket, etf.Atom("closed")) }

func notification(bucket string, what etf.Term) etf.Term {
	return etf.Tuple{Tag, etf.Atom(bucket), what}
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
	pids, nodes, keys, until := bucket.TiedTo(e.Ties)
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
	if bucket.IsMutable(e.Ties) {
		add("mutable", true)
	}
	if !e.Prev.IsZero() {
		add("prev", rev(e.Prev))
	}
	return l
}
