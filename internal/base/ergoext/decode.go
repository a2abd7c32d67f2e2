package ergoext

import (
	"errors"
	"math"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/term"
)

// DecodeReply decodes a message. Unlike term.Decode it accepts the levels of tuples and lists that
// a message adds around a key or value of term.MaxDepth.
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
		elements[i], err = DecodeReply(e.(term.Raw))
		if err != nil {
			return nil, err
		}
	}
	return v, nil
}

// EncodeMessage is the inverse of DecodeReply.
func EncodeMessage(message any) (term.Raw, error) {
	encoded, err := term.Encode(message)
	if !errors.Is(err, term.ErrTooDeep) {
		return encoded, err // appendMessage would copy it
	}
	return appendMessage(term.Raw{termfmt.TagVersion}, message, 0)
}

// maxMessageDepth is how many levels of tuples and lists a message may add around a key or value.
const maxMessageDepth = 6

func appendMessage(dst term.Raw, v any, depth int) (term.Raw, error) {
	encoded, err := term.Encode(v)
	if err == nil {
		return append(dst, encoded[1:]...), nil
	}
	if !errors.Is(err, term.ErrTooDeep) || depth == maxMessageDepth {
		return nil, err
	}
	var elements []etf.Term
	var tail []byte
	switch container := v.(type) {
	case etf.Tuple:
		dst, elements = termfmt.AppendTupleHeader(dst, len(container)), container
	case etf.List:
		dst, elements, tail = termfmt.AppendListHeader(dst, len(container)), container, []byte{termfmt.TagNil}
	default:
		return nil, err
	}
	for _, e := range elements {
		if dst, err = appendMessage(dst, e, depth+1); err != nil {
			return nil, err
		}
	}
	return append(dst, tail...), nil
}
