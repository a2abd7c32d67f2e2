package request

import (
	"unicode/utf8"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

func isAtom(v any, name etf.Atom) bool {
	a, ok := v.(etf.Atom)
	return ok && a == name
}

// binaryOf decodes a large binary that Opened left encoded.
func binaryOf(raw term.Raw) ([]byte, bool) {
	v, err := term.Decode(raw)
	b, ok := v.([]byte)
	return b, err == nil && ok
}

// bucketName reads the name of a bucket: an atom, or any text.
func bucketName(v any) (string, bool) {
	v, err := Opened(v)
	name, ok := v.(etf.Atom)
	if !ok && err == nil {
		var b []byte
		b, ok = appendText(nil, v)
		name = etf.Atom(b)
	}
	return string(name), ok && bucket.CheckBucket(string(name)) == nil
}

// appendText appends Erlang chardata as UTF-8: a binary, or a list of characters and chardata.
func appendText(b []byte, v any) (_ []byte, ok bool) {
	switch t := v.(type) {
	case []byte:
		return append(b, t...), true
	case etf.Charlist:
		return append(b, t...), true
	case string: // in UTF-8 if a program in Go has sent it, and in Latin-1 if Erlang has
		if utf8.ValidString(t) {
			return append(b, t...), true
		}
		for i := range len(t) {
			b = utf8.AppendRune(b, rune(t[i]))
		}
		return b, true
	case etf.List:
		for _, e := range t {
			if n, character := Integer(e); !character {
				b, ok = appendText(b, e)
			} else if ok = n == int64(rune(n)) && utf8.ValidRune(rune(n)); ok {
				b = utf8.AppendRune(b, rune(n))
			}
			if !ok {
				return nil, false
			}
		}
		return b, true
	}
	return nil, false
}

// Integer converts a decoded integer of any Go type to int64, and reports whether v is one that
// fits.
func Integer(v any) (int64, bool) {
	switch n := v.(type) {
	case int:
		return int64(n), true
	case int64:
		return n, true
	case uint64:
		return int64(n), n < 1<<63
	}
	return 0, false
}
