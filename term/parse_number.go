package term

import (
	"fmt"
	"math/big"
	"strconv"
	"strings"
)

// maxDigits is the maximum number of digits of an integer in any base but 16, because conversion
// takes superlinear time.
const maxDigits = 1 << 20

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

// number reads an integer, a character or a float, with or without a sign.
func (p *parser) number() any {
	negative := p.peek() == '-'
	if negative || p.peek() == '+' {
		p.pos++
		p.skip()
	}
	var v any
	switch c := p.peek(); {
	case c == '$':
		p.pos++
		v = big.NewInt(int64(p.character()))
	case isDigit(c):
		v = p.unsigned()
	default:
		p.fail(p.pos, "a number")
	}
	switch n := v.(type) {
	case *big.Int:
		if negative {
			n.Neg(n)
		}
		return smallest(n)
	case float64:
		if negative {
			return -n
		}
	}
	return v
}

// digits skips digits of a base, with single underscores between them, and returns them
// without the underscores.
func (p *parser) digits(base int) string {
	start := p.pos
	for p.pos < len(p.s) {
		c := p.s[p.pos]
		if c == '_' && p.pos > start && p.pos+1 < len(p.s) && inBase(p.s[p.pos+1], base) && p.s[p.pos-1] != '_' {
			p.pos++
			continue
		}
		if !inBase(c, base) {
			break
		}
		p.pos++
	}
	return strings.ReplaceAll(p.s[start:p.pos], "_", "")
}

func inBase(c byte, base int) bool {
	switch {
	case isDigit(c):
		return int(c-'0') < base
	case c >= 'a' && c <= 'z':
		return int(c-'a')+10 < base
	case c >= 'A' && c <= 'Z':
		return int(c-'A')+10 < base
	}
	return false
}

// unsigned reads an integer in any base or a float, as a *big.Int or a float64.
func (p *parser) unsigned() any {
	start := p.pos
	digits, base := p.digits(10), 10
	rest := p.s[p.pos:]
	if len(rest) > 1 && rest[0] == '.' && isDigit(rest[1]) {
		return p.fraction(start, digits)
	}
	if strings.HasPrefix(rest, "#") {
		base, _ = strconv.Atoi(digits)
		if base < 2 || base > 36 {
			p.fail(start, "a base from 2 to 36")
			return nil
		}
		p.pos++
		at := p.pos
		if digits = p.digits(base); digits == "" {
			p.fail(at, fmt.Sprintf("a digit in base %d", base))
		}
	}
	if base != 16 && len(digits) > maxDigits {
		p.fail(start, fmt.Sprintf("an integer of at most %d digits (write a longer one in base 16, as in 16#FF)", maxDigits))
	}
	if p.err != nil {
		return nil
	}
	return fromDigits(digits, base)
}

// maxDirectDigits is how many digits big.Int.SetString converts at once. It takes quadratic
// time, except in base 16.
const maxDirectDigits = 2048

// fromDigits returns the integer that one or more valid digits represent. It splits a long
// number in halves, so that the time is that of big.Int.Mul.
func fromDigits(digits string, base int) *big.Int {
	if base == 16 || len(digits) <= maxDirectDigits {
		z, _ := new(big.Int).SetString(digits, base)
		return z
	}
	low := len(digits) / 2
	z := new(big.Int).Exp(big.NewInt(int64(base)), big.NewInt(int64(low)), nil)
	z.Mul(z, fromDigits(digits[:len(digits)-low], base))
	return z.Add(z, fromDigits(digits[len(digits)-low:], base))
}

// fraction reads the rest of a float, starting at the decimal point.
func (p *parser) fraction(start int, whole string) float64 {
	p.pos++
	text := whole + "." + p.digits(10)
	if c := p.peek(); c == 'e' || c == 'E' {
		p.pos++
		text += "e"
		if c := p.peek(); c == '+' || c == '-' {
			p.pos++
			text += string(c)
		}
		if !isDigit(p.peek()) {
			p.fail(p.pos, "the digits of an exponent")
		}
		text += p.digits(10)
	}
	f, err := strconv.ParseFloat(text, 64)
	if err != nil {
		p.fail(start, "a float that 64 bits can hold")
	} else if p.strict && losesDigits(text, f) {
		p.fail(start, "a float that 64 bits can hold (this one would become "+Format(f)+": round it, or put it in quotes)")
	}
	return f
}

// natural reads an unsigned decimal number of at most limit. On error it reports offset at.
func (p *parser) natural(at int, limit uint64, expected string) uint64 {
	n, err := strconv.ParseUint(p.digits(10), 10, 64)
	if err != nil || n > limit {
		p.fail(at, expected)
		return 0
	}
	return n
}
