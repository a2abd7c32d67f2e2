package status

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// OneLine escapes non-graphic characters as \x{...}, so that text stays on one line and cannot move
// the cursor, or hide or reorder terminal output. The term parser accepts these escapes inside
// quotes.
func OneLine(text string) string {
	var b strings.Builder
	for _, r := range text {
		if unicode.IsGraphic(r) {
			b.WriteRune(r)
		} else {
			fmt.Fprintf(&b, "\\x{%X}", r)
		}
	}
	return b.String()
}

// Printable quotes a name that needs escapes. Different names stay different, as label values must.
func Printable(name string) string {
	if quoted := strconv.Quote(name); len(quoted) > len(name)+len(`""`) {
		return quoted
	}
	return name
}

// Excerpt quotes any bytes for display. The result has at most maxBytes between its quotes, and
// ends with an ellipsis if text is longer.
func Excerpt(text string, maxBytes int) string {
	var b strings.Builder
	for len(text) > 0 {
		_, size := utf8.DecodeRuneInString(text)
		quoted := strconv.Quote(text[:size])
		escaped := quoted[1 : len(quoted)-1]
		if b.Len()+len(escaped) > maxBytes {
			return `"` + b.String() + `"…`
		}
		b.WriteString(escaped)
		text = text[size:]
	}
	return `"` + b.String() + `"`
}
