package disk

import (
	"encoding/binary"
	"hash/crc32"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

const sealLength = 4

func checksum(label, value []byte) uint32 {
	return crc32.Update(crc32.Checksum(label, castagnoli), castagnoli, value)
}

// seal prefixes a value with a checksum of a label and its content.
func seal(label, value []byte) []byte {
	return append(binary.BigEndian.AppendUint32(nil, checksum(label, value)), value...)
}

// unseal strips the checksum and reports whether it matches.
func unseal(label, sealed []byte) (value []byte, ok bool) {
	if len(sealed) < sealLength {
		return nil, false
	}
	value = sealed[sealLength:]
	return value, binary.BigEndian.Uint32(sealed) == checksum(label, value)
}
