package term

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sync"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
)

// canon reads an encoded term and appends its canonical form to dst: the single encoding shared by
// all terms that are =:= in OTP 27. It validates while it reads, so its output can be decoded
// without further checks.
//
// Invariants: unless there is an error, each call of term reads exactly one term and appends
// exactly one, or nothing if discard is set; pairs is a stack on which each open map owns the part
// above the length at which it started.
type canon struct {
	reader
	dst     []byte
	pairs   []span
	scratch []byte

	discard bool // Validate only; append nothing.
	keepPid bool // Keep the pid of closures, which =:= ignores.
}

// span is one pair of a map in dst: the key is [key, value), the value [value, end).
type span struct{ key, value, end int }

var canons = sync.Pool{New: func() any { return new(canon) }}

// maxPooled is the largest buffer, in bytes, that is returned to the pool.
const maxPooled = 64 << 10

func getCanon(b []byte) *canon {
	c := canons.Get().(*canon)
	c.reader = newReader(b)
	c.dst, c.pairs = c.dst[:0], c.pairs[:0]
	c.discard, c.keepPid = false, false
	return c
}

func putCanon(c *canon) {
	c.reader = reader{}
	if cap(c.dst) <= maxPooled && cap(c.scratch) <= maxPooled && cap(c.pairs) <= maxPooled/24 {
		canons.Put(c)
	}
}

// whole reads one term at the given depth. Nothing may follow it.
func (c *canon) whole(depth int) error {
	c.term(depth)
	return c.end()
}

// end returns the first error, and treats unread input as an error.
func (c *canon) end() error {
	if len(c.b) > 0 {
		c.bad("%d bytes after the term", len(c.b))
	}
	return c.err
}

// term reads one term that lies inside depth containers.
func (c *canon) term(depth int) {
	start := len(c.dst)
	switch tag := c.u8(); tag {
	case termfmt.TagSmallTuple, termfmt.TagLargeTuple, termfmt.TagMap, termfmt.TagList, termfmt.TagNewFun:
		c.container(tag, depth)
	default:
		c.leaf(tag)
	}
	if c.discard {
		c.dst = c.dst[:start]
	}
}

// terms reads n terms.
func (c *canon) terms(n, depth int) {
	for ; n > 0 && c.err == nil; n-- {
		c.term(depth)
	}
}

func (c *canon) container(tag, depth int) {
	if depth >= MaxDepth {
		c.stop(refuseETF(ErrTooDeep, "more than %d levels", MaxDepth))
		return
	}
	switch tag {
	case termfmt.TagSmallTuple:
		c.tuple(c.count(1, 1), depth)
	case termfmt.TagLargeTuple:
		c.tuple(c.count(4, 1), depth)
	case termfmt.TagMap:
		c.maps(depth)
	case termfmt.TagList:
		c.list(depth)
	default:
		c.fun(depth)
	}
}

func (c *canon) tuple(n, depth int) {
	c.dst = termfmt.AppendTupleHeader(c.dst, n)
	c.terms(n, depth+1)
}

// maps reads a map. Even in discard mode it writes the keys, if there are several, because it needs
// them to detect duplicates.
func (c *canon) maps(depth int) {
	n := c.count(4, 2)
	c.dst = termfmt.AppendMapHeader(c.dst, n)
	base, start := len(c.pairs), len(c.dst)
	discard := c.discard
	for range n {
		s := span{key: len(c.dst)}
		c.discard = discard && n == 1
		c.term(depth + 1)
		c.discard = discard
		s.value = len(c.dst)
		c.term(depth + 1)
		if c.err != nil {
			return
		}
		s.end = len(c.dst)
		c.pairs = append(c.pairs, s)
	}
	c.order(base, start)
	c.pairs = c.pairs[:base]
}

// order sorts the pairs above base, which occupy dst[start:], by key, and rejects duplicate keys.
func (c *canon) order(base, start int) {
	pairs := c.pairs[base:]
	key := func(s span) []byte { return c.dst[s.key:s.value] }
	byKey := func(a, b span) int { return bytes.Compare(key(a), key(b)) }
	sorted := slices.IsSortedFunc(pairs, byKey)
	if !sorted {
		slices.SortFunc(pairs, byKey)
	}
	for i := 1; i < len(pairs); i++ {
		if bytes.Equal(key(pairs[i-1]), key(pairs[i])) {
			c.stop(badETF(ErrDuplicateKey, "map of %d pairs", len(pairs)))
			return
		}
	}
	if sorted || c.discard {
		return
	}
	c.scratch = c.scratch[:0]
	for _, s := range pairs {
		c.scratch = append(c.scratch, c.dst[s.key:s.end]...)
	}
	copy(c.dst[start:], c.scratch)
}

// placeholderPid replaces a closure's creator in the canonical form, because =:= ignores it.
var placeholderPid = etf.Pid{Node: "nonode@nohost"}

// fun reads a closure. Like OTP it ignores the size in the header, and it writes the correct one.
func (c *canon) fun(depth int) {
	start := len(c.dst) + 1
	fixed := c.take(4 + 1 + 16 + 4)
	free := c.count(4, 1)
	c.dst = append(append(c.dst, termfmt.TagNewFun), fixed...)
	c.dst = appendSize(c.dst, free)
	c.expect("module of a fun", isAtomTag)
	c.expect("integer of a fun", isIntTag) // the old index
	c.expect("integer of a fun", isIntTag) // the old uniq
	pid := len(c.dst)
	c.expect("pid of a fun", isPidTag)
	if !c.keepPid {
		c.dst = termfmt.AppendPid(c.dst[:pid], placeholderPid)
	}
	c.terms(free, depth+1)
	putSize(c.dst[start:], len(c.dst)-start)
}

func appendSize(dst []byte, n int) []byte {
	return binary.BigEndian.AppendUint32(dst, uint32(n))
}

func putSize(b []byte, n int) { binary.BigEndian.PutUint32(b, uint32(n)) }

// listState tracks a list that is being read: its offset in dst, its element count so far, and
// whether all elements are bytes.
type listState struct {
	start, total int
	bytes        bool
}

// list reads a list whose tag has been read. If the tail is a list too, in whatever form,
// it continues the list, so that [1|[2]] and [1,2] give the same bytes. A proper list of
// bytes is written as a string, as term_to_binary does.
func (c *canon) list(depth int) {
	l := listState{start: len(c.dst), bytes: true}
	c.dst = termfmt.AppendListHeader(c.dst, 0)
	c.elements(&l, depth)
	for c.peek() == termfmt.TagList {
		c.b = c.b[1:]
		c.elements(&l, depth)
	}
	end := c.tail(&l, depth)
	switch {
	case c.err != nil || c.discard:
	case l.total == 0:
		c.dst = append(c.dst[:l.start], c.dst[end:]...)
	default:
		putSize(c.dst[l.start+1:], l.total)
		if c.dst[end] == termfmt.TagNil && l.bytes && l.total <= termfmt.MaxStringLen {
			c.dst = packList(c.dst, l.start, l.total)
		}
	}
}

// tail reads what follows the elements of a list and returns where in dst it begins. The
// characters of a string count as further elements.
func (c *canon) tail(l *listState, depth int) (end int) {
	if c.peek() != termfmt.TagString {
		end = len(c.dst)
		c.term(depth + 1)
		return end
	}
	c.b = c.b[1:]
	s := c.str()
	l.total += len(s)
	for _, b := range s {
		c.dst = append(c.dst, termfmt.TagSmallInt, b)
	}
	c.dst = append(c.dst, termfmt.TagNil)
	return len(c.dst) - 1
}

// packList rewrites a proper list of n bytes, which occupies dst[start:], as a STRING_EXT. It works
// in place, because the string is never longer than the list.
func packList(dst []byte, start, n int) []byte {
	const listHeader, stringHeader = 5, 3
	from, to := dst[start+listHeader:], dst[start:]
	to[0] = termfmt.TagString
	binary.BigEndian.PutUint16(to[1:], uint16(n))
	for i := range n {
		to[stringHeader+i] = from[2*i+1]
	}
	return dst[:start+stringHeader+n]
}

// elements reads the count of a LIST_EXT and its elements.
func (c *canon) elements(l *listState, depth int) {
	n := c.count(4, 1)
	l.total += n
	for ; n > 0 && c.err == nil; n-- {
		at := len(c.dst)
		c.term(depth + 1)
		l.bytes = l.bytes && len(c.dst) > at && c.dst[at] == termfmt.TagSmallInt
	}
}
