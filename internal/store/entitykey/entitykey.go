// Package entitykey defines the keys and values with which entities are stored, as
// docs/internals/entities.md lists them. The hosts, the status report, the command and the limit on
// values use it.
package entitykey

import (
	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/term"
)

const (
	hostTag   = etf.Atom("paxos_kv_entity_host")
	infoTag   = etf.Atom("info")
	recordTag = etf.Atom("paxos_kv_entity")

	// Serving and Draining are the values of a host key.
	Serving, Draining = etf.Atom("serving"), etf.Atom("draining")
	// Idle and Wanted are the owners of a record without an instance. A wanted entity starts
	// without a request.
	Idle, Wanted = etf.Atom("idle"), etf.Atom("wanted")

	// MaxIDBytes is the size limit of an id.
	MaxIDBytes = 1024
)

// AllHosts returns the prefix of the host keys of all kinds.
func AllHosts() etf.Term { return etf.Tuple{hostTag} }

// HostsOf returns the prefix of the host keys of a kind.
func HostsOf(kind etf.Term) etf.Term { return etf.Tuple{hostTag, kind} }

// HostKey returns the key of the lock that a host holds.
func HostKey(kind etf.Term, pid etf.Pid) etf.Term { return etf.Tuple{hostTag, kind, pid} }

// Host is a parsed host key.
type Host struct {
	Kind etf.Atom
	Pid  etf.Pid
}

// ParseHostKey parses an encoded key, and reports whether it is a host key.
func ParseHostKey(key term.Raw) (h Host, ok bool) { return parseHost(open(key, 3)) }

func parseHost(parts etf.Tuple) (h Host, ok bool) {
	if len(parts) != 3 || decode(parts[0]) != etf.Term(hostTag) {
		return h, false
	}
	kind, isAtom := decode(parts[1]).(etf.Atom)
	pid, isPid := decode(parts[2]).(etf.Pid)
	return Host{kind, pid}, isAtom && isPid
}

// HostState returns Serving or Draining for the encoded value of a host key. Any unknown value
// takes no entities.
func HostState(value term.Raw) etf.Atom {
	if decode(value) == etf.Term(Serving) {
		return Serving
	}
	return Draining
}

// ActivityRequest is the call to {Kind, Node} that returns {ok, Map} with a status.KindActivity.
const ActivityRequest = etf.Atom("activity")

// Info describes the code of a host. It is the value of an info key, which release 0.4 lacks.
type Info struct {
	Version uint64 `etf:"version"`
	// Index reports that the host has alarms or remembered entities.
	Index bool `etf:"index"`
	// Options reports that the host accepts the call deliver with options.
	Options bool `etf:"options"`
	// Casts reports that the host takes stored casts.
	Casts bool `etf:"casts"`
	// Repeatable reports that the host accepts keyed calls and messages.
	Repeatable bool `etf:"repeatable"`
}

// InfoKey returns the key that a host puts before its host key.
func InfoKey(kind etf.Term, pid etf.Pid) etf.Term { return etf.Tuple{hostTag, kind, pid, infoTag} }

// ParseInfoKey parses an encoded key, and reports whether it is an info key.
func ParseInfoKey(key term.Raw) (h Host, ok bool) {
	parts := open(key, 4)
	if len(parts) != 4 || decode(parts[3]) != etf.Term(infoTag) {
		return h, false
	}
	return parseHost(parts[:3])
}

// Owner identifies the time for which a host holds its key. Once that is over, it never returns.
type Owner struct {
	Pid etf.Pid
	// Token is the fencing token of the host key. The owner is live while the key exists with that
	// token.
	Token uint64
}

// Term returns the owner as a record has it.
func (o Owner) Term() etf.Term { return etf.Tuple{o.Pid, o.Token} }

// RecordKey returns the key of the record of an entity.
func RecordKey(kind etf.Term, id string) etf.Term { return etf.Tuple{recordTag, kind, []byte(id)} }

var hasRecordTag, _ = term.Prefix(etf.Tuple{recordTag}) // the prefix is valid

// IsRecordKey reports whether a key in the encoding of term.Key has the tag of the records.
func IsRecordKey(key []byte) bool { return hasRecordTag(string(key)) }

var hasHostTag, _ = term.Prefix(etf.Tuple{hostTag}) // the prefix is valid

// ServesHosting reports whether a key in the encoding of term.Key is one of a host, or a hint.
func ServesHosting(key term.Raw) bool { return hasHostTag(string(key)) || IsHintKey(key) }

// ParseRecordKey parses an encoded key, and reports whether it is that of an entity's record. The
// record of a singleton is none.
func ParseRecordKey(key term.Raw) (kind etf.Atom, id string, ok bool) {
	parts := open(key, 3)
	if len(parts) != 3 || decode(parts[0]) != etf.Term(recordTag) {
		return "", "", false
	}
	kind, isAtom := decode(parts[1]).(etf.Atom)
	binary, isBinary := decode(parts[2]).([]byte)
	return kind, string(binary), isAtom && isBinary && len(binary) <= MaxIDBytes
}

// RecordsOf returns the prefix of the keys of a kind's records.
func RecordsOf(kind etf.Term) etf.Term { return etf.Tuple{recordTag, kind} }

// open returns the encoded elements of a tuple that has at most limit of them, and otherwise nil.
func open(raw term.Raw, limit int) etf.Tuple {
	v, _ := term.Open(raw, limit)
	tuple, _ := v.(etf.Tuple)
	return tuple
}

// decode returns the value of an element from open, or nil.
func decode(element etf.Term) etf.Term {
	v, _ := term.Decode(element.(term.Raw))
	return v
}
