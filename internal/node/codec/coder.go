package codec

import (
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
	"sync"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// coder encodes or decodes a frame. Each type has one function for both directions, which visits
// its fields in order by pointer. Encoding never modifies a value, because other goroutines may be
// reading it.
//
// The first error is sticky. After it, output is discarded and reads return zeros and empty lists,
// so the functions need no error checks and terminate quickly.
type coder struct {
	buf     []byte
	reading bool
	err     error
	ids     identities

	// next is the context of the message being encoded, and changed reports whether it differs from
	// the previous one.
	next    context
	changed bool

	// pos is the read offset in buf.
	pos int
	// lists is the memory of the frame's decoded lists, in bytes.
	lists int
	names names
	// arena is an arena for short-lived strings. While useArena is set, decoded strings are
	// allocated in it.
	arena    containers.StringArena
	useArena bool
	// draft and ties are scratch space for cachedEntry.
	draft paxos.Entry
	ties  []paxos.Tie
	// onlyTie is scratch space for readEntry.
	onlyTie [1]paxos.Tie
}

// coders pools coders, so that their tables of IDs and names are reused.
var coders = sync.Pool{New: func() any { return new(coder) }}

// reset clears the state of the frame and keeps the interned names.
func (c *coder) reset() {
	if ids := &c.ids; cap(ids.all) > maxPooledTable {
		*ids = identities{}
	} else {
		clear(ids.all)
		ids.all = ids.all[:0]
		clear(ids.index)
	}
	c.buf, c.reading, c.err, c.pos, c.lists = nil, false, nil, 0, 0
}

func (c *coder) release() {
	c.reset()
	coders.Put(c)
}

func (c *coder) fail(sentinel error, format string, args ...any) {
	if c.err == nil {
		c.err = fmt.Errorf("%w: "+format, append([]any{sentinel}, args...)...)
		if c.reading {
			c.err = fmt.Errorf("%w at byte %d", c.err, c.pos)
		}
	}
	c.pos = len(c.buf)
}

// left returns the number of unread bytes; 0 after an error.
func (c *coder) left() int { return len(c.buf) - c.pos }

// head encodes the tag of a message, and its context if that has changed.
func (c *coder) head(tag byte) {
	switch {
	case c.reading: // already consumed, to select the type
	case !c.changed:
		c.buf = append(c.buf, tag)
	default:
		c.buf = append(c.buf, tag|withContext)
		c.uvarint((*uint64)(&c.next.cluster))
		c.uvarint((*uint64)(&c.next.epoch))
	}
}

func (c *coder) byte(b *byte) {
	switch {
	case !c.reading:
		c.buf = append(c.buf, *b)
	case c.pos >= len(c.buf):
		*b = 0
		c.fail(ErrTruncated, "a byte is missing")
	default:
		*b = c.buf[c.pos]
		c.pos++
	}
}

func (c *coder) bool(v *bool) {
	b := byte(0)
	if *v {
		b = 1
	}
	c.byte(&b)
	if b > 1 {
		c.fail(ErrMalformed, "invalid bool %d", b)
	}
	if c.reading {
		*v = b == 1
	}
}

func (c *coder) uvarint(v *uint64) {
	if c.reading {
		*v = c.readUvarint()
		return
	}
	c.write(*v)
}

// write encodes an unsigned varint. It is separate from uvarint so that it can be inlined.
func (c *coder) write(v uint64) {
	if v < 0x80 {
		c.buf = append(c.buf, byte(v))
		return
	}
	c.buf = binary.AppendUvarint(c.buf, v)
}

func (c *coder) readUvarint() uint64 {
	if c.pos < len(c.buf) && c.buf[c.pos] < 0x80 {
		c.pos++
		return uint64(c.buf[c.pos-1])
	}
	// A ballot counter is a time in microseconds, which takes eight bytes. Join their groups of
	// seven bits without a loop.
	if c.left() >= 8 {
		if x := binary.LittleEndian.Uint64(c.buf[c.pos:]); x&0x8080808080808080 == 0x0080808080808080 {
			c.pos += 8
			x = x&0x007f007f007f007f | x&0x7f007f007f007f00>>1
			x = x&0x00003fff00003fff | x&0x3fff00003fff0000>>2
			return x&0x000000000fffffff | x&0x0fffffff00000000>>4
		}
	}
	v, n := binary.Uvarint(c.buf[c.pos:])
	c.skip(n)
	return v
}

func (c *coder) varint(v *int64) {
	if !c.reading {
		c.buf = binary.AppendVarint(c.buf, *v)
		return
	}
	n := 0
	*v, n = binary.Varint(c.buf[c.pos:])
	c.skip(n)
}

// skip advances past a varint. n is the length or error code from encoding/binary.
func (c *coder) skip(n int) {
	switch {
	case n == 0:
		c.fail(ErrTruncated, "incomplete varint")
	case n < 0:
		c.fail(ErrMalformed, "varint overflows 64 bits")
	default:
		c.pos += n
	}
}

func (c *coder) uint32(v *uint32) {
	n := uint64(*v)
	c.uvarint(&n)
	if n > math.MaxUint32 {
		c.fail(ErrMalformed, "%d has more than 32 bits", n)
	}
	if c.reading {
		*v = uint32(n)
	}
}

// within codes an int from 0 to top.
func (c *coder) within(v *int, top int) {
	n := uint64(*v)
	c.uvarint(&n)
	if n > uint64(top) {
		c.fail(ErrMalformed, "%d is not within 0 to %d", int64(n), top)
	}
	if c.reading {
		*v = int(n)
	}
}

func (c *coder) text(s *string) {
	if c.reading {
		switch b := c.bytes(); {
		case string(b) == *s:
		case c.useArena:
			*s = c.arena.Add(b)
		default:
			*s = string(b)
		}
		return
	}
	c.write(uint64(len(*s)))
	c.buf = append(c.buf, *s...)
}

func (c *coder) key(k *paxos.Key) { c.text((*string)(k)) }

// transientKey codes a key that the receiver discards soon, such as that of a vote.
func (c *coder) transientKey(k *paxos.Key) {
	c.useArena = c.reading
	c.key(k)
	c.useArena = false
}

// bytes decodes a string without copying it.
func (c *coder) bytes() []byte {
	n := c.readUvarint()
	if n > uint64(c.left()) {
		c.fail(ErrTruncated, "a string of %d bytes, %d left", n, c.left())
		return nil
	}
	b := c.buf[c.pos : c.pos+int(n)]
	c.pos += int(n)
	return b
}

// optional codes an optional value.
func optional[T any](c *coder, p **T, form func(*coder, *T)) {
	is := *p != nil
	c.bool(&is)
	if is {
		required(c, p, form)
	}
}

// required codes a pointer that must not be nil.
func required[T any](c *coder, p **T, form func(*coder, *T)) {
	if c.reading {
		*p = new(T)
	}
	if *p == nil {
		c.fail(ErrMalformed, "missing %s", reflect.TypeFor[T]().Name())
		return
	}
	form(c, *p)
}

// list codes a slice whose elements each take at least minBytes bytes in the frame.
func list[T any](c *coder, all *[]T, minBytes int, form func(*coder, *T)) {
	n := uint64(len(*all))
	c.uvarint(&n)
	switch {
	case !c.reading: // other goroutines may be reading the slice
	case n == 0:
		*all = nil
	default:
		*all = allocList(c, *all, n, minBytes)
	}
	for i := range *all {
		form(c, &(*all)[i])
	}
}

// allocList returns a slice of n elements, reusing old if it is large enough. Before it allocates,
// it rejects a count that cannot fit into the rest of the frame. Decoded elements are much larger
// than encoded ones, so it also enforces maxListBytes.
func allocList[T any](c *coder, old []T, n uint64, minBytes int) []T {
	size := int(reflect.TypeFor[T]().Size())
	switch {
	case n > uint64(c.left()/minBytes):
		c.fail(ErrTruncated, "%d elements announced, %d bytes left", n, c.left())
		return nil
	}
	c.lists += int(n) * size
	if c.lists > maxListBytes {
		c.fail(ErrTooLarge, "a list of %d elements of %d bytes each", n, size)
		return nil
	}
	if n <= uint64(cap(old)) {
		return old[:n]
	}
	return make([]T, n)
}

// maxLinearIDs is the number of IDs that are found by linear search; further ones are in a map. A
// frame rarely has more IDs than the cluster has members.
const maxLinearIDs = 16

// maxPooledTable is the capacity of the largest table that is reused for the next frame, so that
// one huge frame does not pin its memory.
const maxPooledTable = 1024

// identities is the table of the node IDs in a frame, numbered from 1.
type identities struct {
	all []paxos.NodeID
	// index maps the IDs beyond the linearly searched ones to their numbers, for encoding.
	index map[paxos.NodeID]int
}

// id codes a node ID: in full at its first occurrence, and by number afterwards. 0 is the zero ID.
func (c *coder) id(n *paxos.NodeID) {
	if c.reading {
		c.readID(n)
		return
	}
	if n.IsZero() {
		c.buf = append(c.buf, 0)
		return
	}
	number, isNew := c.ids.number(n)
	c.write(number)
	if !isNew {
		return
	}
	if len(n.Name) > MaxName {
		c.fail(ErrTooLarge, "a node name of %d bytes", len(n.Name))
	}
	c.text(&n.Name)
	c.write(n.Incarnation)
}

func (c *coder) readID(n *paxos.NodeID) {
	switch number, known := c.readUvarint(), uint64(len(c.ids.all)); {
	case number == 0:
		*n = paxos.NodeID{}
		return
	case number <= known:
		*n = c.ids.all[number-1]
		return
	case number > known+1:
		c.fail(ErrMalformed, "reference to node ID %d, but only %d are defined", number, known)
	}
	name := c.bytes()
	if len(name) > MaxName {
		c.fail(ErrTooLarge, "a node name of %d bytes", len(name))
		return
	}
	*n = paxos.NodeID{Name: c.names.intern(name), Incarnation: c.readUvarint()}
	c.ids.all = append(c.ids.all, *n)
}

// number returns the number of n, and whether it is new.
func (t *identities) number(n *paxos.NodeID) (number uint64, isNew bool) {
	for i := range t.all[:min(len(t.all), maxLinearIDs)] {
		if t.all[i].Incarnation == n.Incarnation && t.all[i].Name == n.Name {
			return uint64(i + 1), false
		}
	}
	if i, ok := t.index[*n]; ok {
		return uint64(i), false
	}
	t.all = append(t.all, *n)
	if len(t.all) > maxLinearIDs {
		if t.index == nil {
			t.index = make(map[paxos.NodeID]int)
		}
		t.index[*n] = len(t.all)
	}
	return uint64(len(t.all)), true
}

// names interns node names, so that they are not allocated for each frame. It is cleared when it is
// full, so a peer that invents names cannot exhaust memory.
type names map[string]string

const maxNames = 1024

func (t *names) intern(b []byte) string {
	if s, ok := (*t)[string(b)]; ok {
		return s
	}
	if *t == nil || len(*t) >= maxNames {
		*t = make(names)
	}
	s := string(b)
	(*t)[s] = s
	return s
}
