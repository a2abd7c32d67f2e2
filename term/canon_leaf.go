package term

import (
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
)

func isAtomTag(tag byte) bool {
	return tag == termfmt.TagAtomUTF8 || tag == termfmt.TagSmallUTF8 || tag == termfmt.TagAtomLatin1 || tag == termfmt.TagSmallLatin1
}

func isPidTag(tag byte) bool { return tag == termfmt.TagNewPid || tag == termfmt.TagPid }

func isIntTag(tag byte) bool { return tag == termfmt.TagSmallInt || tag == termfmt.TagInt }

// expect reads one leaf whose tag must satisfy kind. what names the leaf in the error.
func (c *canon) expect(what string, kind func(byte) bool) {
	tag := c.peek()
	if !kind(tag) {
		c.bad("tag %d where the %s should be", tag, what)
		return
	}
	c.b = c.b[1:]
	c.leaf(int(tag))
}

// leaf reads a term that is not a container, after its tag.
func (c *canon) leaf(tag int) {
	switch tag {
	case termfmt.TagSmallInt:
		c.dst = termfmt.AppendInt(c.dst, int64(c.u8()))
	case termfmt.TagInt:
		c.dst = termfmt.AppendInt(c.dst, int64(int32(c.u32())))
	case termfmt.TagSmallBig:
		c.big(c.u8())
	case termfmt.TagLargeBig:
		c.big(c.size())
	case termfmt.TagFloat:
		c.float(math.Float64frombits(c.number(8)))
	case termfmt.TagFloatText:
		c.floatText(c.take(31))
	case termfmt.TagAtomLatin1:
		c.latin1(c.take(int(c.number(2))))
	case termfmt.TagSmallLatin1:
		c.latin1(c.take(c.u8()))
	case termfmt.TagAtomUTF8:
		c.atom(c.take(int(c.number(2))))
	case termfmt.TagSmallUTF8:
		c.atom(c.take(c.u8()))
	case termfmt.TagNil:
		c.dst = append(c.dst, termfmt.TagNil)
	case termfmt.TagString:
		c.dst = termfmt.AppendBytesList(c.dst, c.str())
	case termfmt.TagBinary:
		c.bits(c.size(), 8)
	case termfmt.TagBitBinary:
		n, bits := c.size(), c.u8()
		if bits > 8 || (bits == 0) != (n == 0) {
			c.bad("a bitstring of %d bytes, %d bits in the last", n, bits)
		}
		c.bits(n, bits)
	case termfmt.TagPid, termfmt.TagNewPid:
		c.pid(tag)
	case termfmt.TagPort, termfmt.TagNewPort, termfmt.TagV4Port:
		c.port(tag)
	case termfmt.TagRef, termfmt.TagNewRef, termfmt.TagNewerRef:
		c.ref(tag)
	case termfmt.TagExport:
		c.export()
	case termfmt.TagLocal:
		c.stop(refuseETF(ErrLocalExt, "tag %d", tag))
	case termfmt.TagRecord:
		c.stop(refuseETF(ErrNativeRecord, "use a map or a tuple instead"))
	case termfmt.TagCacheRef:
		c.stop(refuseETF(ErrAtomCache, "tag %d", tag))
	default:
		c.bad("unknown tag %d", tag)
	}
}

// big reads the sign and the n bytes of a large integer.
func (c *canon) big(n int) {
	if b := c.take(1 + n); b != nil && !c.discard {
		c.dst = termfmt.AppendBigBytes(c.dst, b[0], b[1:])
	}
}

func (c *canon) float(f float64) {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		c.bad("a float that is not finite")
	}
	c.dst = termfmt.AppendFloat(c.dst, f)
}

// floatText reads the old text form of a float, "%.20e" padded with zero bytes. It rejects the
// forms that Go accepts and Erlang does not.
func (c *canon) floatText(b []byte) {
	text, _, _ := strings.Cut(string(b), "\x00")
	digits := strings.TrimLeft(text, "+-")
	if len(text)-len(digits) > 1 || !isErlangFloat(digits) {
		c.bad("float text %q", text)
	}
	f, err := strconv.ParseFloat(text, 64)
	if err != nil {
		c.stop(badETF(err, "float text"))
	}
	c.dst = termfmt.AppendFloat(c.dst, f)
}

// isErlangFloat reports whether s is digits, a point, digits, and an optional exponent.
func isErlangFloat(s string) bool {
	whole, rest, ok := strings.Cut(s, ".")
	fraction, exponent := rest, "0"
	if i := strings.IndexAny(rest, "eE"); i >= 0 {
		fraction, exponent = rest[:i], rest[i+1:]
		if exponent != "" && (exponent[0] == '+' || exponent[0] == '-') {
			exponent = exponent[1:]
		}
	}
	return ok && isDigits(whole) && isDigits(fraction) && isDigits(exponent)
}

func isDigits(s string) bool {
	return s != "" && strings.Trim(s, "0123456789") == ""
}

func (c *canon) atom(name []byte) {
	if !utf8.Valid(name) {
		c.bad("an atom that is not UTF-8")
	}
	if len(name) > termfmt.MaxAtomChars && utf8.RuneCount(name) > termfmt.MaxAtomChars {
		c.bad("an atom of more than 255 characters")
	}
	c.dst = termfmt.AppendAtom(c.dst, name)
}

// latin1 appends a Latin-1 atom, converted to UTF-8.
func (c *canon) latin1(b []byte) {
	if len(b) > termfmt.MaxAtomChars {
		c.bad("an atom of more than 255 characters")
		return
	}
	var buf [2 * termfmt.MaxAtomChars]byte
	name := buf[:0]
	for _, ch := range b {
		name = utf8.AppendRune(name, rune(ch))
	}
	c.dst = termfmt.AppendAtom(c.dst, name)
}

// str reads what follows the tag of a STRING_EXT.
func (c *canon) str() []byte { return c.take(int(c.number(2))) }

// bits reads a bitstring of n bytes whose last byte has the given number of significant bits.
func (c *canon) bits(n, bits int) {
	if b := c.take(n); !c.discard {
		c.dst = termfmt.AppendBits(c.dst, b, bits)
	}
}

// node reads the node name of an identifier.
func (c *canon) node() { c.expect("node name", isAtomTag) }

// creation reads a creation. A tiny one has one byte, in which only 0 to 3 are valid.
func (c *canon) creation(tiny bool) uint32 {
	if !tiny {
		return c.u32()
	}
	n := c.u8()
	if n > maxTinyCreate {
		c.bad("creation %d in one byte", n)
	}
	return uint32(n)
}

func (c *canon) pid(tag int) {
	c.dst = append(c.dst, termfmt.TagNewPid)
	c.node()
	id, serial := c.u32(), c.u32()
	c.dst = termfmt.AppendPidNumbers(c.dst, id, serial, c.creation(tag == termfmt.TagPid))
}

func (c *canon) port(tag int) {
	at, size := len(c.dst), 4
	if tag == termfmt.TagV4Port {
		size = 8
	}
	c.dst = append(c.dst, termfmt.TagNewPort)
	c.node()
	id := c.number(size)
	c.dst = termfmt.AppendPortNumbers(c.dst, id, c.creation(tag == termfmt.TagPort))
	c.dst[at] = termfmt.PortTag(id)
}

func (c *canon) ref(tag int) {
	words := 1
	if tag != termfmt.TagRef {
		words = int(c.number(2))
	}
	if words < 1 || words > termfmt.MaxRefWords {
		c.bad("a reference of %d words", words)
		return
	}
	at := len(c.dst)
	c.dst = append(c.dst, termfmt.TagNewerRef, 0, 0)
	c.node()
	var creation uint32
	if tag != termfmt.TagRef {
		creation = c.creation(tag == termfmt.TagNewRef)
	}
	var id [termfmt.MaxRefWords]uint32
	for i := range words {
		id[i] = c.u32()
	}
	if tag != termfmt.TagNewerRef && id[0] >= maxTinyRefNum {
		c.bad("first word %d of an old reference", id[0])
	}
	if tag == termfmt.TagRef { // in the oldest form the creation comes last
		creation = c.creation(true)
	}
	n := termfmt.RefWords(id)
	c.dst[at+2] = byte(n)
	c.dst = termfmt.AppendRefNumbers(c.dst, creation, id[:n])
}

func (c *canon) export() {
	c.dst = append(c.dst, termfmt.TagExport)
	c.expect("name of an export", isAtomTag) // the module
	c.expect("name of an export", isAtomTag) // the function
	if len(c.b) > 1 && c.b[0] == termfmt.TagInt && c.b[1] >= 0x80 {
		c.bad("a negative arity")
	}
	c.expect("arity of an export", isIntTag)
}
