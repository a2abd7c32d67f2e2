package ext

import (
	"strings"
	"unicode/utf8"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/term"
)

const (
	// maxReasonTermBytes is the size of the largest encoded term that Reason formats.
	maxReasonTermBytes = 64 << 10
	// maxReasonTextBytes is the length at which Reason truncates a formatted term.
	maxReasonTextBytes = 1024
)

// reasonAtoms lists the exit reasons that are sent as atoms. The set is fixed, because an Erlang
// node never frees atoms and crashes at about a million. ergo's reason "kill" is Erlang's killed.
var reasonAtoms = map[string]etf.Atom{
	"normal": "normal", "shutdown": "shutdown", "kill": "killed", "killed": "killed",
	"noproc": "noproc", "noconnection": "noconnection", "system_limit": "system_limit", "panic": "panic",
}

// AppendReason appends an exit reason, which ergo represents as a string: as an atom if it is in
// reasonAtoms, otherwise as a binary.
func AppendReason(dst []byte, reason string) []byte {
	if atom, ok := reasonAtoms[reason]; ok {
		dst, _ = AppendAtom(dst, atom)
		return dst
	}
	return termfmt.AppendBinary(dst, []byte(reason))
}

// Reason converts an encoded exit reason, without a version byte, to the string that ergo needs. An
// atom or a UTF-8 binary yields its text, inverting AppendReason. Any other term is formatted, and
// truncated with "..." if it is too long.
func Reason(b []byte) string {
	r := Reader{B: b}
	if r.IsAtom() {
		return string(r.Atom())
	}
	if r.IsBinary() {
		if text := r.Binary(); r.Err == nil && utf8.Valid(text) {
			return string(text)
		}
	}
	if len(b) > maxReasonTermBytes {
		return "..."
	}
	v, err := term.Decode(append([]byte{Version}, b...))
	if err != nil {
		return "..."
	}
	text := term.Format(v)
	if len(text) > maxReasonTextBytes {
		text = strings.ToValidUTF8(text[:maxReasonTextBytes], "") + "..."
	}
	return text
}
