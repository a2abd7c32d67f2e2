// Package seal protects a value with a checksum. The checksum also covers a label, such as the name
// of the value, so an intact value in the wrong place does not match.
package seal

import (
	"encoding/binary"
	"hash/crc32"
)

// Length is the number of bytes that Add adds.
const Length = 4

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Checksum returns the checksum of a value, for a caller that stores it elsewhere.
func Checksum(label, value []byte) uint32 {
	return crc32.Update(crc32.Checksum(label, castagnoli), castagnoli, value)
}

// Add prefixes a value with its checksum.
func Add(label, value []byte) []byte {
	return append(binary.BigEndian.AppendUint32(nil, Checksum(label, value)), value...)
}

// Strip removes the checksum, and reports whether it matches.
func Strip(label, sealed []byte) (value []byte, ok bool) {
	if len(sealed) < Length {
		return nil, false
	}
	value = sealed[Length:]
	return value, binary.BigEndian.Uint32(sealed) == Checksum(label, value)
}
