package entitykey

import (
	"encoding/binary"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/term"
)

// A host stores the casts that it can neither run nor keep as a backlog: the sequence of their
// payloads, each after its size in 32 bits. That sequence is cut into chunks, so a cast may exceed
// the limit on values.

const (
	castsTag = etf.Atom("paxos_kv_entity_casts")
	// chunkPositionBytes is the size of the binary with Token, Random and Offset.
	chunkPositionBytes = 24
	// castSizeBytes is the length of the size before each cast.
	castSizeBytes = 4
)

// Backlog identifies the casts that one release has stored.
type Backlog struct {
	// Token is the fencing token of the record before that release, or 0 if the host had no claim.
	Token  uint64
	Random uint64
}

// Chunk is a part of a backlog.
type Chunk struct {
	ID string
	Backlog
	// Offset is the number of bytes in the earlier chunks.
	Offset uint64
}

// CastsOf returns the prefix of the chunks of a kind.
func CastsOf(kind etf.Term) etf.Term { return etf.Tuple{castsTag, kind} }

// CastsOfEntity returns the prefix of the chunks of an entity.
func CastsOfEntity(kind etf.Term, id string) etf.Term { return etf.Tuple{castsTag, kind, []byte(id)} }

// Key returns the key of the chunk. The keys of an entity sort in the order of its casts.
func (c Chunk) Key(kind etf.Term) etf.Term {
	position := make([]byte, 0, chunkPositionBytes)
	for _, n := range []uint64{c.Token, c.Random, c.Offset} {
		position = binary.BigEndian.AppendUint64(position, n)
	}
	return etf.Tuple{castsTag, kind, []byte(c.ID), position}
}

// ParseChunkKey parses an encoded key, and reports whether it is that of a chunk.
func ParseChunkKey(key term.Raw) (Chunk, bool) {
	parts := open(key, 4)
	if len(parts) != 4 || decode(parts[0]) != etf.Term(castsTag) {
		return Chunk{}, false
	}
	id, isBinary := decode(parts[2]).([]byte)
	position, _ := decode(parts[3]).([]byte)
	if !isBinary || len(id) > MaxIDBytes || len(position) != chunkPositionBytes {
		return Chunk{}, false
	}
	backlog := Backlog{Token: binary.BigEndian.Uint64(position), Random: binary.BigEndian.Uint64(position[8:])}
	return Chunk{ID: string(id), Backlog: backlog, Offset: binary.BigEndian.Uint64(position[16:])}, true
}

var hasCastsTag, _ = term.Prefix(etf.Tuple{castsTag}) // the prefix is valid

// IsChunkKey reports whether a key in the encoding of term.Key begins like that of a chunk.
func IsChunkKey(key term.Raw) bool { return hasCastsTag(string(key)) }

// EncodeBacklog returns the bytes of a backlog.
func EncodeBacklog(casts []term.Raw) (backlog []byte) {
	for _, cast := range casts {
		backlog = append(binary.BigEndian.AppendUint32(backlog, uint32(len(cast))), cast...)
	}
	return backlog
}

// DecodeBacklog returns the complete casts in the first bytes of a backlog.
func DecodeBacklog(backlog []byte) (casts []term.Raw) {
	for len(backlog) >= castSizeBytes {
		size, rest := binary.BigEndian.Uint32(backlog), backlog[castSizeBytes:]
		if uint64(size) > uint64(len(rest)) {
			break
		}
		casts, backlog = append(casts, term.Raw(rest[:size:size])), rest[size:]
	}
	return casts
}

// WithStoredCasts returns the owner of a record that a host has released after it has stored casts.
// No lock has the fencing token 0, so a host that does not know this mark takes it for a former
// owner.
func WithStoredCasts(host etf.Pid) Owner { return Owner{Pid: host} }

// MarksStoredCasts reports whether the owner is a result of WithStoredCasts.
func (o Owner) MarksStoredCasts() bool { return o.Token == 0 && o.Pid != etf.Pid{} }
