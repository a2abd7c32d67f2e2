package ergoext

import (
	"errors"
	"math"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/term"
)

// DecodeReply decodes a message. Unlike term.Decode it accepts the levels of tuples and lists that a
// message adds around a key or value of term.MaxDepth.
func DecodeReply(raw term.Raw) (any, error) {
	v, tooDeep := term.Decode(raw)
	if !errors.Is(tooDeep, term.ErrTooDeep) {
		return v, tooDeep
	}
	v, err := term.Open(raw, math.MaxInt)
	if err != nil {
		return nil, err
	}
	var elements []etf.Term
	switch container := v.(type) {
	case etf.Tuple:
		elements = container
	case etf.List:
		elements = container
	default:
		return nil, tooDeep
	}
	for i, e := range elements {
		if elements[i], err = DecodeReply(e.(term.Raw)); err != nil {
			return nil, err
		}
	}
	return v, nil
}
