package term

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
)

// SyntaxError describes where and why a text is not an Erlang term. errors.As finds it in every
// error of Parse and ParsePrefix. It wraps ErrSyntax.
type SyntaxError struct {
	Line, Column int    // 1-based; columns count characters.
	Expected     string // What the parser expected at this position.
	Found        string // What it found instead.
}

func (e *SyntaxError) Error() string {
	where := fmt.Sprintf("column %d", e.Column)
	if e.Line > 1 {
		where = fmt.Sprintf("line %d, column %d", e.Line, e.Column)
	}
	return fmt.Sprintf("%s: expected %s, found %s", where, e.Expected, e.Found)
}

// Unwrap returns ErrSyntax.
func (e *SyntaxError) Unwrap() error { return ErrSyntax }

// Parse parses exactly one Erlang term, with optional whitespace, comments and a final full stop.
// It returns the same Go value as Decode does for that term.
//
// Parse follows Erlang even where that discards input: 50% is 50. For text from users, see
// ParseStrict.
func Parse(s string) (any, error) {
	p := parser{s: s, concat: true}
	p.whole()
	return p.value()
}

// whole reads a text that consists of one term.
func (p *parser) whole() {
	p.utf8()
	p.skip()
	start := p.pos
	p.term(0)
	p.checkOutermost(start)
	p.skip()
	p.fullStop()
	if p.pos < len(p.s) {
		p.fail(p.pos, "the end of the text")
	}
}

// encoded returns the term that has been read, as Encode would.
func (p *parser) encoded() ([]byte, error) {
	if p.err != nil {
		return nil, p.err
	}
	b, err := lossless(p.out.b)
	if err != nil { // the syntax is valid, but the term has no encoding
		p.fail(0, "a term that can be encoded ("+err.Error()+")")
	}
	return b, p.err
}

// value returns the Go value of the term that has been read.
func (p *parser) value() (any, error) {
	b, err := p.encoded()
	if err != nil {
		return nil, err
	}
	return decode(b[1:])
}

// ParsePrefix parses one Erlang term at the start of s and returns the remaining text, without
// leading whitespace and comments. Whitespace must separate the term from the rest. Unlike in
// Parse, adjacent strings are separate terms. A full stop at the very end of s is skipped.
func ParsePrefix(s string) (v any, rest string, err error) {
	p := parser{s: s}
	p.utf8()
	p.term(0)
	end := p.pos
	p.skip()
	p.fullStop()
	if p.pos == end && p.pos < len(s) {
		p.fail(p.pos, "whitespace after the term")
	}
	v, err = p.value()
	if err != nil {
		return nil, s, err
	}
	return v, s[p.pos:], nil
}

// parser is a recursive descent parser over s. Its error is sticky: the first one moves pos to the
// end of the text, so its methods need not return errors. It encodes each term as soon as it has
// read it, because the Go values of many small terms would take 25 times the size of their text.
type parser struct {
	out    encoder // Its output lacks the version byte, and is not canonical.
	s      string
	pos    int
	err    error
	concat bool // Whether adjacent top-level strings are concatenated.
	strict bool // Whether the rules of ParseStrict apply.

	nonASCII bool // Whether a string has had a non-ASCII character, other than as a hexadecimal or octal escape.

	inKey bool // Whether the position is inside a key of a map.
}

// fail records a syntax error at offset at, unless there already is one.
func (p *parser) fail(at int, expected string) { p.failFor(at, expected, at) }

// failFor is like fail, but takes the offending text from offset found.
func (p *parser) failFor(at int, expected string, found int) {
	if p.err != nil {
		return
	}
	before := p.s[:at]
	line := strings.Count(before, "\n") + 1
	column := utf8.RuneCountInString(before[strings.LastIndexByte(before, '\n')+1:]) + 1
	p.err = &SyntaxError{Line: line, Column: column, Expected: expected, Found: p.found(found)}
	p.pos = len(p.s)
}

// found describes the character at an offset, for an error message.
func (p *parser) found(at int) string {
	if at >= len(p.s) {
		return "the end of the text"
	}
	r, n := utf8.DecodeRuneInString(p.s[at:])
	if r == utf8.RuneError && n == 1 {
		return fmt.Sprintf("the byte 16#%02X", p.s[at])
	}
	return fmt.Sprintf("%q", string(r))
}

// utf8 rejects invalid UTF-8 up front, so that no other method has to check.
func (p *parser) utf8() {
	for i, r := range p.s {
		if r == utf8.RuneError && !strings.HasPrefix(p.s[i:], "\uFFFD") {
			p.fail(i, "UTF-8 text")
		}
	}
}

func isBlank(c byte) bool { return c <= ' ' }

// skip skips whitespace and comments.
func (p *parser) skip() {
	for p.pos < len(p.s) {
		switch {
		case p.refusesToSkip():
			return
		case isBlank(p.s[p.pos]):
			p.pos++
		case strings.HasPrefix(p.s[p.pos:], "\u00a0"):
			p.pos += len("\u00a0")
		case p.s[p.pos] == '%':
			end := strings.IndexByte(p.s[p.pos:], '\n')
			if end < 0 {
				end = len(p.s) - p.pos
			}
			p.pos += end
		default:
			return
		}
	}
}

// fullStop skips a full stop if only whitespace and comments follow.
func (p *parser) fullStop() {
	start := p.pos
	if p.peek() != '.' {
		return
	}
	p.pos++
	p.skip()
	if p.pos < len(p.s) {
		p.pos = start
	}
}

// peek returns the next byte, or 0 at the end.
func (p *parser) peek() byte {
	if p.pos < len(p.s) {
		return p.s[p.pos]
	}
	return 0
}

// accept skips whitespace, consumes token if it is next, and reports whether it was.
func (p *parser) accept(token string) bool {
	p.skip()
	if !strings.HasPrefix(p.s[p.pos:], token) {
		return false
	}
	p.pos += len(token)
	return true
}

// expect consumes token, or fails with expected as the description.
func (p *parser) expect(token, expected string) {
	if !p.accept(token) {
		p.fail(p.pos, expected)
	}
}

// term reads one term that lies inside depth containers. As in the external format, binaries,
// identifiers, the empty list and strings do not count as a nesting level.
func (p *parser) term(depth int) {
	p.skip()
	start, c, rest := p.pos, p.peek(), p.s[p.pos:]
	var leaf any
	switch {
	case strings.HasPrefix(rest, "<<"):
		leaf = p.binary()
	case c == '<':
		p.fail(start, "a term (a pid is written "+pidForm+")")
	case c == '#' && len(rest) > 1 && rest[1] >= 'A' && rest[1] <= 'Z':
		leaf = p.identifier(depth)
	case c == '[' || c == '{' || c == '#':
		p.container(c, depth)
		return
	case c == '"':
		leaf = p.strings(depth > 0 || p.concat)
	case c == '~':
		leaf = p.sigil()
	case c == '\'':
		leaf = atomValue(p.quotedAtom())
	case c == '$', c == '-', c == '+', isDigit(c):
		leaf = p.number()
	default:
		leaf = p.word()
	}
	p.encode(start, leaf, depth)
}

// encode appends a leaf, which has been read from offset start. A string is a []rune.
func (p *parser) encode(start int, leaf any, depth int) {
	if p.err != nil {
		return
	}
	var err error
	if text, isString := leaf.([]rune); isString {
		err = p.out.runes(text, depth)
	} else {
		err = p.out.value(leaf, depth)
	}
	if errors.Is(err, ErrTooDeep) {
		p.failTooDeep(start)
	} else if err != nil {
		p.fail(start, "a term that can be encoded ("+err.Error()+")")
	}
}

func (p *parser) failTooDeep(at int) { p.fail(at, fmt.Sprintf("at most %d levels", MaxDepth)) }

// container reads a list, a tuple or a map.
func (p *parser) container(c byte, depth int) {
	switch {
	case depth == MaxDepth && c == '[':
		p.leafList(depth)
	case depth >= MaxDepth:
		p.failTooDeep(p.pos)
	case c == '[':
		p.list(depth)
	case c == '{':
		p.tuple(depth)
	default:
		p.maps(depth)
	}
}

// leafList reads a list that the external format must encode as a leaf: NIL_EXT or STRING_EXT.
func (p *parser) leafList(depth int) {
	start, header := p.pos, len(p.out.b)
	p.list(depth)
	b, err := canonize(p.out.b[header:])
	if err != nil || b[1] != termfmt.TagNil && b[1] != termfmt.TagString {
		p.failTooDeep(start)
		return
	}
	p.out.b = append(p.out.b[:header], b[1:]...)
}

// open appends the header of a container, and returns its offset for setCount.
func (p *parser) open(tag byte) (header int) {
	header = len(p.out.b)
	p.out.b = appendSize(append(p.out.b, tag), 0)
	return header
}

func (p *parser) setCount(header, n int) { putSize(p.out.b[header+1:], n) }

// sequence reads terms separated by commas up to a closing token, which it does not read. It
// returns their number.
func (p *parser) sequence(depth int) (n int) {
	for {
		p.term(depth + 1)
		n++
		if !p.accept(",") {
			return n
		}
	}
}

func (p *parser) tuple(depth int) {
	p.pos++
	header := p.open(termfmt.TagLargeTuple)
	if p.accept("}") {
		return
	}
	p.setCount(header, p.sequence(depth))
	p.expect("}", "',' or '}'")
}

// list reads a list. A tail in brackets continues the same list, so that it is not a nesting level.
func (p *parser) list(depth int) {
	p.pos++
	header, n, hasTail := p.open(termfmt.TagList), 0, false
	open := 0 // brackets of enclosing lists whose tail is being read
	for !p.accept("]") {
		n += p.sequence(depth)
		if !p.accept("|") {
			p.expect("]", "',', '|' or ']'")
			break
		}
		open++
		if !p.accept("[") {
			p.term(depth + 1)
			hasTail = true
			break
		}
	}
	for range open {
		p.expect("]", "']'")
	}
	p.setCount(header, n)
	if !hasTail {
		p.out.b = append(p.out.b, termfmt.TagNil)
	}
}

func (p *parser) maps(depth int) {
	p.expect("#", "a term")
	p.expect("{", "'{'")
	header := p.open(termfmt.TagMap)
	if p.accept("}") {
		return
	}
	known := map[string]bool{}
	for n := 1; ; n++ {
		if p.inKey {
			p.term(depth + 1)
		} else {
			p.key(depth+1, known)
		}
		p.expect("=>", "'=>'")
		p.term(depth + 1)
		if !p.accept(",") {
			p.setCount(header, n)
			break
		}
	}
	p.expect("}", "',' or '}'")
}

// key reads a key that is not inside another key, and adds its canonical form to known. That also
// checks all maps inside the key in one pass.
func (p *parser) key(depth int, known map[string]bool) {
	p.skip()
	at, start := p.pos, len(p.out.b)
	p.inKey = true
	p.term(depth)
	p.inKey = false
	canon, err := canonize(p.out.b[start:])
	switch {
	case err != nil:
		p.fail(at, "a key without duplicate keys in its nested maps")
	case known[string(canon)]:
		p.fail(at, "a key that the map does not have yet")
	}
	known[string(canon)] = true
}
