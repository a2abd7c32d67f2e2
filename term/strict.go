package term

import (
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// ParseStrict is Parse for text from a sender who may not know Erlang, such as an argument of a
// command or the body of an HTTP request. It skips a byte order mark and reads JSON's \uXXXX. It
// rejects the text that Erlang would silently change:
//
//   - a % that touches a term, or follows an atom or a number that is the whole term: sale%10, 50 %
//     off;
//   - as the whole term, an atom with a full stop, a sigil like ~/dir/, or an integer in an unusual
//     spelling: 007, +49, $5, 2024_01, 12#34;
//   - a float with more digits than 64 bits keep;
//   - a control character outside quotes, other than a tab or a line break;
//   - an escape that drops its backslash or belongs to a regular expression: \U, \., \d, \s, \1;
//   - a Windows path with single backslashes: "C:\temp";
//   - adjacent strings, except on separate lines inside brackets;
//   - non-ASCII text in a binary without /utf8, which Erlang stores as Latin-1.
//
// Apart from \uXXXX, a text that both functions accept is the same term.
func ParseStrict(s string) (any, error) {
	return parseStrict(s).value()
}

// ParseStrictRaw is ParseStrict followed by Encode. It needs a fraction of the memory, because it
// does not build the Go value.
func ParseStrictRaw(s string) (Raw, error) { return parseStrict(s).encoded() }

func parseStrict(s string) *parser {
	p := &parser{s: strings.TrimPrefix(s, "\uFEFF"), strict: true}
	p.whole()
	return p
}

// FormatStrict is Format for text that ParseStrict must read back. Parse and Erlang read it too. It
// prints bytes as \xHH where Format would show them as Latin-1 characters that they are not: in a
// binary that is not UTF-8, and in a list of bytes that is UTF-8, such as a Go string.
func FormatStrict(v any) string { return printer{strict: true}.format(v) }

// commentExpected is the expectation at a % that ParseStrict does not take as a comment.
const commentExpected = "quotes around text with a % (it would start a comment)"

// refusesToSkip reports whether the next byte is whitespace or a comment only to Erlang, and fails
// if so.
func (p *parser) refusesToSkip() bool {
	c := p.s[p.pos]
	switch {
	case !p.strict:
		return false
	case c < ' ' && c != '\t' && c != '\n' && c != '\r':
		p.fail(p.pos, "no control character outside quotes (in a URL, a % is written %25)")
	case c == '%' && !mayPrecedeComment(p.s[:p.pos]):
		p.fail(p.pos, commentExpected)
	default:
		return false
	}
	return true
}

// mayPrecedeComment reports whether text is empty, or ends with whitespace or a separator.
func mayPrecedeComment(text string) bool {
	last, size := utf8.DecodeLastRuneInString(text)
	return size == 0 || strings.ContainsRune(" \t\r\n\u00a0,.[{", last)
}

// usualNumber matches the spellings of a number that are unlikely to be a code, a date or a price.
var usualNumber = regexp.MustCompile(`^(0|-?([1-9]\d*|[1-9]\d{0,2}(_\d{3})+|(2|8|16)#\w+)|[-+]?(0|[1-9]\d*|[1-9]\d{0,2}(_\d{3})+)\..+)$`)

// checkOutermost applies the rules of ParseStrict to the whole term, which has been read from
// offset start. They are stricter than inside brackets, because a text without brackets may not be
// meant as Erlang at all.
func (p *parser) checkOutermost(start int) {
	if !p.strict || p.err != nil {
		return
	}
	text, rest := p.s[start:p.pos], p.s[p.pos:]
	line, _, _ := strings.Cut(rest, "\n")
	first, _ := utf8.DecodeRuneInString(text)
	isAtom, isNumber := isLower(first) && !strings.Contains(text, ":"), isDigit(text[0]) || strings.ContainsRune("+-$", first)
	switch {
	case isNumber && !usualNumber.MatchString(text):
		p.fail(start, "a plain number, or quotes around text (a leading 0, +, $, _ or # would not be kept)")
	case (isAtom || isNumber) && strings.Contains(line, "%"):
		p.fail(p.pos+strings.Index(line, "%"), commentExpected)
	case isAtom && strings.HasPrefix(rest, "."):
		p.fail(p.pos, "quotes around text with a full stop (it would be dropped)")
	case strings.HasPrefix(text, "~/"):
		p.fail(start, "quotes around a path (~/ would start a sigil)")
	case first == '"' && strings.HasPrefix(strings.TrimSpace(rest), `"`):
		p.fail(p.pos+strings.Index(rest, `"`), `one string (adjacent strings would be joined; a quote inside a string is \")`)
	}
}

// textEscape reads what follows a backslash in a text that ends with quote.
func (p *parser) textEscape(quote rune) rune {
	rest := p.s[p.pos:]
	switch {
	case !p.strict || rest == "":
	case rest[0] == 'u':
		return p.unicodeEscape()
	case !isUnambiguousEscape(rest, quote):
		p.fail(p.pos, `an escape such as \n, \" or \u00EB after the backslash (a backslash itself is written \\)`)
		return 0
	}
	return p.escape()
}

// isUnambiguousEscape reports whether the text after a backslash starts with an escape that JSON or
// C share with Erlang, or that Format prints.
func isUnambiguousEscape(text string, quote rune) bool {
	c, isAtom := text[0], quote == '\''
	switch {
	case c >= '1' && c <= '3': // \303 is a byte, but \1 is a back reference and \2024 a directory
		octal := len(text[:min(len(text), 4)]) - len(strings.TrimLeft(text[:min(len(text), 4)], "01234567"))
		return octal >= 3 && (isAtom || len(text) == 3 || !isDigit(text[3]))
	case c == 'd':
		return isAtom
	}
	return rune(c) == quote || strings.IndexByte(`\"'/befnrtvx0`, c) >= 0
}

// unicodeEscape reads JSON's uXXXX, and the second half of a surrogate pair.
func (p *parser) unicodeEscape() rune {
	at := p.pos
	r := p.codeUnit()
	if utf16.IsSurrogate(r) {
		low := rune(0)
		if strings.HasPrefix(p.s[p.pos:], `\u`) {
			p.pos++
			low = p.codeUnit()
		}
		r = utf16.DecodeRune(r, low)
		if r == utf8.RuneError {
			p.fail(at, `both halves of a surrogate pair, as in \uD83D\uDE00`)
		}
	}
	p.nonASCII = p.nonASCII || r >= utf8.RuneSelf
	return r
}

// codeUnit reads u and four hexadecimal digits.
func (p *parser) codeUnit() rune {
	digits := p.s[p.pos+1 : min(p.pos+len("uXXXX"), len(p.s))]
	unit, err := strconv.ParseUint(digits, 16, 16)
	if err != nil || len(digits) < len("XXXX") {
		p.fail(p.pos, `four hexadecimal digits after \u (a backslash itself is written \\)`)
		return 0
	}
	p.pos += len("uXXXX")
	return rune(unit)
}

// windowsPath matches the start of a path whose first backslash would be read as an escape, such as
// C:\temp.
var windowsPath = regexp.MustCompile(`^[C-Zc]:\\[bdefnrtv][a-z]`)

// resemblesPath reports whether windowsPath would match text, whose third character has an escape
// letter, as Format prints it.
func resemblesPath(text []rune) bool {
	return len(text) > 3 && windowsPath.MatchString(string(text[:2])+`\`+string(letters[text[2]])+string(text[3]))
}

// losesDigits reports whether f, the nearest float to the decimal text, differs from it within its
// digits.
func losesDigits(text string, f float64) bool {
	digits := significantDigits(text)
	shortest, rounded := strconv.FormatFloat(f, 'e', -1, 64), strconv.FormatFloat(f, 'e', len(digits)-1, 64)
	return digits != significantDigits(shortest) && digits != significantDigits(rounded)
}

// significantDigits returns the digits of an unsigned decimal, without its exponent and its outer
// zeros.
func significantDigits(decimal string) string {
	mantissa, _, _ := strings.Cut(decimal, "e")
	return strings.Trim(strings.Replace(mantissa, ".", "", 1), "0")
}
