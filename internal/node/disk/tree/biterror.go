package tree

import (
	"hash/crc32"
	"slices"

	"github.com/paxoskv/paxoskv/internal/node/disk/seal"
)

// correctBit flips the one bit of b with which isRight holds, and reports whether there is one. It
// is for about 512 bytes under a CRC-32C: an error of two to four bits is then never taken for one
// of a single bit, and random content only once in a million times.
func correctBit(b []byte, isRight func() bool) bool {
	for bit := range 8 * len(b) {
		b[bit/8] ^= 1 << (bit % 8)
		if isRight() {
			return true
		}
		b[bit/8] ^= 1 << (bit % 8)
	}
	return false
}

func checksumOfName(name []byte) uint32 { return seal.Checksum(name, nil) }

// checksumBefore returns the checksumOfName of each name under which some content has a checksum.
// It runs the CRC backward.
func checksumBefore(content []byte, checksum uint32) uint32 {
	crc := ^checksum
	for _, b := range slices.Backward(content) {
		for range 8 {
			low := crc >> 31
			crc = (crc^low*crc32.Castagnoli)<<1 | low
		}
		crc ^= uint32(b)
	}
	return ^crc
}
