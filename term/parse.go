package term

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/ergo-services/ergo/etf"
)

// SyntaxError says where a text stops being an Erlang term. errors.As finds it in every
// error of Parse and ParsePrefix, and it wraps ErrSyntax.
type SyntaxError struct {
	Line, Column int    // From 1; columns count characters.
	Expected     string // What would have been right.
	Found        string // What is there instead.
}

func (e *SyntaxError) Error() string {
	where := fmt.Sprintf("column %d", e.Column)
	if e.Line > 1 {
		where = fmt.Sprintf("line %d, column %d", e.Line, e.Column)
	}
	return fmt.Sprintf("%s: expected %s, found %s", where, e.Expected, e.Found)
}

// Unwrap makes every SyntaxError an ErrSyntax.
func (e *SyntaxError) Unwrap() error { return ErrSyntax }

// Parse reads one Erlang term. The text may also have blanks and comments, and a full
// stop at its end, but nothing else. It returns the same Go value as Decode for the same
// term.
func Parse(s string) (any, error) {
	p := parser{s: s, concat: true}
	p.utf8()
	v := p.term(0)
	p.skip()
	p.fullStop()
	if p.pos < len(s) {
		p.fail(p.pos, "the end of the text")
	}
	if p.err != nil {
		return nil, p.err
	}
	return v, nil
}

// ParsePrefix reads one Erlang term from the front of a text and returns what follows it,
// without leading blanks and comments; "" if there is nothing. There must be a blank
// between the term and what follows. Unlike in Parse, two strings side by side are two
// terms. A full stop at the end of the whole text is skipped too.
func ParsePrefix(s string) (v any, rest string, err error) {
	p := parser{s: s}
	p.utf8()
	v = p.term(0)
	end := p.pos
	p.skip()
	p.fullStop()
	if p.pos == end && p.pos < len(s) {
		p.fail(p.pos, "a blank after the term")
	}
	if p.err != nil {
		return nil, s, p.err
	}
	return v, s[p.pos:], nil
}

// parser is a recursive descent parser of s; pos is its position. It keeps the first error, and
// then is at the end of the text, so its methods return no errors.
type parser struct {
	s      string
	pos    int
	err    error
	concat bool // Whether strings side by side are one at the top level.

	inKey    bool // Whether the position is inside a key of a map.
	unsorted bool // Whether that key holds a map whose pairs are still to be sorted.
}

// fail ends the parsing with an error for the place at.
func (p *parser) fail(at int, expected string) { p.failFor(at, expected, at) }

// failFor is fail where what is wrong was found at another place.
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

// found describes the text at a place in a few characters.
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

// utf8 refuses a text that is not UTF-8, so that no other function has to check.
func (p *parser) utf8() {
	for i, r := range p.s {
		if r == utf8.RuneError && !strings.HasPrefix(p.s[i:], "\uFFFD") {
			p.fail(i, "UTF-8 text")
		}
	}
}

func isBlank(c byte) bool { return c <= ' ' }

// skip skips blanks and comments.
func (p *parser) skip() {
	for p.pos < len(p.s) {
		switch {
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

// fullStop skips a full stop if only blanks and comments follow.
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

// has skips a token if it is next, after blanks, and returns whether it was.
func (p *parser) has(token string) bool {
	p.skip()
	if !strings.HasPrefix(p.s[p.pos:], token) {
		return false
	}
	p.pos += len(token)
	return true
}

// need requires a token; expected is the text for the error.
func (p *parser) need(token, expected string) {
	if !p.has(token) {
		p.fail(p.pos, expected)
	}
}

// term reads one term that lies inside depth containers.
func (p *parser) term(depth int) any {
	p.skip()
	c := p.peek()
	switch {
	case c == '[' || c == '{' || c == '#' || c == '<':
		return p.container(c, depth)
	case c == '"':
		return runesValue(p.strings(depth > 0 || p.concat))
	case c == '~':
		return p.sigil()
	case c == '\'':
		return atomValue(p.quotedAtom())
	case c == '$', c == '-', c == '+', isDigit(c):
		return p.number()
	}
	return p.word()
}

// container reads a term that begins with a bracket or a #. Binaries, identifiers, the empty
// list and strings are no level of nesting, as in the external format.
func (p *parser) container(c byte, depth int) any {
	start, rest := p.pos, p.s[p.pos:]
	switch {
	case strings.HasPrefix(rest, "<<"):
		return p.binary()
	case c == '<':
		p.fail(start, "a term (a pid is written "+pidForm+")")
		return nil
	case c == '#' && len(rest) > 1 && rest[1] >= 'A' && rest[1] <= 'Z':
		return p.identifier(depth)
	case depth == MaxDepth && c == '[':
		if l := p.list(depth); isLeafList(l) {
			return l
		}
	case depth >= MaxDepth:
	case c == '[':
		return p.list(depth)
	case c == '{':
		return p.tuple(depth)
	default:
		return p.maps(depth)
	}
	p.fail(start, fmt.Sprintf("at most %d levels", MaxDepth))
	return nil
}

// isLeafList reports whether the external format has a form without elements for a list.
func isLeafList(v any) bool {
	switch l := v.(type) {
	case string:
		return len(l) <= maxStringLen
	case etf.List:
		return len(l) == 0
	}
	return false
}

// sequence reads terms separated by commas up to a closing token, which it does not read.
func (p *parser) sequence(depth int) (items []etf.Term) {
	for {
		items = append(items, p.term(depth+1))
		if !p.has(",") {
			return items
		}
	}
}

func (p *parser) tuple(depth int) any {
	p.pos++
	if p.has("}") {
		return etf.Tuple{}
	}
	t := etf.Tuple(p.sequence(depth))
	p.need("}", "',' or '}'")
	return t
}

// list reads a list. A tail in brackets continues the same list, so that its elements are
// not copied once for each tail.
func (p *parser) list(depth int) any {
	p.pos++
	l := etf.List{}
	var tail any = etf.List{}
	open := 0 // brackets of enclosing lists whose tail is being read
	for !p.has("]") {
		l = append(l, p.sequence(depth)...)
		if !p.has("|") {
			p.need("]", "',', '|' or ']'")
			break
		}
		if open++; !p.has("[") {
			tail = p.term(depth + 1)
			break
		}
	}
	for range open {
		p.need("]", "']'")
	}
	return joinTail(l, tail)
}

// joinTail appends tail, which may be a list, to the elements of l.
func joinTail(l etf.List, tail any) any {
	switch t := tail.(type) {
	case etf.List:
		return listValue(append(l, t...))
	case etf.ListImproper:
		return append(etf.ListImproper(l), t...)
	case string:
		for i := range len(t) {
			l = append(l, int(t[i]))
		}
		return listValue(l)
	}
	return append(etf.ListImproper(l), tail)
}

// maps reads a map. Its pairs are sorted by the canonical forms of their keys, as Decode
// does. Maps inside a key are left to key, which sorts them all in one pass.
func (p *parser) maps(depth int) any {
	p.need("#", "a term")
	p.need("{", "'{'")
	m := Map{}
	if p.has("}") {
		return m
	}
	known := map[string]bool{}
	var items []keyed
	for {
		var item keyed
		if p.inKey {
			item.pair.Key = p.term(depth + 1)
		} else {
			item = p.key(depth+1, known)
		}
		p.need("=>", "'=>'")
		item.pair.Value = p.term(depth + 1)
		items = append(items, item)
		if !p.has(",") {
			break
		}
	}
	p.need("}", "',' or '}'")
	if p.inKey {
		p.unsorted = p.unsorted || len(items) > 1
	} else {
		slices.SortFunc(items, byCanon)
	}
	for _, item := range items {
		m = append(m, item.pair)
	}
	return m
}

// key reads a key that is not inside another key, and adds its canonical form to known.
func (p *parser) key(depth int, known map[string]bool) keyed {
	p.skip()
	at := p.pos
	p.inKey, p.unsorted = true, false
	key := p.term(depth)
	p.inKey = false
	canon, err := Key(key)
	if err == nil && p.unsorted {
		var b []byte
		if b, err = Encode(key); err == nil {
			key, err = Decode(b)
		}
	}
	switch {
	case err != nil:
		p.fail(at, "a key in which no map has a key twice")
	case known[string(canon)]:
		p.fail(at, "a key that the map does not have yet")
	}
	known[string(canon)] = true
	return keyed{canon: canon, pair: Pair{Key: key}}
}
