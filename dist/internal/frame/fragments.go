package frame

import (
	"encoding/binary"
	"errors"
	"sync/atomic"
)

// With DFLAG_FRAGMENTS, every frame starts with a distribution header, and a large message may be
// split into fragments that are interleaved with other frames.
const (
	version       = 131
	tagHeader     = 68 // an unfragmented message
	tagFirst      = 69 // the first fragment
	tagNext       = 70
	fragmentBytes = 4 + 2 + 16 // length prefix, tags, sequence ID and fragment ID
)

// Header is the distribution header of an unfragmented message without atom cache references.
var Header = []byte{version, tagHeader, 0}

// ErrFragments reports a malformed or out-of-sequence fragment.
var ErrFragments = errors.New("frame: malformed or out-of-sequence fragment")

// Fragments iterates over the fragments of one outgoing message.
type Fragments struct {
	// Compressed reports that the message had CompressedHeader.
	Compressed bool

	rest         []byte
	number, left uint64
	size         int
	begun        bool
}

// Split splits a message without a header into frames of at most size bytes. number is the sequence
// ID, which must be unique among the messages in flight. The protocol requires the control tuple to
// fit the first fragment; it is far smaller than any size in use.
func Split(message []byte, number uint64, size int) *Fragments {
	room := size - fragmentBytes - 1
	return &Fragments{rest: message, number: number, size: size, left: uint64((len(message) + room - 1) / room)}
}

// Bytes returns the total size of the remaining frames.
func (f *Fragments) Bytes() int {
	n := len(f.rest) + int(f.left)*fragmentBytes
	if !f.begun {
		n++
	}
	return n
}

// Next appends the next frame to dst; more reports whether others follow.
func (f *Fragments) Next(dst []byte) (frame []byte, more bool) {
	part := f.rest[:min(len(f.rest), f.size-fragmentBytes-1)]
	f.rest = f.rest[len(part):]
	tag, refs := byte(tagNext), []byte(nil)
	if !f.begun {
		f.begun, tag, refs = true, tagFirst, []byte{0}
	}
	if f.Compressed {
		tag += compressedOffset
	}
	dst = binary.BigEndian.AppendUint32(dst, uint32(fragmentBytes-4+len(refs)+len(part)))
	dst = append(dst, version, tag)
	dst = binary.BigEndian.AppendUint64(dst, f.number)
	dst = binary.BigEndian.AppendUint64(dst, f.left)
	f.left--
	return append(append(dst, refs...), part...), f.left > 0
}

// Joiner reassembles fragmented messages. It is not safe for concurrent use.
type Joiner struct {
	max     int
	partial map[uint64]*partial
	// buffered is the memory of the incomplete messages, also those of other Joiners.
	buffered      *atomic.Int64
	substituteFor func(head []byte) *Substitute
}

// A Substitute replaces an incomplete message when the other incomplete ones take more than Limit
// bytes.
type Substitute struct {
	Message []byte
	Limit   int
}

type partial struct {
	b    []byte
	left uint64
	// substitute is nil if the message cannot be replaced. replaced reports that b is the
	// substitute.
	substitute *Substitute
	replaced   bool
}

// maxGrowth bounds how much the buffer of a message grows at once, as a multiple of the bytes that
// have arrived.
const maxGrowth = 4

// add appends a fragment. It grows the buffer towards the size that the remaining fragments
// announce, because append alone would allocate five times a large message.
func (p *partial) add(fragment []byte) {
	if len(p.b)+len(fragment) > cap(p.b) {
		arrived := len(p.b) + len(fragment)
		fragments := min(p.left, uint64(maxGrowth*arrived/len(fragment)))
		p.b = append(make([]byte, 0, len(p.b)+int(fragments)*len(fragment)), p.b...)
	}
	p.b = append(p.b, fragment...)
}

// NewJoiner returns a Joiner that rejects messages larger than max bytes.
func NewJoiner(max int) *Joiner {
	return &Joiner{max: max, partial: make(map[uint64]*partial), buffered: new(atomic.Int64)}
}

// Shed makes the Joiner count its memory in buffered, and call substituteFor with the beginning of
// each fragmented message. It must precede the first Join.
func (j *Joiner) Shed(buffered *atomic.Int64, substituteFor func(head []byte) *Substitute) {
	j.buffered, j.substituteFor = buffered, substituteFor
}

// Close discards the incomplete messages.
func (j *Joiner) Close() {
	for number := range j.partial {
		j.remove(number)
	}
}

func (j *Joiner) remove(number uint64) {
	j.buffered.Add(-int64(cap(j.partial[number].b)))
	delete(j.partial, number)
}

// add appends a fragment to a message, or replaces the message.
func (j *Joiner) add(p *partial, fragment []byte, first bool) {
	before := cap(p.b)
	switch others := int(j.buffered.Load()) - before; {
	case p.replaced:
	case p.substitute != nil && others > p.substitute.Limit:
		p.b, p.replaced = p.substitute.Message, true
	default:
		p.add(fragment)
	}
	j.buffered.Add(int64(cap(p.b) - before))
	if first && j.substituteFor != nil {
		p.substitute = j.substituteFor(p.b)
	}
}

// IsFragment reports whether a frame is a fragment.
func IsFragment(b []byte) bool {
	return len(b) > 1 && b[0] == version && (isFirst(b[1]) || b[1] == tagNext || b[1] == tagNext+compressedOffset)
}

func isFirst(tag byte) bool { return tag == tagFirst || tag == tagFirst+compressedOffset }

// Join adds a fragment. After the last one it returns the whole message, prefixed with Header or
// CompressedHeader; before that it returns nil.
func (j *Joiner) Join(b []byte) ([]byte, error) {
	if len(b) < fragmentBytes-4 {
		return nil, ErrFragments
	}
	number, left, rest := binary.BigEndian.Uint64(b[2:]), binary.BigEndian.Uint64(b[10:]), b[18:]
	p := j.partial[number]
	if isFirst(b[1]) {
		if p != nil || left == 0 || len(rest) == 0 || rest[0] != 0 {
			return nil, ErrFragments
		}
		p, rest = &partial{b: []byte{version, b[1] - tagFirst + tagHeader, 0}, left: left}, rest[1:]
		j.partial[number] = p
		j.buffered.Add(int64(cap(p.b)))
	}
	if p == nil || p.left != left {
		return nil, ErrFragments
	}
	if len(p.b)+len(rest) > j.max {
		return nil, ErrTooLarge
	}
	j.add(p, rest, isFirst(b[1]))
	p.left--
	if p.left > 0 {
		return nil, nil
	}
	j.remove(number)
	if len(p.b) == len(Header) {
		return nil, ErrFragments
	}
	return p.b, nil
}
