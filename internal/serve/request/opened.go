package request

import (
	"fmt"
	"strings"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/term"
)

const (
	// maxDecodedBytes is the size in bytes of the largest term that is decoded completely. The
	// sender chooses the term, and its Go values may take forty times as much memory.
	maxDecodedBytes = 1 << 10
	// maxElements is the maximum number of elements of a larger tuple or list.
	maxElements = 1000
)

// Opened decodes a message, or a part of one. In a long tuple or list only the short
// elements are decoded; long elements, and other long terms, stay encoded. Keys and
// values are accepted in either form.
func Opened(message any) (any, error) {
	raw, ok := message.(term.Raw)
	switch {
	case !ok:
		return message, nil
	case len(raw) <= maxDecodedBytes:
		return term.Decode(raw)
	}
	opened, err := term.Open(raw, maxElements)
	if err != nil {
		return nil, err
	}
	switch v := opened.(type) {
	case etf.Tuple:
		return v, openShort(v)
	case etf.List:
		return v, openShort(v)
	case etf.ListImproper:
		return v, openShort(v)
	}
	return opened, nil
}

func openShort(elements []etf.Term) (err error) {
	for i, e := range elements {
		if raw := e.(term.Raw); len(raw) <= maxDecodedBytes {
			elements[i], err = term.Decode(raw)
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// show formats a term for an error message: truncated, or only its size if it is large.
func show(v any) string {
	if b, err := term.Encode(v); err == nil && len(b) > maxDecodedBytes {
		return fmt.Sprintf("a term of %d bytes", len(b))
	}
	s := term.FormatStrict(v)
	if len(s) > 200 {
		s = strings.ToValidUTF8(s[:200], "") + "..."
	}
	return s
}
