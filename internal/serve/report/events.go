package report

import (
	"fmt"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// This file describes the changes of the keys that entities, singletons and names use. Users have
// not written those keys, so the status page shows their meaning instead of their terms.

// keyChange is the change of a key that is a tuple.
type keyChange struct {
	key   term.Raw
	parts etf.Tuple
	// entry is nil after an erasure, whose cause is then in why. value is nil if it is omitted.
	entry *paxos.Entry
	value term.Raw
	why   []Part
}

// describers has the function for each tag. It returns an empty subject for a malformed key.
var describers = map[etf.Atom]func(keyChange) (subject string, event []Part){
	"paxos_kv_entity":            describeRecord,
	"paxos_kv_entity_due":        describeHint,
	"paxos_kv_entity_mail":       describeMessage,
	"paxos_kv_entity_rejected":   describeRejected,
	"paxos_kv_entity_receipt":    describeReceipt,
	"paxos_kv_entity_host":       describeHosting,
	"paxos_kv_entity_restored":   describeRestore,
	coord.SingletonModule:        describeSingleton,
	"paxos_kv_singleton_failure": describeSingletonFailure,
	namesTag:                     describeName,
	registrationTag:              describeRegistration,
}

// The tags of names, which unlike the others are in every bucket.
const namesTag, registrationTag = etf.Atom("paxos_kv_names"), etf.Atom("paxos_kv_registration")

// describeEvent returns the subject and the event of a change of an internal key, and otherwise "".
// why is the cause of an erasure.
func describeEvent(p bucket.Change, why []Part) (subject string, event []Part) {
	if p.Kind == watch.Missed {
		return "", nil
	}
	c := keyChange{key: bucket.TermOf(p.Key), why: why}
	c.parts = elementsOf(c.key)
	if len(c.parts) == 0 {
		return "", nil
	}
	tag, _ := c.parts[0].(etf.Atom)
	describe := describers[tag]
	if describe == nil || p.Bucket != bucket.DefaultBucket && tag != namesTag && tag != registrationTag {
		return "", nil
	}
	if p.Kind != watch.Erased {
		c.entry = p.Entry
		if len(p.Entry.Value) == p.Size {
			c.value = term.Raw(p.Entry.Value)
		}
	}
	return describe(c)
}

// elementsOf decodes a key, and returns nil unless it is a tuple of at most maxDecodeBytes.
func elementsOf(key term.Raw) etf.Tuple {
	if len(key) > maxDecodeBytes {
		return nil
	}
	decoded, _ := term.Decode(key)
	tuple, _ := decoded.(etf.Tuple)
	return tuple
}

// formatName formats a name or another term for display.
func formatName(name etf.Term) string {
	short, _ := Truncate(status.OneLine(term.FormatStrict(name)))
	return short
}

func formatKind(kind etf.Atom) string {
	short, _ := Truncate(status.Printable(string(kind)))
	return short
}

func formatEntity(kind etf.Atom, id string) string {
	return formatKind(kind) + " " + status.Excerpt(id, maxIDBytes)
}

func formatSingleton(name etf.Term) string { return "singleton " + formatName(name) }

// ended returns the event of an erasure with its cause.
func (c keyChange) ended(event ...Part) []Part {
	return append(append(event, text(": ")), c.why...)
}

func describeRecord(c keyChange) (subject string, event []Part) {
	if kind, id, isEntity := entitykey.ParseRecordKey(c.key); isEntity {
		subject = formatEntity(kind, id)
	} else if len(c.parts) == 3 {
		if lock, _ := c.parts[1].(etf.Tuple); len(lock) == 2 && lock[0] == etf.Term(coord.SingletonModule) {
			subject = formatSingleton(lock[1])
		}
	}
	record, err := entitykey.ParseRecord(c.value)
	switch {
	case c.entry == nil:
		return subject, []Part{text("record deleted")}
	case err != nil:
		return subject, []Part{text("record written")}
	case record.Idle:
		return subject, []Part{text("stopped")}
	case record.IsWanted():
		return subject, []Part{text("stopped, and waits for a host")}
	case record.State == nil:
		return subject, []Part{text("started on "), {Node: string(record.Owner.Pid.Node)}}
	}
	state, _ := FormatTerm(record.State)
	// A claim and a save write the same value.
	return subject, []Part{text("started or saved on "), {Node: string(record.Owner.Pid.Node)}, text(": "), {Term: state}}
}

func describeHint(c keyChange) (subject string, event []Part) {
	kind, hint, isHint := entitykey.ParseHintKey(c.key)
	failure, isFailing := entitykey.ParseHintValue(c.value)
	switch {
	case !isHint:
		return "", nil
	case !hint.IsAlarm() && c.entry == nil:
		event = []Part{text("no longer remembered")}
	case !hint.IsAlarm():
		event = []Part{text("remembered")}
	case c.entry == nil:
		event = []Part{text("alarm time "), timePart(hint.Wake), text(" passed or changed")}
	case isFailing:
		event = describeFailure("alarm", failure, hint.Wake)
	default:
		event = []Part{text("alarm set for "), timePart(hint.Wake)}
	}
	return formatEntity(kind, hint.ID), event
}

// timePart returns a time that a browser can format.
func timePart(ms int64) Part { return Part{Time: min(max(ms, 1), entitykey.MaxTime)} }

func describeFailure(what string, f entitykey.Failure, retryAt int64) []Part {
	item := workItem("", f)
	event := []Part{text(fmt.Sprintf("%s failed in attempt %d", what, f.Failures))}
	if item.Node != "" {
		event = append(event, text(" on "), Part{Node: item.Node})
	}
	if item.Error != "" {
		event = append(event, text(": "), Part{Term: item.Error})
	}
	return append(event, text(", next attempt at "), timePart(retryAt))
}

func describeMessage(c keyChange) (subject string, event []Part) {
	ticket, isMessage := entitykey.ParseMessageKey(c.key)
	m, _ := entitykey.ParseMessage(ticket, c.value) // zero if the value is omitted
	what := "message"
	if len(m.Request) > 0 {
		if method, _, _ := termfmt.LeadingAtom(m.Request[1:]); method != nil { // after the version
			what += " " + formatKind(etf.Atom(method))
		}
	}
	switch {
	case !isMessage:
		return "", nil
	case c.entry == nil:
		event = []Part{text("message handled or dropped")}
	case m.Failures > 0:
		event = describeFailure(what, m.LastFailure(), m.RetryAt)
	case m.IsTimer:
		event = []Part{text(what + " posted for "), timePart(m.At)}
	default:
		event = []Part{text(what + " posted")}
	}
	return formatEntity(ticket.Kind, ticket.ID), event
}

// describeReceipt describes the receipt of a keyed call, or the fingerprint of its request.
func describeReceipt(c keyChange) (subject string, event []Part) {
	what := map[int]string{4: "receipt", 5: "fingerprint"}[len(c.parts)]
	if what == "" {
		return "", nil
	}
	kind, isAtom := c.parts[1].(etf.Atom)
	id, isID := c.parts[2].([]byte)
	key, isKey := c.parts[3].([]byte)
	if !isAtom || !isID || !isKey {
		return "", nil
	}
	event = []Part{text(what + " of the call "), {Term: status.Excerpt(string(key), maxIDBytes)}}
	if c.entry == nil {
		return formatEntity(kind, string(id)), append(event, text(" erased"))
	}
	event = append(event, text(" stored"))
	if _, _, _, until := bucket.TiedTo(c.entry.Ties); !until.IsZero() {
		event = append(event, text(" until "), timePart(until.UnixMilli()))
	}
	return formatEntity(kind, string(id)), event
}

// describeHosting describes a host key, an info key or the state of an index.
func describeHosting(c keyChange) (subject string, event []Part) {
	if h, isHost := entitykey.ParseHostKey(c.key); isHost {
		event = []Part{text("host on "), {Node: string(h.Pid.Node)}}
		if c.entry == nil {
			return formatKind(h.Kind), c.ended(append(event, text(" left"))...)
		}
		return formatKind(h.Kind), append(event, text(" is "+string(entitykey.HostState(c.value))))
	}
	if h, isInfo := entitykey.ParseInfoKey(c.key); isInfo {
		event = []Part{text("description of the host on "), {Node: string(h.Pid.Node)}}
		if c.entry == nil {
			return formatKind(h.Kind), append(event, text(" erased"))
		}
		return formatKind(h.Kind), append(event, text(" stored"))
	}
	if !entitykey.IsIndexKey(c.key) {
		return "", nil
	}
	kind, isAtom := c.parts[1].(etf.Atom)
	if !isAtom {
		return "", nil
	}
	state := string(entitykey.Stale)
	if c.value != nil {
		state, _ = FormatTerm(c.value)
	}
	return formatKind(kind), []Part{text("index is "), {Term: state}}
}

func describeRestore(c keyChange) (subject string, event []Part) {
	switch {
	case len(c.parts) != 1:
		return "", nil
	case c.entry == nil:
		return "entities", []Part{text("mark of a restore deleted")}
	}
	return "entities", []Part{text("messages restored from a backup")}
}

func describeSingleton(c keyChange) (subject string, event []Part) {
	switch {
	case len(c.parts) != 2:
		return "", nil
	case c.entry == nil:
		event = c.ended(text("stopped"))
	default:
		event = []Part{text("runs on "), {Node: tiedNode(c.entry.Ties)}}
	}
	return formatSingleton(c.parts[1]), event
}

func describeName(c keyChange) (subject string, event []Part) {
	pid, _, isName := coord.ParseName(paxos.Value(c.value))
	switch {
	case len(c.parts) != 2, c.entry != nil && !isName:
		return "", nil
	case c.entry == nil:
		event = c.ended(text("unregistered"))
	default:
		event = append([]Part{text("registered for ")}, describeProcess(pid)...)
	}
	return "name " + formatName(c.parts[1]), event
}

// describeRegistration describes the keys of a process that registers a name for one on another
// node: its anchor, and the marker of its end.
func describeRegistration(c keyChange) (subject string, event []Part) {
	if len(c.parts) != 2 && len(c.parts) != 3 {
		return "", nil
	}
	pid, isPid := c.parts[1].(etf.Pid)
	if !isPid {
		return "", nil
	}
	state := " began"
	switch isMarker := len(c.parts) == 3; {
	case c.entry == nil:
		state = " ended"
	case isMarker:
		state = " was asked to end"
	}
	return "names", join("registration by ", describeProcess(pid), state)
}
