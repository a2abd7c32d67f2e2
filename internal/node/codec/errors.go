package codec

import "errors"

// Version is the only wire format that this package writes and reads.
const Version = 2

// Limits of a frame, for both encoding and decoding. They bound the memory that a faulty peer can
// make a node allocate.
const (
	// MaxFrame is the maximum length of a frame, in bytes.
	MaxFrame = 64 << 20
	// MaxMessages is the maximum number of messages in a frame.
	MaxMessages = 1 << 16
	// MaxName is the maximum length of a node name, in bytes: an atom of 255 four-byte characters.
	MaxName = 4 * 255
	// maxListBytes limits the memory of all decoded lists of a frame, in bytes. Real frames need at
	// most a MiB.
	maxListBytes = 64 << 20
)

// Sentinel errors, for errors.Is. Each invalidates the whole frame, which the caller must treat as
// lost.
var (
	// ErrVersion means that the sender uses another wire format. The error names both versions.
	ErrVersion = errors.New("wire: unknown version")
	// ErrTruncated means that the frame is shorter than its lengths and counts require.
	ErrTruncated = errors.New("wire: truncated frame")
	// ErrMalformed means that the frame, or the message to encode, contains an invalid value.
	ErrMalformed = errors.New("wire: malformed")
	// ErrTooLarge means that a limit is exceeded. A sender may retry with fewer messages per frame.
	ErrTooLarge = errors.New("wire: too large")
)
