package disk

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// maxInlineKeyBytes is the maximum length of a key that is stored as a name, in bytes, so that a
// page fits several. Longer keys are hashed.
const maxInlineKeyBytes = 512

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

const sealLength = 4

// seal prefixes a value with a checksum of its key and content.
func seal(key, value []byte) []byte {
	return sealInPlace(key, append(make([]byte, sealLength, sealLength+len(value)), value...))
}

// sealInPlace is seal for a value that is preceded by room for its checksum.
func sealInPlace(key, sealed []byte) []byte {
	binary.BigEndian.PutUint32(sealed, crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, sealed[sealLength:]))
	return sealed
}

// unseal strips the checksum and reports whether it matches.
func unseal(key, sealed []byte) (value []byte, ok bool) {
	if len(sealed) < sealLength {
		return nil, false
	}
	value = sealed[sealLength:]
	return value, binary.BigEndian.Uint32(sealed) == crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value)
}

func checksumMismatch(name []byte) error {
	return fmt.Errorf("%w: checksum mismatch in the value of %q", ErrDamaged, name)
}

// tally summarizes a bucket: the number of values, and an order-independent digest of their
// checksums and lengths.
type tally struct{ count, digest uint64 }

func (t *tally) add(sealed []byte) {
	t.count++
	t.digest ^= digestOf(sealed)
}

func (t *tally) remove(sealed []byte) {
	t.count--
	t.digest ^= digestOf(sealed)
}

// digestOf hashes the checksum and the length of a sealed value with the finalizer of SplitMix64.
// The result is part of the disk format.
func digestOf(sealed []byte) uint64 {
	x := uint64(binary.BigEndian.Uint32(sealed))<<32 | uint64(uint32(len(sealed)))
	x ^= x >> 30
	x *= 0xbf58476d1ce4e5b9
	x ^= x >> 27
	x *= 0x94d049bb133111eb
	return x ^ x>>31
}

// The first (kind) and last (part) bytes of the names in the keys bucket.
const (
	kindSlot        = 's'
	kindKey         = 'k'
	kindLong        = 'l'
	partHeld        = 'h'
	partPromise     = 'p'
	partProvisional = 'v'
)

func slotName(slot int) []byte {
	return binary.BigEndian.AppendUint16([]byte{kindSlot}, uint16(slot))
}

// recordName returns the name under which a part of a key's record is stored. If the name contains
// only a hash of the key, prefix is the encoded key, which must precede the value.
func recordName(k paxos.Key, part byte) (name, prefix []byte) {
	if len(k) <= maxInlineKeyBytes {
		name = make([]byte, 0, len(k)+2)
		return append(append(append(name, kindKey), k...), part), nil
	}
	sum := sha256.Sum256([]byte(k))
	name = append(append(append(name, kindLong), sum[:]...), part)
	prefix = binary.AppendUvarint(nil, uint64(len(k)))
	return name, append(prefix, k...)
}

// splitRecord is the reverse of recordName.
func splitRecord(name, value []byte) (k paxos.Key, part byte, rest []byte, err error) {
	if len(name) < 2 {
		return "", 0, nil, fmt.Errorf("%w: invalid record name %x", ErrDamaged, name)
	}
	part, body := name[len(name)-1], name[1:len(name)-1]
	if name[0] == kindKey {
		return paxos.Key(body), part, value, nil
	}
	n, used := binary.Uvarint(value)
	if used <= 0 || n > uint64(len(value)-used) {
		return "", 0, nil, fmt.Errorf("%w: a long key of %d bytes is truncated", ErrDamaged, n)
	}
	key, rest := value[used:used+int(n)], value[used+int(n):]
	if sum := sha256.Sum256(key); !bytes.Equal(sum[:], body) {
		return "", 0, nil, fmt.Errorf("%w: a long key does not match its hash", ErrDamaged)
	}
	return paxos.Key(key), part, rest, nil
}
