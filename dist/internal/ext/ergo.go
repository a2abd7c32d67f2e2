package ext

import (
	"encoding/binary"
	"errors"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
)

var (
	errTupleKey = errors.New("ergo cannot decode the term: it would omit a map entry whose key is a tuple")
	errInteger  = errors.New("ergo cannot decode the term: it would alter an integer between -2^64 and -2^63")
)

// CheckForErgo returns an error unless b is one term, with its version byte, in which ergo's
// decoder finds nothing that it would silently omit or alter. The decoder can still reject the
// term.
func CheckForErgo(b []byte) error {
	if err := ValidatePortable(b); err != nil {
		return err
	}
	type container struct {
		left  int // the elements that have not been read yet
		isMap bool
	}
	open := append(make([]container, 0, 16), container{left: 1})
	for b = b[1:]; len(b) > 0; {
		parent := &open[len(open)-1]
		isKey := parent.isMap && parent.left%2 == 0
		parent.left--
		if parent.left == 0 {
			open = open[:len(open)-1]
		}
		switch tag := b[0]; {
		case isKey && (tag == termfmt.TagSmallTuple || tag == termfmt.TagLargeTuple):
			return errTupleKey
		case tag == termfmt.TagSmallBig && b[1] == 8 && b[2] != 0 && binary.LittleEndian.Uint64(b[3:]) > 1<<63:
			return errInteger
		}
		size, children, _ := measure(b)
		if children > 0 {
			open = append(open, container{children, b[0] == termfmt.TagMap})
		}
		b = b[size:]
	}
	return nil
}
