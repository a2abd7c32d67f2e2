package disk

import (
	"encoding/binary"
	"hash/crc32"
)

// A journal consists of sectors, the unit that a disk writes atomically. A commit occupies
// consecutive sectors, each with this layout:
//
//	checksum  4 bytes
//	length    4 bytes, of the payload of the whole commit
//	number    8 bytes, of the commit
//	payload   the next part of the payload, padded with zeros
//
// The checksum covers the rest of the sector, the journal's ID and the sector's index, so it also
// detects misdirected writes.
const (
	sectorSize   = 512
	sectorHeader = 16
	sectorRoom   = sectorSize - sectorHeader
)

// sectorsFor returns the number of sectors that a payload needs.
func sectorsFor(length int) int { return (length + sectorRoom - 1) / sectorRoom }

// sectorAddress identifies a sector by journal ID and index.
type sectorAddress struct {
	journal uint64
	at      int
}

func (p sectorAddress) checksum(sector []byte) uint32 {
	var b [16]byte
	binary.BigEndian.PutUint64(b[:], p.journal)
	binary.BigEndian.PutUint64(b[8:], uint64(p.at))
	return crc32.Update(crc32.Checksum(b[:], castagnoli), castagnoli, sector[4:])
}

// fill writes a sector with the first bytes of rest, and returns the remaining bytes.
func (p sectorAddress) fill(sector []byte, number uint64, length int, rest []byte) []byte {
	binary.BigEndian.PutUint32(sector[4:], uint32(length))
	binary.BigEndian.PutUint64(sector[8:], number)
	n := copy(sector[sectorHeader:], rest)
	clear(sector[sectorHeader+n:])
	binary.BigEndian.PutUint32(sector, p.checksum(sector))
	return rest[n:]
}

// intact reports whether a sector is undamaged and was written at this position.
func (p sectorAddress) intact(sector []byte) bool {
	return binary.BigEndian.Uint32(sector) == p.checksum(sector)
}
