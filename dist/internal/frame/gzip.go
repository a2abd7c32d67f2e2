package frame

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"
)

// ergo compresses the control tuple and the payload together. The frame has CompressedHeader, their
// size in four bytes, and the gzip stream.

// compressedOffset is added to the tag of a header or a fragment if the message is compressed.
const compressedOffset = 200 - tagHeader

// CompressedHeader replaces Header in a compressed message.
var CompressedHeader = []byte{version, tagHeader + compressedOffset, 0}

// ErrCompressed reports a compressed message that cannot be read.
var ErrCompressed = errors.New("frame: malformed compressed message")

// deflateWindow is the number of bytes that a gzip reader returns at a time.
const deflateWindow = 32 << 10

// writers pools the gzip writers of each level from gzip.DefaultCompression on; each takes about 1
// MB.
var writers [gzip.BestCompression - gzip.DefaultCompression + 1]sync.Pool

// Compress compresses a length-prefixed frame that has Header. It returns the frame unchanged if
// the result would not be smaller, or if level is not a gzip level.
func Compress(b []byte, level int) []byte {
	message := b[4+len(Header):]
	// ergo closes the connection if the end of the stream takes a read of its own, as it does after
	// a full window.
	if len(message)%deflateWindow == 0 || level < gzip.DefaultCompression || level > gzip.BestCompression {
		return b
	}
	out := bytes.NewBuffer(binary.BigEndian.AppendUint32(append(make([]byte, 4, 1024), CompressedHeader...), uint32(len(message))))
	pool := &writers[level-gzip.DefaultCompression]
	z, _ := pool.Get().(*gzip.Writer)
	if z == nil {
		z, _ = gzip.NewWriterLevel(nil, level)
	}
	defer pool.Put(z)
	z.Reset(out)
	z.Write(message)
	if z.Close() != nil || out.Len() >= len(b) {
		return b
	}
	binary.BigEndian.PutUint32(out.Bytes(), uint32(out.Len()-4))
	return out.Bytes()
}

// Decompress converts a frame with CompressedHeader, and without a length, to one with Header. It
// returns ErrTooLarge if that would exceed max bytes.
func Decompress(b []byte, max int) ([]byte, error) {
	b = b[len(CompressedHeader):]
	if len(b) < 4 {
		return nil, ErrCompressed
	}
	size := int64(binary.BigEndian.Uint32(b))
	if size+int64(len(Header)) > int64(max) {
		return nil, ErrTooLarge
	}
	z, err := gzip.NewReader(bytes.NewReader(b[4:]))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCompressed, err)
	}
	out := bytes.NewBuffer(bytes.Clone(Header)) // grows with the data, because the size is only a claim
	if n, err := out.ReadFrom(io.LimitReader(z, size+1)); err != nil || n != size {
		return nil, errors.Join(ErrCompressed, err)
	}
	return out.Bytes(), nil
}
