package term

import (
	"encoding/base64"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
)

// reserved lists the words that are atoms only when quoted. OTP 27 also reserves maybe and else;
// the parser accepts both, because older OTP versions print them without quotes.
var reserved = strings.Fields(`after and andalso band begin bnot bor bsl bsr bxor case
	catch cond div end fun if let not of or orelse receive rem try when xor`)

// isLower reports whether r is a lower-case letter in Erlang, whose letters are those of Latin-1.
// The signs × and ÷ lie within the letter ranges and are excluded.

func isLower(r rune) bool {
	return r >= 'a' && r <= 'z' || r >= 'ß' && r <= 'ÿ' && r != '÷'
}

func isUpper(r rune) bool {
	return r >= 'A' && r <= 'Z' || r >= 'À' && r <= 'Þ' && r != '×'
}

func isNameRune(r rune) bool {
	return isLower(r) || isUpper(r) || r >= '0' && r <= '9' || r == '_' || r == '@'
}

// name returns the longest run of name characters at the front, without skipping it.
func (p *parser) name() string {
	rest := p.s[p.pos:]
	for i, r := range rest {
		if !isNameRune(r) {
			return rest[:i]
		}
	}
	return rest
}

// word reads what starts with a letter: an atom or a fun.
func (p *parser) word() any {
	if p.name() == "fun" {
		p.pos += len("fun")
		return p.export()
	}
	return atomValue(p.bareAtom("a term"))
}

// bareAtom reads an atom that is not quoted.
func (p *parser) bareAtom(expected string) etf.Atom {
	first, _ := utf8.DecodeRuneInString(p.s[p.pos:])
	w := p.name()
	switch {
	case w != "" && (isUpper(first) || first == '_'):
		p.fail(p.pos, expected+" (a variable has no value here: quote it)")
	case slices.Contains(reserved, w):
		p.fail(p.pos, expected+" ("+w+" is a reserved word: quote it)")
	case w == "" || !isLower(first):
		p.fail(p.pos, expected)
	case utf8.RuneCountInString(w) > termfmt.MaxAtomChars:
		p.fail(p.pos, "an atom of at most 255 characters")
	default:
		p.pos += len(w)
	}
	return etf.Atom(w)
}

// anyAtom reads an atom, quoted or not.
func (p *parser) anyAtom() etf.Atom {
	p.skip()
	if p.peek() == '\'' {
		return p.quotedAtom()
	}
	return p.bareAtom("an atom")
}

func (p *parser) quotedAtom() etf.Atom {
	at := p.pos
	runes := p.quoted('\'', false)
	if len(runes) > termfmt.MaxAtomChars {
		p.fail(at, "an atom of at most 255 characters")
	}
	return etf.Atom(runes)
}

// atomValue converts an atom to the type that Decode returns for it: true and false become bool.
func atomValue(a etf.Atom) any {
	switch a {
	case "true":
		return true
	case "false":
		return false
	}
	return a
}

// export reads `fun m:f/1` after its first word.
func (p *parser) export() any {
	x := Export{Module: p.anyAtom()}
	p.expect(":", "':'")
	x.Function = p.anyAtom()
	p.expect("/", "'/'")
	p.skip()
	x.Arity = int(p.natural(p.pos, math.MaxInt32, "an arity"))
	return x
}

// The text forms of identifiers. Erlang's own, such as <0.1.2>, omit the node and its creation, so
// no other node could parse them.
const (
	pidForm  = "#Pid<NODE.ID.SERIAL.CREATION>"
	refForm  = "#Ref<NODE.WORD:WORD:WORD.CREATION>"
	portForm = "#Port<NODE.ID.CREATION>"
	funForm  = "#Fun<MODULE/ARITY:BASE64>"
)

// identifier reads one of the forms above.
func (p *parser) identifier(depth int) any {
	start := p.pos
	p.pos++
	kind := p.name()
	p.pos += len(kind)
	if p.peek() == '<' {
		p.pos++
		switch kind {
		case "Pid":
			node, n := p.numbers(pidForm, 32, 32, 32)
			return etf.Pid{Node: node, ID: n[1]<<32 | n[0], Creation: uint32(n[2])}
		case "Ref":
			return p.ref()
		case "Port":
			node, n := p.numbers(portForm, 64, 32)
			return Port{Node: node, ID: n[0], Creation: uint32(n[1])}
		case "Fun":
			return p.fun(depth)
		}
	}
	p.fail(start, "a map, or one of #Pid<, #Ref<, #Port< and #Fun<")
	return nil
}

// fields reads a node name and n dot-separated fields, up to the closing >. An unquoted node name
// may itself contain dots.
func (p *parser) fields(n int, form string) (node etf.Atom, fields []string) {
	start := p.pos
	quoted := p.peek() == '\''
	if quoted {
		node = p.quotedAtom()
	}
	fields = strings.Split(p.untilClosingAngle(), ".")
	first := len(fields) - n
	if first < 1 || quoted && (first > 1 || fields[0] != "") {
		p.fail(start, form)
		return "", make([]string, n)
	}
	if !quoted {
		node = etf.Atom(strings.Join(fields[:first], "."))
		if !isBareNode(string(node)) {
			p.fail(start, form+" (quote a NODE that has no @)")
		}
	}
	return node, fields[first:]
}

// untilClosingAngle returns the text up to the next >, and consumes both.
func (p *parser) untilClosingAngle() string {
	text, _, found := strings.Cut(p.s[p.pos:], ">")
	if !found {
		p.fail(len(p.s), "'>'")
		return ""
	}
	p.pos += len(text) + 1
	return text
}

// isBareNode reports whether a node name needs no quotes inside an identifier. It must contain an
// @, as real node names do; otherwise Erlang's own form #Ref<0.1.2.3> would be misread.
func isBareNode(s string) bool {
	if !strings.Contains(s, "@") || len(s) > termfmt.MaxAtomChars {
		return false
	}
	for i := range len(s) {
		c := s[i]
		if c >= 0x80 || !isNameRune(rune(c)) && c != '.' && c != '-' {
			return false
		}
	}
	return true
}

// field parses a decimal field that must fit in bits. On error it reports form as expected at
// offset at.
func (p *parser) field(at int, form, field string, bits int) uint64 {
	n, err := strconv.ParseUint(field, 10, bits)
	if err != nil || field[0] == '+' {
		p.fail(at, form)
	}
	return n
}

// numbers reads a node name and one decimal field for each width in bits.
func (p *parser) numbers(form string, bits ...int) (node etf.Atom, n []uint64) {
	at := p.pos
	node, fields := p.fields(len(bits), form)
	for i, f := range fields {
		n = append(n, p.field(at, form, f, bits[i]))
	}
	return node, n
}

func (p *parser) ref() any {
	at := p.pos
	node, fields := p.fields(2, refForm)
	r := etf.Ref{Node: node, Creation: uint32(p.field(at, refForm, fields[1], 32))}
	for i, word := range strings.Split(fields[0], ":") {
		if i == termfmt.MaxRefWords {
			p.fail(at, refForm)
			break
		}
		r.ID[i] = uint32(p.field(at, refForm, word, 32))
	}
	return r
}

// fun reads a closure. The text contains its encoding, which must match the module and arity before
// it.
func (p *parser) fun(depth int) any {
	at := p.pos
	module := p.anyAtom()
	p.expect("/", "'/'")
	arity := p.natural(p.pos, math.MaxUint8, "a number from 0 to 255")
	p.expect(":", "':'")
	b, err := base64.RawURLEncoding.Strict().DecodeString(p.untilClosingAngle())
	if err != nil || len(b) == 0 || b[0] != termfmt.TagVersion || validBody(b[1:], depth) != nil {
		p.fail(at, funForm)
		return nil
	}
	v, err := Decode(b)
	f, ok := v.(Fun)
	if err != nil || !ok || f.Module != module || uint64(f.Arity) != arity {
		p.fail(at, funForm)
	}
	return f
}
