package term

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"io"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
)

// reader consumes bytes from the front of b. Its error is sticky: after the first one it has no
// input left, so callers check err once, at the end. Every method checks the remaining length
// first, so a forged length cannot cause an out-of-bounds read or a large allocation.
//
// Invariant: budget is at least the number of elements still promised by the container headers read
// so far. Each element takes at least one byte, so all containers together cannot have more
// elements than the input has bytes.
type reader struct {
	b      []byte
	budget int
	err    error
}

func newReader(b []byte) reader { return reader{b: b, budget: len(b)} }

// stop records err, if it is the first error, and discards the remaining input.
func (r *reader) stop(err error) {
	if r.err == nil {
		r.b, r.err = nil, err
	}
}

// bad stops the reader with an ErrBadETF.
func (r *reader) bad(format string, args ...any) { r.stop(badETF(nil, format, args...)) }

// take returns the next n bytes.
func (r *reader) take(n int) []byte {
	if n < 0 || n > len(r.b) {
		r.bad("%d bytes wanted, %d left", n, len(r.b))
		return nil
	}
	out := r.b[:n:n]
	r.b = r.b[n:]
	return out
}

func (r *reader) u8() int {
	if len(r.b) == 0 {
		r.bad("ends early")
		return 0
	}
	v := r.b[0]
	r.b = r.b[1:]
	return int(v)
}

// number reads a big-endian unsigned integer of size bytes.
func (r *reader) number(size int) (n uint64) {
	for _, b := range r.take(size) {
		n = n<<8 | uint64(b)
	}
	return n
}

func (r *reader) u32() uint32 { return uint32(r.number(4)) }

// size reads a length of four bytes and checks that as many bytes are left.
func (r *reader) size() int {
	n := r.number(4)
	if n > uint64(len(r.b)) {
		r.bad("length %d, %d bytes left", n, len(r.b))
		return 0
	}
	return int(n)
}

// count reads a container's element count from a field of size bytes, and charges it to the budget.
// Each element consists of perElement terms.
func (r *reader) count(size int, perElement uint64) int {
	n := r.number(size)
	if n*perElement > uint64(min(len(r.b), r.budget)) {
		r.bad("%d elements announced, %d bytes left", n, len(r.b))
		return 0
	}
	r.budget -= int(n * perElement)
	return int(n)
}

// peek returns the next tag without taking it, or 0 at the end.
func (r *reader) peek() byte {
	if len(r.b) == 0 {
		return 0
	}
	return r.b[0]
}

// body returns the term in b without the version byte, and inflates it if it is
// compressed. It does not check the result.
func body(b []byte) ([]byte, error) {
	if len(b) == 0 {
		return nil, badETF(nil, "no bytes")
	}
	if b[0] != termfmt.TagVersion {
		return nil, badETF(nil, "version byte %d instead of %d", b[0], termfmt.TagVersion)
	}
	if len(b) > 1 && b[1] == termfmt.TagCompressed {
		return inflate(b[2:])
	}
	if len(b) > 1 && b[1] == termfmt.TagDistHeader {
		return nil, refuseETF(ErrAtomCache, "distribution header")
	}
	return b[1:], nil
}

// inflate decompresses a term: a four-byte uncompressed size, then a zlib stream. The buffer grows
// only with the actual output, so a forged size costs nothing.
func inflate(b []byte) ([]byte, error) {
	if len(b) < 4 {
		return nil, badETF(nil, "compressed term ends early")
	}
	size := int64(binary.BigEndian.Uint32(b))
	if size > MaxInflated {
		return nil, refuseETF(ErrTooLarge, "compressed term of %d bytes", size)
	}
	src := bytes.NewReader(b[4:])
	z, err := zlib.NewReader(src)
	if err != nil {
		return nil, badETF(err, "compressed term")
	}
	var out bytes.Buffer
	// Reading one byte more than announced also checks the checksum.
	if _, err := io.Copy(&out, io.LimitReader(z, size+1)); err != nil {
		return nil, badETF(err, "compressed term")
	}
	if int64(out.Len()) != size {
		return nil, badETF(nil, "compressed term is not of the %d bytes announced", size)
	}
	if src.Len() > 0 {
		return nil, badETF(nil, "%d bytes after the compressed term", src.Len())
	}
	return out.Bytes(), nil
}
