// Package frame splits a connection's byte stream into frames, and fragments and reassembles large
// messages. A frame is a 4-byte big-endian length followed by that many bytes. An empty frame is a
// tick (keepalive).
package frame

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// A Scanner's read buffer starts at firstSize bytes and grows to bufferSize under load, because
// most connections in a large cluster are nearly idle. Frames that fit the buffer are not copied.
const firstSize, bufferSize = 4 << 10, 64 << 10

// maxPreallocBytes limits the memory allocated for a frame before its bytes arrive.
const maxPreallocBytes = 1 << 20

// ErrTooLarge reports a frame or reassembled message that exceeds the limit. An oversized frame is
// not read.
var ErrTooLarge = errors.New("frame: too large")

// Scanner reads frames. It is not safe for concurrent use.
type Scanner struct {
	from    io.Reader
	r       *bufio.Reader
	max     int
	discard int
}

// NewScanner returns a Scanner that rejects frames larger than max bytes.
func NewScanner(r io.Reader, max int) *Scanner {
	return &Scanner{from: r, r: bufio.NewReaderSize(r, firstSize), max: max}
}

// growBuffer switches to a buffer of bufferSize, keeping the buffered bytes.
func (s *Scanner) growBuffer() {
	rest, _ := s.r.Peek(s.r.Buffered())
	s.r = bufio.NewReaderSize(io.MultiReader(bytes.NewReader(rest), s.from), bufferSize)
	s.r.Peek(len(rest)) // copies rest into the new buffer
}

// Next returns the next frame without its length prefix; a tick is empty. Unless owned is true, the
// bytes are valid only until the next call.
func (s *Scanner) Next() (b []byte, owned bool, err error) {
	s.r.Discard(s.discard)
	s.discard = 0
	head, err := s.r.Peek(4)
	if err != nil {
		return nil, false, err
	}
	length := int64(binary.BigEndian.Uint32(head))
	if length > int64(s.max) {
		return nil, false, fmt.Errorf("%w: %d bytes", ErrTooLarge, length)
	}
	n := int(length)
	if small := s.r.Size() < bufferSize; small && (n > s.r.Size() || s.r.Buffered() == s.r.Size()) {
		s.growBuffer()
	}
	s.r.Discard(4)
	if n > bufferSize {
		b, err = s.readLarge(n)
		return b, true, err
	}
	b, err = s.r.Peek(n)
	s.discard = len(b)
	return b, false, err
}

// More reports whether the next frame is already completely buffered.
func (s *Scanner) More() bool {
	n := s.r.Buffered() - s.discard
	if n < 4 {
		return false
	}
	b, _ := s.r.Peek(s.discard + 4)
	return int64(n-4) >= int64(binary.BigEndian.Uint32(b[s.discard:]))
}

// readLarge reads a frame into a new slice that grows only as bytes arrive, so that a large length
// prefix alone cannot exhaust memory.
func (s *Scanner) readLarge(n int) ([]byte, error) {
	b := make([]byte, 0, min(n, maxPreallocBytes))
	for len(b) < n {
		if len(b) == cap(b) {
			grown := make([]byte, len(b), min(n, 2*cap(b)))
			copy(grown, b)
			b = grown
		}
		step := b[len(b):cap(b)]
		if _, err := io.ReadFull(s.r, step); err != nil {
			return nil, err
		}
		b = b[:cap(b)]
	}
	return b, nil
}
