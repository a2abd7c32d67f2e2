package term

import (
	"unicode/utf8"

	"github.com/ergo-services/ergo/etf"
)

// UTF8Text returns the text of a decoded atom, binary or string in UTF-8, and false if v is not
// text.
//
// A list of bytes is ambiguous: Go's "é" is [195,169], and Erlang's "é" is [233]. UTF8Text takes
// the list as UTF-8 if it is valid UTF-8, and otherwise as code points. A list of code points is
// text only if all are printable.
func UTF8Text(v any) (string, bool) {
	var runes []rune
	printable := false
	switch t := v.(type) {
	case etf.Atom:
		return string(t), true
	case []byte:
		if utf8.Valid(t) {
			return string(t), true
		}
	case string:
		if utf8.ValidString(t) {
			return t, true
		}
		runes, printable = latin1(t)
	case etf.List:
		if len(t) == 0 {
			return "", true
		}
		runes, printable = printableList(t)
	}
	if !printable {
		return "", false
	}
	return string(runes), true
}
