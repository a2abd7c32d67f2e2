package tree

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/seal"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// maxInlineKeyBytes is the maximum length of a key that is stored as a name, in bytes, so that a
// page fits several. Longer keys are hashed.
const maxInlineKeyBytes = 512

// maxNameLength includes the kind and the part.
const maxNameLength = maxInlineKeyBytes + 2

func checksumMismatch(name []byte) error {
	return fmt.Errorf("%w: checksum mismatch in the value of %q", fault.ErrDamaged, name)
}

// tally summarizes a bucket: the number of values, and an order-independent digest of their
// checksums and lengths.
type tally struct{ Count, Digest uint64 }

func (t *tally) add(sealed []byte) {
	t.Count++
	t.Digest ^= digestOf(sealed)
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

// recordName returns the name under which a part of a key's record is stored.
func recordName(k paxos.Key, part byte) []byte {
	if len(k) <= maxInlineKeyBytes {
		return append(append([]byte{kindKey}, k...), part)
	}
	sum := sha256.Sum256([]byte(k))
	return append(append([]byte{kindLong}, sum[:]...), part)
}

// splitRecord is the reverse of recordName. A long key precedes the rest of the value.
func splitRecord(name, value []byte) (k paxos.Key, part byte, rest []byte, err error) {
	if len(name) < 2 {
		return "", 0, nil, fmt.Errorf("%w: invalid record name %x", fault.ErrDamaged, name)
	}
	part, body := name[len(name)-1], name[1:len(name)-1]
	if name[0] == kindKey {
		return paxos.Key(body), part, value, nil
	}
	n, used := binary.Uvarint(value)
	if used <= 0 || n > uint64(len(value)-used) {
		return "", 0, nil, fmt.Errorf("%w: a long key of %d bytes is truncated", fault.ErrDamaged, n)
	}
	key, rest := value[used:used+int(n)], value[used+int(n):]
	if sum := sha256.Sum256(key); !bytes.Equal(sum[:], body) {
		return "", 0, nil, fmt.Errorf("%w: a long key does not match its hash", fault.ErrDamaged)
	}
	return paxos.Key(key), part, rest, nil
}

func (t tally) compare(want tally, bucket []byte) error {
	if t != want {
		return fmt.Errorf("%w: bucket %s has %d values with digest %x, expected %d with %x",
			fault.ErrDamaged, bucket, t.Count, t.Digest, want.Count, want.Digest)
	}
	return nil
}

// readKey decodes a value of the keys bucket. An accepted ballot also counts as promised. A higher
// promise is read afterwards, because its name sorts later.
func readKey(name, sealed []byte) (w paxos.Write, err error) {
	value, ok := seal.Strip(name, sealed)
	if !ok {
		return w, checksumMismatch(name)
	}
	if name[0] == kindSlot {
		return readSlot(name, value)
	}
	key, part, rest, err := splitRecord(name, value)
	if err != nil {
		return w, err
	}
	w.Record.Key = key
	switch part {
	case partHeld:
		w.Kind = paxos.WriteRecord
		w.Record.Held, err = codec.ReadHeld(rest)
		w.Record.Promised = w.Record.Held.Ballot
	case partPromise:
		w.Kind = paxos.WritePromise
		w.Record.Promised, err = codec.ReadBallot(rest)
	case partProvisional:
		w.Kind = paxos.WriteProvisional
		w.Record.Provisional, err = codec.ReadProvisional(rest)
	default:
		err = fmt.Errorf("unknown part %q", part)
	}
	if err != nil {
		return w, fmt.Errorf("%w: invalid record of %q: %w", fault.ErrDamaged, key, err)
	}
	return w, nil
}

func readSlot(name, value []byte) (w paxos.Write, err error) {
	s := paxos.SlotState{}
	s.Floor, s.Collected, err = codec.ReadSlot(value)
	if err != nil || len(name) != 3 {
		return w, fmt.Errorf("%w: invalid slot %x: %w", fault.ErrDamaged, name, err)
	}
	s.Slot = int(name[1])<<8 | int(name[2])
	if s.Slot >= paxos.Slots {
		return w, fmt.Errorf("%w: slot %d is out of range", fault.ErrDamaged, s.Slot)
	}
	return paxos.Write{Kind: paxos.WriteSlot, Slot: &s}, nil
}
