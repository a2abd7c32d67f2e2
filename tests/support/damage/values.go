package damage

import (
	"bytes"
	"fmt"
	"strings"
)

// The lengths of values in bytes: one that shares its sectors with heads, one that fills sectors,
// and one in pieces.
const (
	Short  = 40
	Long   = 4 << 10
	Pieced = 70 << 10
)

// Value returns a value whose parts all have a label, and differ from each other.
func Value(label string, length int) string {
	var b strings.Builder
	for b.Len() < length {
		fmt.Fprintf(&b, "(%s@%d)", label, b.Len())
	}
	return b.String()[:length]
}

// Copies returns the records and pieces that have a part of a long Value, with a whole sector of
// it. The last one is live while the value is.
func (l *Log) Copies(value string) []Entry {
	label := []byte(value[:strings.IndexByte(value, '@')+1])
	return l.Select(func(e Entry) bool {
		return e.Value.Length >= 2*sectorSize && bytes.Contains(e.Value.Bytes(), label)
	})
}
