package capacity

import (
	"encoding/binary"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A full cluster recognizes the writes that it still admits by their keys and ties, because
// released clients and the other members send nothing else.

const (
	// maxCoordinationBytes is the largest stored size of a lock, a session or a name.
	maxCoordinationBytes = 2 << 10
	// maxOwnerBytes exceeds the size of the owner in every record of an entity.
	maxOwnerBytes = 1100
)

// The beginnings of the canonical encodings of reserved keys.
const (
	sessionPrefix = "\x83\x68\x02\x77\x11paxos_kv_sessions"
	recordPrefix  = "\x83\x68\x03\x77\x0fpaxos_kv_entity"
	// tuplePrefix is followed by an arity, the tag and the length of an atom, and its name.
	tuplePrefix = "\x83\x68"
	nameOffset  = len(tuplePrefix) + 3
	// hostingName begins the first atom of the host keys and the hints of entities.
	hostingName = "paxos_kv_entity_"
)

// Change replaces the entry of a key. Before may be nil.
type Change struct {
	Key           paxos.Key
	Before, After *paxos.Entry
}

// Growth returns by how many bytes the change grows the stored data.
func (c Change) Growth() int64 {
	return paxos.StoredBytes(c.Key, c.After) - paxos.StoredBytes(c.Key, c.Before)
}

// isClaim reports whether the change gives the record of an existing entity another owner, without
// which the entity could be neither read nor deleted. The owner is the first element of the value.
// Two owners of different sizes differ in their first six bytes, which a save never changes.
func (c Change) isClaim() bool {
	const from, to = len(tuplePrefix) + 1, len(tuplePrefix) + 7
	return c.mayBeClaim() && min(len(c.Before.Value), len(c.After.Value)) >= to && c.Before.Value[from:to] != c.After.Value[from:to]
}

// mayBeClaim is the part of isClaim that needs no value of Before.
func (c Change) mayBeClaim() bool {
	return c.Before.Live() && !c.After.IsIntent() && strings.HasPrefix(termOf(c.Key), recordPrefix) && c.Growth() <= maxOwnerBytes
}

// isCoordination reports whether a live entry is small, and is internal, has a holder, or serves
// sessions or the hosting of entities.
func isCoordination(key paxos.Key, e *paxos.Entry) bool {
	if len(e.Ties) == 0 || paxos.StoredBytes(key, e) > maxCoordinationBytes {
		return false
	}
	for i := range e.Ties {
		if isHolder(&e.Ties[i]) {
			return true
		}
	}
	term := termOf(key)
	isHosting := len(term) > nameOffset && strings.HasPrefix(term, tuplePrefix) && strings.HasPrefix(term[nameOffset:], hostingName)
	return isHosting || strings.HasPrefix(term, sessionPrefix) || paxos.IsInternal(key)
}

// isHolder reports whether a tie is to a process, a node, or a key other than the generation of an
// emptiable bucket.
func isHolder(tie *paxos.Tie) bool {
	if tie.Kind == paxos.TieKey {
		return !paxos.IsInternal(paxos.Key(tie.Subject))
	}
	return tie.Kind != paxos.TieTime
}

// termOf returns a key without the length-prefixed name of its bucket, or "" if it has none.
func termOf(key paxos.Key) string {
	n, used := binary.Uvarint([]byte(key[:min(len(key), binary.MaxVarintLen64)]))
	if used <= 0 || n > uint64(len(key)-used) {
		return ""
	}
	return string(key[used+int(n):])
}
