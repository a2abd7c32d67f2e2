package bucket

import (
	"strings"
	"unicode"

	"github.com/paxoskv/paxoskv/term"
)

// maxHolderNameBytes is the size of the largest value that HolderText decodes. A decoded term may
// take far more memory than its encoding.
const maxHolderNameBytes = 4 << 10

// HolderText returns what the text interface reads from a key that a process or a node holds, if
// its value is no binary: the text of an atom or a string, and otherwise Erlang syntax. Such a
// value identifies the holder. That of a lock is by default the name of a node, as an atom.
func HolderText(value term.Raw) string {
	if len(value) <= maxHolderNameBytes {
		decoded, _ := term.Decode(value) // the store has validated it
		if text, ok := term.UTF8Text(decoded); ok && !strings.ContainsFunc(text, unicode.IsControl) {
			return text
		}
	}
	return term.FormatStrict(value)
}
