package seglog

import (
	"bytes"
	"encoding/binary"
	"math"
)

// about is the metadata that changes rarely. Its body has the two places, the number of segments
// and the differences of their numbers as varints, and the state.
type about struct {
	// No record before wiped is live, and none before unflagged has its flag.
	wiped, unflagged place
	// segments has the numbers of the segments in ascending order, up to the one with the entry.
	segments []uint32
	state    []byte
	// overhead is the length of the body without the state.
	overhead int64
}

func (a *about) encode() []byte {
	b := binary.BigEndian.AppendUint64(nil, uint64(a.wiped))
	b = binary.BigEndian.AppendUint64(b, uint64(a.unflagged))
	b = binary.AppendUvarint(b, uint64(len(a.segments)))
	last := uint32(0)
	for _, number := range a.segments {
		b, last = binary.AppendUvarint(b, uint64(number-last)), number
	}
	a.overhead = int64(len(b))
	return append(b, a.state...)
}

func parseAbout(body []byte) (a about, ok bool) {
	if len(body) < 16 {
		return a, false
	}
	a.wiped, a.unflagged = place(binary.BigEndian.Uint64(body)), place(binary.BigEndian.Uint64(body[8:]))
	count, used := binary.Uvarint(body[16:])
	if used <= 0 || count == 0 {
		return a, false
	}
	rest, last := body[16+used:], uint64(0)
	for range count {
		step, used := binary.Uvarint(rest)
		if used <= 0 || step == 0 || step >= math.MaxUint32-last {
			return a, false
		}
		rest, last = rest[used:], last+step
		a.segments = append(a.segments, uint32(last))
	}
	a.state, a.overhead = bytes.Clone(rest), int64(len(body)-len(rest))
	return a, true
}

// maxNextBytes bounds the length of the next about entry, which may list one more segment.
func (a *about) maxNextBytes(state []byte) int64 {
	const maxGrowth = 32
	return maxPrefixBytes + a.overhead + maxGrowth + int64(max(len(a.state), len(state)))
}

// typicalAboutBytes is maxNextBytes for any log with a number of segments, if their numbers differ
// by less than 16,384.
func typicalAboutBytes(segments int64, state []byte) int64 {
	const bytesPerSegment = 2
	typical := about{overhead: 2*placeBytes + bytesPerSegment*segments}
	return typical.maxNextBytes(state)
}
