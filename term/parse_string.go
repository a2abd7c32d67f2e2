package term

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

// strings reads a string literal and, if concat is set, appends adjacent ones.
func (p *parser) strings(concat bool) []rune {
	runes := p.str()
	for concat {
		at := p.pos
		p.skip()
		if p.peek() != '"' {
			p.pos = at
			break
		}
		if p.strict && !strings.Contains(p.s[at:p.pos], "\n") {
			p.fail(p.pos, `a comma (adjacent strings would be joined; a quote inside a string is \")`)
			break
		}
		runes = append(runes, p.str()...)
	}
	return runes
}

// str reads one string.
func (p *parser) str() []rune {
	if strings.HasPrefix(p.s[p.pos:], tripleQuote) {
		return p.triple(true)
	}
	return p.quoted('"', false)
}

// quoted reads from an opening delimiter to the closing quote. It processes backslash escapes
// unless verbatim is set.
func (p *parser) quoted(quote rune, verbatim bool) (out []rune) {
	start := p.pos
	p.pos++
	if p.strict && !verbatim && windowsPath.MatchString(p.s[p.pos:min(p.pos+len(`C:\te`), len(p.s))]) {
		p.fail(p.pos+len("C:"), `\\ for each backslash of a Windows path (or a hexadecimal escape, such as \x09 for a tab)`)
		return nil
	}
	for {
		r, n := utf8.DecodeRuneInString(p.s[p.pos:])
		if n == 0 {
			p.failUnterminated(start, quote)
			return nil
		}
		p.pos += n
		switch {
		case r == quote:
			return out
		case r == '\\' && !verbatim:
			r = p.textEscape(quote)
		case r >= utf8.RuneSelf:
			p.nonASCII = true
		}
		out = append(out, r)
	}
}

// failUnterminated reports a quote that is never closed. The error points at the opening quote,
// because the end of the text would not help to locate it.
func (p *parser) failUnterminated(start int, quote rune) {
	p.failFor(start, "a closing "+string(quote), len(p.s))
}

// character reads one character or escape sequence.
func (p *parser) character() rune {
	r, n := utf8.DecodeRuneInString(p.s[p.pos:])
	if n == 0 {
		p.fail(p.pos, "a character")
	}
	p.pos += n
	if r == '\\' {
		return p.escape()
	}
	return r
}

// escapes maps escape letters to the characters that they stand for.
var escapes = map[rune]rune{
	'b': '\b', 'd': 127, 'e': 27, 'f': '\f', 'n': '\n', 'r': '\r', 's': ' ', 't': '\t', 'v': '\v',
}

// escape reads what follows a backslash. A character without a special meaning stands for
// itself.
func (p *parser) escape() rune {
	r, n := utf8.DecodeRuneInString(p.s[p.pos:])
	if n == 0 {
		p.fail(p.pos, "a character after the backslash")
	}
	if r >= '0' && r <= '7' {
		return p.octal()
	}
	p.pos += n
	switch r {
	case 'x':
		return p.hexEscape()
	case '^':
		c := p.peek()
		if c < '@' || c > '_' && c < 'a' || c > 'z' {
			p.fail(p.pos, "a control character, such as ^A")
			return 0
		}
		p.pos++
		return rune(c & 31)
	}
	if control, ok := escapes[r]; ok {
		return control
	}
	return r
}

// octal reads up to three octal digits.
func (p *parser) octal() rune {
	v := rune(0)
	for range 3 {
		c := p.peek()
		if c < '0' || c > '7' {
			break
		}
		v = v*8 + rune(c-'0')
		p.pos++
	}
	return v
}

// hexEscape reads the digits of \xHH or \x{H...}.
func (p *parser) hexEscape() rune {
	at := p.pos
	end := at + 2
	digits := ""
	if p.peek() == '{' {
		n := strings.IndexByte(p.s[at:], '}')
		if n < 0 {
			p.fail(at, "hexadecimal digits and '}'")
			return 0
		}
		digits, end = p.s[at+1:at+n], at+n+1
	} else if end <= len(p.s) {
		digits = p.s[at:end]
	}
	if digits == "" || strings.Trim(digits, "0123456789abcdefABCDEF") != "" {
		p.fail(at, "two hexadecimal digits, or more in { }")
		return 0
	}
	v, err := strconv.ParseUint(digits, 16, 32)
	if err != nil || v > utf8.MaxRune || v >= 0xD800 && v <= 0xDFFF {
		p.fail(at, "the code of a character")
		return 0
	}
	p.pos = end
	return rune(v)
}

// Sigils and triple-quoted strings came with OTP 27 [OTP, Reference Manual, Data Types].

// sigilDelimiters maps each opening delimiter of a sigil to its closing delimiter.
var sigilDelimiters = map[byte]rune{
	'(': ')', '[': ']', '{': '}', '<': '>', '/': '/', '|': '|', '#': '#', '`': '`', '\'': '\'', '"': '"',
}

// sigil reads a sigil: ~, ~b and ~B give a binary, ~s and ~S a string. ~B and ~S do not process
// escapes.
func (p *parser) sigil() any {
	start := p.pos
	p.pos++
	kind := strings.IndexFunc(p.s[p.pos:], func(r rune) bool { return !strings.ContainsRune("bBsS", r) })
	if kind < 0 || kind > 1 || sigilDelimiters[p.s[p.pos+kind]] == 0 {
		p.fail(start, "~, ~b, ~B, ~s or ~S with a text in quotes")
		return nil
	}
	letter := p.s[p.pos : p.pos+kind]
	p.pos += kind
	var text []rune
	if strings.HasPrefix(p.s[p.pos:], tripleQuote) {
		text = p.triple(letter != "b" && letter != "s")
	} else {
		text = p.quoted(sigilDelimiters[p.peek()], letter == "B" || letter == "S")
	}
	if r, _ := utf8.DecodeRuneInString(p.s[p.pos:]); r == '"' || isNameRune(r) {
		p.fail(p.pos, "nothing directly after the text")
	}
	if letter == "s" || letter == "S" {
		return text
	}
	return []byte(string(text))
}

const tripleQuote = `"""`

// isWhite reports whether r is whitespace within a line of a triple-quoted string.
func isWhite(r rune) bool { return r <= ' ' && r != '\n' || r >= 0x80 && r <= 0xA0 }

// triple reads a triple-quoted string: the lines between two delimiters of three or more quotes.
// The indentation of the closing delimiter is removed from each line.
func (p *parser) triple(verbatim bool) []rune {
	start := p.pos
	rest := strings.TrimLeft(p.s[start:], `"`)
	quotes := p.s[start : len(p.s)-len(rest)]
	first, rest, found := strings.Cut(rest, "\n")
	if strings.TrimLeftFunc(first, isWhite) != "" || !found {
		p.fail(start+len(quotes), "a new line after "+quotes)
		return nil
	}
	body := len(p.s) - len(rest)
	for {
		last := strings.TrimLeftFunc(rest, isWhite)
		if strings.HasPrefix(last, quotes) {
			indent, end := rest[:len(rest)-len(last)], len(p.s)-len(rest)
			p.pos = len(p.s) - len(last) + len(quotes)
			return p.lines(body, end, indent, verbatim)
		}
		if _, rest, found = strings.Cut(rest, "\n"); !found {
			p.failUnterminated(start, '"')
			return nil
		}
	}
}

// lines returns the lines from body to end, without their indentation and the last line
// break.
func (p *parser) lines(body, end int, indent string, verbatim bool) []rune {
	var text strings.Builder
	at := body
	for line := range strings.Lines(p.s[body:end]) {
		if line != "\n" && line != "\r\n" {
			cut, found := strings.CutPrefix(line, indent)
			if !found {
				p.fail(at, "the indentation of the closing quotes")
				return nil
			}
			line, at = cut, at+len(indent)
		}
		text.WriteString(line)
		at += len(line)
	}
	s := strings.TrimSuffix(strings.TrimSuffix(text.String(), "\n"), "\r")
	p.nonASCII = p.nonASCII || utf8.RuneCountInString(s) < len(s)
	if verbatim {
		return []rune(s)
	}
	var out []rune
	inner := parser{s: s, strict: p.strict}
	for inner.pos < len(s) {
		r, n := utf8.DecodeRuneInString(s[inner.pos:])
		inner.pos += n
		if r == '\\' {
			r = inner.textEscape('"')
		}
		out = append(out, r)
	}
	if inner.err != nil {
		p.fail(body, "a string with valid escapes")
	}
	return out
}

// binaryForms describes the supported subset of Erlang's bit syntax, for error messages.
const binaryForms = `bytes, "text" or "text"/utf8, and up to 7 bits at the end, as in 5:3`

// binary reads a binary or bitstring as Format writes it.
func (p *parser) binary() any {
	p.pos += len("<<")
	b := []byte{}
	if p.accept(">>") {
		return b
	}
	for {
		p.skip()
		at := p.pos
		if p.peek() == '"' {
			p.nonASCII = false
			text := p.strings(true)
			if p.accept("/utf8") {
				b = append(b, string(text)...)
			} else {
				b = p.appendLatin1(b, text, at)
			}
		} else {
			n := p.byte()
			if p.accept(":") {
				return p.lastBits(b, n, at)
			}
			b = append(b, byte(n))
		}
		if p.accept(">>") {
			return b
		}
		p.expect(",", "',' or '>>': a binary takes "+binaryForms)
		if p.err != nil {
			return nil
		}
	}
}

// byte reads a number from 0 to 255.
func (p *parser) byte() int {
	number := parser{s: p.s, pos: p.pos}
	n, ok := number.number().(int)
	if number.err != nil || !ok {
		p.fail(p.pos, binaryForms)
		return 0
	}
	p.pos = number.pos
	return n
}

func (p *parser) appendLatin1(b []byte, text []rune, at int) []byte {
	if p.strict && p.nonASCII {
		p.fail(at, `/utf8 after a string with non-ASCII characters, as in <<"é"/utf8>> (or \xE9 for a single byte)`)
	}
	for _, r := range text {
		if r > 255 {
			p.fail(at, "characters up to 255, or /utf8 after the string")
		}
		b = append(b, byte(r))
	}
	return b
}

// lastBits reads the bit size of the final segment, whose value is n, and the closing >>.
func (p *parser) lastBits(b []byte, n, at int) any {
	p.skip()
	bits := int(p.natural(at, 7, binaryForms))
	if bits == 0 || n>>bits != 0 || !p.accept(">>") {
		p.fail(at, binaryForms)
		return nil
	}
	return Bitstring{Bytes: append(b, byte(n<<(8-bits))), Bits: bits}
}
