package term

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
)

// Format returns a Go value in Erlang syntax, on one line, as ~0tp does with the printable range
// unicode: lists and binaries of printable characters appear as text. Map pairs are sorted by the
// text of their keys. An integer of more than 131,072 bits (about 39,000 digits) is printed in base
// 16, as in 16#FF. Parse reads the result back as the same term. For a value that cannot be
// encoded, Format returns the error in angle brackets, which Parse rejects.
func Format(v any) string { return printer{}.format(v) }

// printer prints terms. If strict is set, it adds the escapes that FormatStrict describes.
type printer struct {
	strict bool
	// escapeHigh is set for a string whose elements above 127 are bytes rather than characters.
	escapeHigh bool
}

// format prints from the canonical encoding, because the Go values of many small terms would take
// 25 times its size.
func (pr printer) format(v any) string {
	b, err := Encode(v)
	if err == nil {
		b, err = body(b)
	}
	if err == nil {
		b, err = lossless(b)
	}
	if err != nil {
		return "<" + err.Error() + ">"
	}
	return string(pr.appendTerm(nil, &decoder{newReader(b[1:])}))
}

// appendTerm prints the next term of d.
func (pr printer) appendTerm(dst []byte, d *decoder) []byte {
	switch d.peek() {
	case termfmt.TagSmallTuple:
		d.u8()
		return append(pr.appendItems(append(dst, '{'), d, d.u8()), '}')
	case termfmt.TagLargeTuple:
		d.u8()
		return append(pr.appendItems(append(dst, '{'), d, d.size()), '}')
	case termfmt.TagList:
		d.u8()
		return pr.appendListText(dst, d, d.size())
	case termfmt.TagMap:
		d.u8()
		return pr.appendMapText(dst, d, d.size())
	}
	return pr.appendLeaf(dst, d.value())
}

// appendLeaf prints a value that Decode returns for a term without elements.
func (pr printer) appendLeaf(dst []byte, v any) []byte {
	switch t := v.(type) {
	case bool:
		return strconv.AppendBool(dst, t)
	case int:
		return strconv.AppendInt(dst, int64(t), 10)
	case int64:
		return strconv.AppendInt(dst, t, 10)
	case uint64:
		return strconv.AppendUint(dst, t, 10)
	case *big.Int:
		return appendBigText(dst, t)
	case float64:
		return appendFloatText(dst, t)
	case etf.Atom:
		return pr.appendAtomText(dst, t)
	case string:
		return pr.appendStringText(dst, t)
	case []byte:
		return pr.appendBinaryText(dst, t)
	case Bitstring:
		return appendBitstringText(dst, t)
	case etf.List:
		return append(dst, "[]"...)
	}
	return pr.appendIdentifier(dst, v)
}

// maxDecimalBits is the size of the largest integer that is printed in base 10. Conversion
// to base 10 takes more than linear time; conversion to base 16 does not.
const maxDecimalBits = 1 << 17

func appendBigText(dst []byte, n *big.Int) []byte {
	if n.BitLen() <= maxDecimalBits {
		return n.Append(dst, 10)
	}
	if n.Sign() < 0 {
		dst = append(dst, '-')
	}
	return fmt.Appendf(dst, "16#%X", new(big.Int).Abs(n))
}

// appendItems prints the next n terms of d.
func (pr printer) appendItems(dst []byte, d *decoder, n int) []byte {
	for i := range n {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = pr.appendTerm(dst, d)
	}
	return dst
}

// appendListText prints the n elements and the tail of a list.
func (pr printer) appendListText(dst []byte, d *decoder, n int) []byte {
	if runes, ok := d.characters(n); ok {
		if slices.Max(runes) > math.MaxUint8 {
			return pr.appendQuoted(dst, runes, '"')
		}
		latin := make([]byte, n) // a string that is too long for STRING_EXT
		for i, r := range runes {
			latin[i] = byte(r)
		}
		return pr.appendStringText(dst, string(latin))
	}
	dst = pr.appendItems(append(dst, '['), d, n)
	if d.peek() == termfmt.TagNil {
		d.u8()
	} else {
		dst = pr.appendTerm(append(dst, '|'), d)
	}
	return append(dst, ']')
}

// characters reads the n elements and the tail of a list if it is proper and printable, and
// otherwise nothing.
func (d *decoder) characters(n int) ([]rune, bool) {
	ahead := *d
	for range n {
		if !isIntTag(ahead.peek()) {
			return nil, false
		}
		r := rune(ahead.int())
		if !isPrintable(r) {
			return nil, false
		}
	}
	if ahead.peek() != termfmt.TagNil {
		return nil, false
	}
	runes := make([]rune, n)
	for i := range runes {
		runes[i] = rune(d.int())
	}
	d.u8()
	return runes, true
}

// appendMapText prints the n pairs of a map, and then sorts them by the text of their keys.
func (pr printer) appendMapText(dst []byte, d *decoder, n int) []byte {
	dst = append(dst, "#{"...)
	start, pairs := len(dst), make([]span, n)
	for i := range pairs {
		if i > 0 {
			dst = append(dst, ',')
		}
		pairs[i].key = len(dst)
		dst = pr.appendTerm(dst, d)
		pairs[i].value = len(dst)
		dst = pr.appendTerm(append(dst, " => "...), d)
		pairs[i].end = len(dst)
	}
	byKey := func(a, b span) int { return bytes.Compare(dst[a.key:a.value], dst[b.key:b.value]) }
	if slices.IsSortedFunc(pairs, byKey) {
		return append(dst, '}')
	}
	slices.SortFunc(pairs, byKey)
	end := len(dst) // the sorted pairs are assembled behind it, so that nested maps share that space
	dst = slices.Grow(dst, end-start+1)
	for _, s := range pairs {
		dst = append(append(dst, dst[s.key:s.end]...), ',')
	}
	copy(dst[start:end], dst[end:])
	return append(dst[:end], '}')
}

// appendIdentifier prints a pid, reference, port or fun. Erlang's own syntax for these is missing
// or omits the node; the package comment lists the forms used here.
func (pr printer) appendIdentifier(dst []byte, v any) []byte {
	switch t := v.(type) {
	case etf.Pid:
		dst = pr.appendNode(append(dst, "#Pid<"...), t.Node)
		return fmt.Appendf(dst, ".%d.%d.%d>", uint32(t.ID), t.ID>>32, t.Creation)
	case etf.Ref:
		dst = pr.appendNode(append(dst, "#Ref<"...), t.Node)
		for i, w := range t.ID[:termfmt.RefWords(t.ID)] {
			sep := byte(':')
			if i == 0 {
				sep = '.'
			}
			dst = strconv.AppendUint(append(dst, sep), uint64(w), 10)
		}
		return fmt.Appendf(dst, ".%d>", t.Creation)
	case Port:
		dst = pr.appendNode(append(dst, "#Port<"...), t.Node)
		return fmt.Appendf(dst, ".%d.%d>", t.ID, t.Creation)
	case Export:
		dst = pr.appendAtomText(append(dst, "fun "...), t.Module)
		dst = pr.appendAtomText(append(dst, ':'), t.Function)
		return fmt.Appendf(dst, "/%d", t.Arity)
	case Fun:
		return pr.appendFunText(dst, t)
	}
	return fmt.Appendf(dst, "<%T>", v)
}

func (pr printer) appendNode(dst []byte, node etf.Atom) []byte {
	if isBareNode(string(node)) {
		return append(dst, node...)
	}
	return pr.appendQuoted(dst, []rune(node), '\'')
}

// appendFunText prints a closure: its module and arity for the reader, then its full encoding for
// the parser.
func (pr printer) appendFunText(dst []byte, f Fun) []byte {
	b, err := Encode(f)
	if err != nil {
		return append(dst, "<fun>"...)
	}
	dst = pr.appendAtomText(append(dst, "#Fun<"...), f.Module)
	dst = fmt.Appendf(dst, "/%d:", f.Arity)
	dst = base64.RawURLEncoding.AppendEncode(dst, b)
	return append(dst, '>')
}
