package term

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/ergo-services/ergo/etf"
)

// isPrintable reports whether Erlang treats r as printable when its printable range is unicode.
func isPrintable(r rune) bool {
	switch {
	case r >= ' ' && r <= '~', r >= '\b' && r <= '\r', r == 27:
		return true
	case r >= 0xA0 && r < 0xD800, r > 0xDFFF && r < 0xFFFE, r > 0xFFFF && r <= utf8.MaxRune:
		return true
	}
	return false
}

// isText reports whether all characters are printable.
func isText(runes []rune) bool {
	return !slices.ContainsFunc(runes, func(r rune) bool { return !isPrintable(r) })
}

// printableList returns l as characters, and whether it is non-empty and printable.
func printableList(l etf.List) ([]rune, bool) {
	if len(l) == 0 {
		return nil, false
	}
	runes := make([]rune, len(l))
	for i, v := range l {
		var n int64
		switch t := v.(type) {
		case int:
			n = int64(t)
		case int64:
			n = t
		default:
			return nil, false
		}
		if n < 0 || n > utf8.MaxRune || !isPrintable(rune(n)) {
			return nil, false
		}
		runes[i] = rune(n)
	}
	return runes, true
}

// latin1 decodes b as Latin-1, and reports whether the result is printable.
func latin1[T string | []byte](b T) ([]rune, bool) {
	runes := make([]rune, len(b))
	for i := range len(b) {
		runes[i] = rune(b[i])
	}
	return runes, isText(runes)
}

// appendStringText prints a list of bytes.
func (pr printer) appendStringText(dst []byte, s string) []byte {
	if runes, ok := latin1(s); ok {
		pr.escapeHigh = pr.strict && utf8.ValidString(s)
		return pr.appendQuoted(dst, runes, '"')
	}
	dst = append(dst, '[')
	dst = appendByteItems(dst, []byte(s))
	return append(dst, ']')
}

func appendByteItems(dst, items []byte) []byte {
	for i, b := range items {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = strconv.AppendUint(dst, uint64(b), 10)
	}
	return dst
}

// appendBinaryText prints a binary as a string if it is printable UTF-8 or Latin-1, and otherwise
// as bytes. Only non-ASCII UTF-8 gets the suffix /utf8.
func (pr printer) appendBinaryText(dst, b []byte) []byte {
	dst = append(dst, "<<"...)
	if runes := []rune(string(b)); utf8.Valid(b) && isText(runes) && len(b) > 0 {
		dst = pr.appendQuoted(dst, runes, '"')
		if len(runes) < len(b) {
			dst = append(dst, "/utf8"...)
		}
	} else if runes, ok := latin1(b); ok && len(b) > 0 {
		pr.escapeHigh = pr.strict
		dst = pr.appendQuoted(dst, runes, '"')
	} else {
		dst = appendByteItems(dst, b)
	}
	return append(dst, ">>"...)
}

func appendBitstringText(dst []byte, s Bitstring) []byte {
	last := len(s.Bytes) - 1
	dst = appendByteItems(append(dst, "<<"...), s.Bytes[:last])
	if last > 0 {
		dst = append(dst, ',')
	}
	return fmt.Appendf(dst, "%d:%d>>", s.Bytes[last]>>(8-s.Bits), s.Bits)
}

// appendAtomText prints an atom, in quotes if it needs them.
func (pr printer) appendAtomText(dst []byte, a etf.Atom) []byte {
	if isBareAtom(string(a)) {
		return append(dst, a...)
	}
	return pr.appendQuoted(dst, []rune(a), '\'')
}

// isBareAtom reports whether an atom needs no quotes. Words reserved only since OTP 27 are quoted
// too, so that every OTP version can read them.
func isBareAtom(s string) bool {
	first, _ := utf8.DecodeRuneInString(s)
	if !isLower(first) || slices.Contains(reserved, s) || s == "maybe" || s == "else" {
		return false
	}
	return strings.IndexFunc(s, func(r rune) bool { return !isNameRune(r) }) < 0
}

// letters maps control characters to their escape letters.
var letters = map[rune]byte{
	'\b': 'b', 127: 'd', 27: 'e', '\f': 'f', '\n': 'n', '\r': 'r', '\t': 't', '\v': 'v',
}

// appendQuoted prints characters between quotes, with escapes where needed.
func (pr printer) appendQuoted(dst []byte, runes []rune, quote rune) []byte {
	dst = utf8.AppendRune(dst, quote)
	for i, r := range runes {
		if r >= ' ' && r <= '~' && r != quote && r != '\\' { // most characters need no lookup
			dst = append(dst, byte(r))
			continue
		}
		letter, ok := letters[r]
		switch {
		case pr.escapeHigh && r >= utf8.RuneSelf, pr.strict && ok && i == len("C:") && resemblesPath(runes):
			dst = fmt.Appendf(dst, `\x%02X`, r)
		case r == quote || r == '\\':
			dst = utf8.AppendRune(append(dst, '\\'), r)
		case ok:
			dst = append(dst, '\\', letter)
		case r < ' ' || r >= 0x80 && r < 0xA0:
			dst = append(dst, '\\', '0'+byte(r>>6), '0'+byte(r>>3&7), '0'+byte(r&7))
		case !isPrintable(r):
			dst = fmt.Appendf(dst, "\\x{%X}", r)
		default:
			dst = utf8.AppendRune(dst, r)
		}
	}
	return utf8.AppendRune(dst, quote)
}

// appendFloatText prints the shortest digits that read back as f. Like Erlang it uses an
// exponent only if that is shorter.
func appendFloatText(dst []byte, f float64) []byte {
	if math.Signbit(f) {
		dst = append(dst, '-')
		f = -f
	}
	var buf [32]byte
	s := strconv.AppendFloat(buf[:0], f, 'e', -1, 64)
	mantissa, exp, _ := strings.Cut(string(s), "e")
	digits := strings.Replace(mantissa, ".", "", 1)
	e, _ := strconv.Atoi(exp)
	if f == 0 {
		return append(dst, "0.0"...)
	}
	if f >= 1<<53 {
		return appendScientific(dst, digits, e)
	}
	return appendDecimal(dst, digits, e+1)
}

func appendScientific(dst []byte, digits string, e int) []byte {
	dst = append(dst, digits[0], '.')
	if len(digits) == 1 {
		dst = append(dst, '0')
	}
	dst = append(dst, digits[1:]...)
	return strconv.AppendInt(append(dst, 'e'), int64(e), 10)
}

// appendDecimal prints 0.DIGITS times ten to the power of place, in the shorter of
// the two notations.
func appendDecimal(dst []byte, digits string, place int) []byte {
	n := len(digits)
	cost := len(strconv.Itoa(place-1)) + 2
	if n == 1 {
		cost++
	}
	switch {
	case place == 0:
		return append(append(dst, "0."...), digits...)
	case place < 0 && 2-place <= cost:
		dst = append(append(dst, "0."...), strings.Repeat("0", -place)...)
		return append(dst, digits...)
	case place >= n && place-n+2 <= cost:
		dst = append(append(dst, digits...), strings.Repeat("0", place-n)...)
		return append(dst, ".0"...)
	case place < 0 || place >= n:
		return appendScientific(dst, digits, place-1)
	}
	dst = append(append(dst, digits[:place]...), '.')
	return append(dst, digits[place:]...)
}
