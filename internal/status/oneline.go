package status

import (
	"fmt"
	"strings"
	"unicode"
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
