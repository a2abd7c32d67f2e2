package hosting

import (
	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/term"
)

// elements returns the elements of a tuple that has at most limit of them, and otherwise nil. Those
// of an encoded tuple stay encoded, so that a state or a payload is not decoded on its way.
func elements(v any, limit int) etf.Tuple {
	if raw, encoded := v.(term.Raw); encoded {
		v, _ = term.Open(raw, limit)
	}
	tuple, _ := v.(etf.Tuple)
	if len(tuple) > limit {
		return nil
	}
	return tuple
}

// maxShortBytes is the size up to which a decoded message needs little memory, whatever it
// contains.
const maxShortBytes = 4096

// decodeShort decodes a short message in one pass, which is faster than element by element. It
// returns others unchanged.
func decodeShort(message any) any {
	if raw, encoded := message.(term.Raw); encoded && len(raw) <= maxShortBytes {
		message, _ = term.Decode(raw)
	}
	return message
}

// pairsOf returns the pairs of a short map. ergo's own codec decodes a map as an etf.Map.
func pairsOf(v any) (pairs term.Map, isMap bool) {
	switch m := decodeShort(v).(type) {
	case term.Map:
		return m, true
	case etf.Map:
		for key, value := range m {
			pairs = append(pairs, term.Pair{Key: key, Value: value})
		}
		return pairs, true
	}
	return nil, false
}

// as returns an element as a T, and reports whether it is one.
func as[T any](v any) (T, bool) {
	if raw, encoded := v.(term.Raw); encoded {
		v, _ = term.Decode(raw)
	}
	value, ok := v.(T)
	return value, ok
}

// atom returns an element as an atom, or "" if it is none.
func atom(v any) etf.Atom {
	name, _ := as[etf.Atom](v)
	return name
}

// natural returns an element as a non-negative integer, and reports whether it is one.
func natural(v any) (n uint64, ok bool) {
	if decoded, isInt := v.(int64); isInt && decoded >= 0 {
		return uint64(decoded), true
	}
	raw, err := encode(v)
	if err == nil {
		err = term.DecodeInto(raw, &n)
	}
	return n, err == nil
}

// encode returns the encoding of an element, without a copy if it is encoded already.
func encode(v any) (term.Raw, error) {
	if raw, encoded := v.(term.Raw); encoded {
		return raw, nil
	}
	return term.Encode(v)
}
