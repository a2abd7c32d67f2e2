package peers

import (
	"math/big"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/term"
)

// encodedTag marks a term that ergo's codec cannot carry. It is sent as {'$etf', Binary}, in the
// external term format.
const encodedTag = etf.Atom("$etf")

// maxErgoString is the length of the longest string that ergo's codec decodes.
const maxErgoString = 65533

// ForErgo converts a message for a connection that has ergo's codec at either end. That codec does
// not know the types of package term, alters some terms, and closes the connection on others.
func ForErgo(message any) any {
	switch v := message.(type) {
	case term.Raw:
		if decoded, err := term.Decode(v); err == nil {
			return ForErgo(decoded)
		}
		return etf.Tuple{encodedTag, []byte(v)}
	case etf.Tuple:
		return etf.Tuple(allForErgo(v))
	case etf.List:
		return etf.List(allForErgo(v))
	case etf.ListImproper:
		return etf.ListImproper(allForErgo(v))
	case term.Map:
		return mapForErgo(v)
	case string:
		if len(v) > maxErgoString {
			return encoded(v)
		}
	case *big.Int:
		// ergo misreads the negative integers of 64 bits, and fails on those of 254 and 255 bytes.
		if bytes := (v.BitLen() + 7) / 8; bytes == 8 || bytes == 254 || bytes == 255 {
			return encoded(v)
		}
	case term.Bitstring, term.Port, term.Fun, term.Export:
		return encoded(v)
	}
	return message
}

func allForErgo(elements []etf.Term) []etf.Term {
	converted := make([]etf.Term, len(elements))
	for i, e := range elements {
		converted[i] = ForErgo(e)
	}
	return converted
}

// mapForErgo returns m as a Go map, which requires keys that Go can hash.
func mapForErgo(m term.Map) any {
	converted := make(etf.Map, len(m))
	for _, p := range m {
		switch key := ForErgo(p.Key); key.(type) {
		case etf.Atom, string, bool, int, int64, float64, etf.Pid, etf.Ref:
			converted[key] = ForErgo(p.Value)
		}
	}
	if len(converted) < len(m) {
		return encoded(m)
	}
	return converted
}

// encoded returns {'$etf', Binary} for a term. If v is not a term, the send fails on v itself.
func encoded(v any) any {
	b, err := term.Encode(v)
	if err != nil {
		return v
	}
	return etf.Tuple{encodedTag, []byte(b)}
}
