package transfer

import (
	"encoding/binary"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

const (
	// entriesPerCell and cellBytes make a sketch one byte per entry. A larger cell would list more
	// equal keys beside each one that differs.
	entriesPerCell = 2
	cellBytes      = 2
	// maxCells keeps it unlikely that two bytes are equal by chance in any cell of a slot.
	maxCells = 4096
)

// sketch has the digests of the cells of a slot. It has at least one.
type sketch []paxos.Digest

// cellOf returns the cell of a key. The lowest bits of the hash select the slot.
func (s sketch) cellOf(keyHash uint32) int { return int(keyHash/paxos.Slots) % len(s) }

// abridged returns paxos.SlotSketch.Cells. Each request selects other bytes of the digests, so a
// collision does not recur.
func (s sketch) abridged(id paxos.ExchangeID) string {
	cells, salt := make([]byte, 0, cellBytes*len(s)), paxos.Mix(id.Serial)
	for _, d := range s {
		cells = binary.BigEndian.AppendUint16(cells, uint16(paxos.Mix(d.High^salt)+d.Low))
	}
	return string(cells)
}

// differing returns the cells in which s differs from an abridged sketch of the same length.
func (s sketch) differing(id paxos.ExchangeID, theirs string) cellSet {
	ours, set := s.abridged(id), make([]byte, (len(s)+7)/8)
	for i := range s {
		if at := cellBytes * i; ours[at:at+cellBytes] != theirs[at:at+cellBytes] {
			set[i/8] |= 1 << (i % 8)
		}
	}
	return cellSet(set)
}

// without returns the digest of the cells that are not in a set.
func (s sketch) without(set cellSet) (sum paxos.Digest) {
	for i, d := range s {
		if !set.has(i) {
			sum.Add(d)
		}
	}
	return sum
}

// cellSet is paxos.SlotDifference.Differing.
type cellSet string

func (c cellSet) has(cell int) bool { return cell/8 < len(c) && c[cell/8]>>(cell%8)&1 == 1 }

func (c cellSet) count() (cells int) {
	for cell := range 8 * len(c) {
		if c.has(cell) {
			cells++
		}
	}
	return cells
}
