package seglog

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"slices"
)

// bucket is a list of items of an index, oldest first. It stores only the bits in which they
// differ, which is about half of them: the hashes have the same low bits, and the segments, offsets
// and sizes have few high ones.
type bucket struct {
	// items has the encoded items, all of one length.
	items   []byte
	packing packing
}

const (
	// spareItems is how many items a full bucket grows by, at least.
	spareItems = 2
	// minItemBytes lets a search read each hash with one load. maxItemBytes is for all bits.
	minItemBytes, maxItemBytes = 4, 16
)

// fields are those of an item, in the order of their encoding.
type fields [4]uint32

const hashField = 0

func (r indexed) fields() fields { return fields{r.hash, r.segment, r.offset, r.size} }

func (f fields) indexed() indexed { return indexed{f[0], location{f[1], f[2], f[3]}} }

// packing is an encoding of items. It stores width bits of each field, from bit shift on, in
// little-endian order. The other bits are those of common.
type packing struct {
	common       fields
	shift, width [len(fields{})]uint8
}

// packingOf returns the shortest packing that fits some items.
func packingOf(items []indexed) (p packing) {
	if len(items) == 0 {
		return p
	}
	first, differing := items[0].fields(), fields{}
	for _, r := range items {
		for i, value := range r.fields() {
			differing[i] |= value ^ first[i]
		}
	}
	for i, set := range differing {
		if set != 0 {
			p.shift[i] = uint8(bits.TrailingZeros32(set))
			p.width[i] = uint8(bits.Len32(set)) - p.shift[i]
		}
		p.common[i] = first[i] &^ (p.mask(i) << p.shift[i])
	}
	return p
}

// mask has as many low bits as a field stores.
func (p *packing) mask(field int) uint32 { return 1<<p.width[field] - 1 }

func (p *packing) itemBytes() int {
	return max((int(p.width[0]+p.width[1]+p.width[2]+p.width[3])+7)/8, minItemBytes)
}

// stored returns the stored bits of a field, and reports whether the others are the common ones.
func (p *packing) stored(field int, value uint32) (_ uint32, fits bool) {
	stored := value >> p.shift[field] & p.mask(field)
	return stored, p.common[field]|stored<<p.shift[field] == value
}

// encode returns an item in its first itemBytes, and reports whether it fits.
func (p *packing) encode(r indexed) (item [maxItemBytes]byte, fits bool) {
	var low, high uint64
	for i, f := len(fields{})-1, r.fields(); i >= 0; i-- {
		stored, fits := p.stored(i, f[i])
		if !fits {
			return item, false
		}
		high, low = high<<p.width[i]|low>>(64-p.width[i]), low<<p.width[i]|uint64(stored)
	}
	binary.LittleEndian.PutUint64(item[:], low)
	binary.LittleEndian.PutUint64(item[8:], high)
	return item, true
}

func (p *packing) decode(encoded []byte) indexed {
	var item [maxItemBytes]byte
	copy(item[:], encoded)
	low, high, f := binary.LittleEndian.Uint64(item[:]), binary.LittleEndian.Uint64(item[8:]), p.common
	for i, width := range p.width {
		f[i] |= uint32(low) & p.mask(i) << p.shift[i]
		high, low = high>>width, low>>width|high<<(64-width)
	}
	return f.indexed()
}

// bucketWith returns a bucket with some items.
func bucketWith(items []indexed) bucket {
	b := bucket{packing: packingOf(items)}
	b.grow(len(items))
	for _, r := range items {
		b.add(r)
	}
	return b
}

// grow allocates room for more items, and for those that then fit into the size class.
func (b *bucket) grow(items int) {
	b.items = append(slices.Grow([]byte(nil), len(b.items)+items*b.packing.itemBytes()), b.items...)
}

// appendItems appends all items.
func (b *bucket) appendItems(all []indexed) []indexed {
	for item := range slices.Chunk(b.items, b.packing.itemBytes()) {
		all = append(all, b.packing.decode(item))
	}
	return all
}

func (b *bucket) add(r indexed) {
	item, fits := b.packing.encode(r)
	if !fits {
		*b = bucketWith(append(b.appendItems(make([]indexed, 0, 2*bucketItems)), r))
		return
	}
	length := b.packing.itemBytes()
	if len(b.items)+length > cap(b.items) {
		b.grow(spareItems)
	}
	b.items = append(b.items, item[:length]...)
}

// next returns the offset of the first item with a hash from an offset on, or -1.
func (b *bucket) next(hash uint32, from int) int {
	stored, fits := b.packing.stored(hashField, hash)
	mask, length := b.packing.mask(hashField), b.packing.itemBytes()
	for at := from; fits && at < len(b.items); at += length {
		if binary.LittleEndian.Uint32(b.items[at:])&mask == stored {
			return at
		}
	}
	return -1
}

// find returns the offset of an item, or -1.
func (b *bucket) find(r indexed) int {
	item, fits := b.packing.encode(r)
	length := b.packing.itemBytes()
	for at := b.next(r.hash, 0); fits && at >= 0; at = b.next(r.hash, at+length) {
		if bytes.HasPrefix(b.items[at:], item[:length]) {
			return at
		}
	}
	return -1
}

// remove removes an item, which must exist.
func (b *bucket) remove(r indexed) {
	at := b.find(r)
	b.items = slices.Delete(b.items, at, at+b.packing.itemBytes())
}

// appendLocations appends the locations of a hash.
func (b *bucket) appendLocations(all []location, hash uint32) []location {
	length := b.packing.itemBytes()
	for at := b.next(hash, 0); at >= 0; at = b.next(hash, at+length) {
		all = append(all, b.packing.decode(b.items[at:at+length]).location)
	}
	return all
}
