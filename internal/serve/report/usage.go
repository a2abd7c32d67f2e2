package report

import (
	"bytes"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// maxSegmentBytes is the length of the longest first segment that forms a group.
const maxSegmentBytes = 128

// usage groups the keys of a census.
type usage struct{ buckets, prefixes, kinds, rejected tally }

// add counts a key, which is a canonical term.
func (u *usage) add(bucketName string, key term.Raw, size int64) {
	prefix, rest := firstSegment(key)
	u.buckets.add(groupID{name: bucketName}, size)
	u.prefixes.add(groupID{bucketName, prefix}, size)
	if bucketName == bucket.DefaultBucket && rest != nil && belongsToEntity(key) {
		kind, _ := cutAtom(rest) // a singleton has none
		u.kinds.add(groupID{name: string(kind)}, size)
		if entitykey.IsRejectedKey(key) {
			u.rejected.add(groupID{name: string(kind)}, size)
		}
	}
}

// belongsToEntity reports whether a key is that of a record, a message, a receipt, a timer or
// stored casts. Each has the kind as its second element.
func belongsToEntity(key term.Raw) bool {
	return entitykey.IsRecordKey(key) || entitykey.IsMessageKey(key) || entitykey.IsReceiptKey(key) ||
		entitykey.IsRejectedKey(key) || entitykey.IsTimerKey(key) || entitykey.IsChunkKey(key)
}

func (u *usage) result() status.Census {
	return status.Census{Counted: true, Buckets: u.buckets.largest(), Prefixes: u.prefixes.largest(), Kinds: u.kinds.largest(),
		Rejected: u.rejected.largest()}
}

// firstSegment returns "app/" for the text app/mode, "{user}" for the tuple {user, 42}, and "" for
// a key without such a prefix. rest has the further elements of that tuple. It decodes no term,
// because a census calls it for each key under the lock of the state machine.
func firstSegment(key term.Raw) (prefix string, rest []byte) {
	// The lengths of the version, the tag and the length field, in bytes.
	const binaryHeader, stringHeader, tupleHeader = 6, 4, 3
	switch {
	case len(key) > binaryHeader && key[1] == termfmt.TagBinary:
		return pathSegment(key[binaryHeader:]), nil
	case len(key) > stringHeader && key[1] == termfmt.TagString:
		return pathSegment(key[stringHeader:]), nil
	case len(key) > tupleHeader && key[1] == termfmt.TagSmallTuple:
		if name, rest := cutAtom(key[tupleHeader:]); len(name) > 0 {
			return "{" + string(name) + "}", rest
		}
	}
	return "", nil
}

// pathSegment returns a non-empty path up to its first slash, not counting a leading one, or "".
func pathSegment(path []byte) string {
	i := bytes.IndexByte(path[1:min(len(path), maxSegmentBytes)], '/')
	if i < 0 {
		return ""
	}
	return string(path[:i+2])
}

// cutAtom splits canonical terms after the first one, if that is an atom of at most 255 bytes.
func cutAtom(terms []byte) (name, rest []byte) {
	if len(terms) < 2 || terms[0] != termfmt.TagSmallUTF8 {
		return nil, nil
	}
	end := min(2+int(terms[1]), len(terms))
	return terms[2:end], terms[end:]
}
