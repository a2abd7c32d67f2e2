// Package entitykey defines the keys and values with which entities are stored, as docs/entities.md
// lists them. The hosts, the status report, the command and the limit on values use it.
package entitykey

import (
	"fmt"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/term"
)

const (
	hostTag   = etf.Atom("paxos_kv_entity_host")
	recordTag = etf.Atom("paxos_kv_entity")

	// Serving and Draining are the values of a host key.
	Serving, Draining = etf.Atom("serving"), etf.Atom("draining")
	// Idle and Wanted are the owners of a record without an instance. A wanted entity starts without a request.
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
func ParseHostKey(key term.Raw) (h Host, ok bool) {
	parts := open(key, 3)
	if len(parts) != 3 || decode(parts[0]) != etf.Term(hostTag) {
		return h, false
	}
	kind, isAtom := decode(parts[1]).(etf.Atom)
	pid, isPid := decode(parts[2]).(etf.Pid)
	return Host{kind, pid}, isAtom && isPid
}

// HostState returns Serving or Draining for the encoded value of a host key. Any unknown value takes no entities.
func HostState(value term.Raw) etf.Atom {
	if decode(value) == etf.Term(Serving) {
		return Serving
	}
	return Draining
}

// Owner identifies the time for which a host holds its key. Once that is over, it never returns.
type Owner struct {
	Pid etf.Pid
	// Token is the fencing token of the host key. The owner is live while the key exists with that token.
	Token uint64
}

// Term returns the owner as a record has it.
func (o Owner) Term() etf.Term { return etf.Tuple{o.Pid, o.Token} }

// RecordKey returns the key of the record of an entity.
func RecordKey(kind etf.Term, id string) etf.Term { return etf.Tuple{recordTag, kind, []byte(id)} }

var hasRecordTag, _ = term.Prefix(etf.Tuple{recordTag}) // the prefix is valid

// IsRecordKey reports whether a key in the encoding of term.Key has the tag of the records.
func IsRecordKey(key []byte) bool { return hasRecordTag(string(key)) }

// RecordsOf returns the prefix of the keys of a kind's records.
func RecordsOf(kind etf.Term) etf.Term { return etf.Tuple{recordTag, kind} }

// RecordIDs returns a function that extracts the id from a key in the encoding of term.Key, and reports whether that is the
// key of a record of the kind. It decodes nothing, so it suits a scan of all keys.
func RecordIDs(kind etf.Term) (func(key string) (id string, ok bool), error) {
	empty, err := term.Key(RecordKey(kind, ""))
	if err != nil {
		return nil, err
	}
	const lengthBytes = 4 // the key ends with the length of the id, and the id
	prefix := string(empty[:len(empty)-lengthBytes])
	return func(key string) (string, bool) {
		if len(key) < len(empty) || key[:len(prefix)] != prefix {
			return "", false
		}
		return key[len(empty):], true
	}, nil
}

// Record is the parsed value of a record.
type Record struct {
	// Owner is zero if the record is idle or wanted.
	Owner Owner
	Idle  bool
	// State is nil if there is none.
	State term.Raw
}

// ErrForeignRecord protects a value that another program has put under the key of a record.
var ErrForeignRecord = fmt.Errorf("%w: the key of the record has another kind of value; delete it", status.ErrRefused)

// ParseRecord parses the encoded value of a record. It does not decode the state.
func ParseRecord(value term.Raw) (r Record, _ error) {
	parts := open(value, 2)
	if len(parts) == 0 {
		return r, ErrForeignRecord
	}
	if len(parts) == 2 {
		r.State = parts[1].(term.Raw)
	}
	pair := open(parts[0].(term.Raw), 2)
	if len(pair) != 2 {
		name := decode(parts[0])
		r.Idle = name == etf.Term(Idle)
		if !r.Idle && name != etf.Term(Wanted) {
			return Record{}, ErrForeignRecord
		}
		return r, nil
	}
	pid, isPid := decode(pair[0]).(etf.Pid)
	err := term.DecodeInto(pair[1].(term.Raw), &r.Owner.Token)
	if !isPid || err != nil {
		return Record{}, ErrForeignRecord
	}
	r.Owner.Pid = pid
	return r, nil
}

// RecordValue returns the value of a record. owner is Idle, Wanted or a result of Owner.Term, and state may be nil.
func RecordValue(owner etf.Term, state term.Raw) etf.Term {
	if state == nil {
		return etf.Tuple{owner}
	}
	return etf.Tuple{owner, state}
}

// maxOwnerBytes exceeds the size of every owner: a node name has at most 1,020 bytes.
const maxOwnerBytes = 1100

// OwnerBytes returns the size of the owner in the encoded value of a record. The limit on values
// leaves it out, so that every host can claim every saved state.
func OwnerBytes(value term.Raw) int {
	parts := open(value, 2)
	if len(parts) == 0 {
		return 0
	}
	const versionBytes = 1 // open adds the version to each element
	return min(len(parts[0].(term.Raw))-versionBytes, maxOwnerBytes)
}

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
