package archive

import "github.com/paxoskv/paxoskv/internal/paxos"

// tupleHeaderBytes is the size of the version, the tag and the arity that begin an encoded tuple.
const tupleHeaderBytes = 3

// storedKeyBytes returns the size of the key as a member stores it: after the name of its bucket,
// which follows a varint.
func (r *Record) storedKeyBytes(bucket string) int {
	return 1 + len(bucket)/128 + len(bucket) + r.key.length
}

// tiedBytes returns the stored size of the keys that the record is tied to.
func (r *Record) tiedBytes(bucket string) (bytes int) {
	for _, target := range r.Targets {
		bytes += target.storedKeyBytes(bucket)
	}
	return bytes
}

// ValueBytes returns the size of the encoded value.
func (r *Record) ValueBytes() int { return r.value.length }

// StoredBytes returns paxos.StoredBytes of the record in a bucket. An emptiable bucket adds a tie.
func (r *Record) StoredBytes(bucket string) int {
	return paxos.RecordOverhead + r.storedKeyBytes(bucket) + r.value.length + r.tiedBytes(bucket)
}

// OwnerBytes returns the part of StoredBytes that the record of an entity has besides its key and
// state. If the entity has no state, the record exists only for its owner, and that is all of it.
func (r *Record) OwnerBytes(bucket string) int {
	if r.overheadBytes > 0 && r.value.length-r.overheadBytes == tupleHeaderBytes {
		return r.StoredBytes(bucket)
	}
	return r.overheadBytes
}
