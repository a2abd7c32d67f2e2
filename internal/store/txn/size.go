package txn

import (
	"fmt"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// Size is the number of bytes in the keys of a transaction, in its new values and in the values
// that they replace.
type Size struct {
	// Counted is the part that MaxBytes limits, and Exempt is that of the steps with IsExempt.
	Counted, Exempt int
}

// Plus returns the sum of two sizes.
func (s Size) Plus(other Size) Size { return Size{s.Counted + other.Counted, s.Exempt + other.Exempt} }

// Total returns the sum of both parts.
func (s Size) Total() int { return s.Counted + s.Exempt }

// Limit returns the highest Total that is allowed with these exempt bytes. The limit on values
// applies to all bytes, because an intent is one value.
func (s Size) Limit(valueLimit int) int { return min(MaxBytes+s.Exempt, valueLimit) }

// Fits reports whether a transaction of this size is allowed.
func (s Size) Fits(valueLimit int) bool { return s.Total() <= s.Limit(valueLimit) }

func (s Size) check(valueLimit int) error {
	if s.Fits(valueLimit) {
		return nil
	}
	return fmt.Errorf("%w: the transaction has %d bytes with the values that it replaces, and at most %d are allowed; split it",
		status.ErrTooLarge, s.Total(), s.Limit(valueLimit))
}

// SizeOf returns the Size that some bytes of the step have.
func (s *Step) SizeOf(bytes int) Size {
	if s.IsExempt {
		return Size{Exempt: bytes}
	}
	return Size{Counted: bytes}
}
