package ext

import (
	"errors"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
)

// The functions in this file validate a name before package termfmt encodes it, because names come
// from callers.

// ErrAtom reports a name that cannot be an atom: it exceeds 255 characters or is invalid UTF-8.
var ErrAtom = errors.New("ext: not an atom")

// AppendAtom appends an atom, or returns ErrAtom.
func AppendAtom(dst []byte, atom etf.Atom) ([]byte, error) {
	if termfmt.AtomFault(string(atom)) != "" {
		return dst, ErrAtom
	}
	return termfmt.AppendAtom(dst, atom), nil
}

// AppendPid appends a pid, or returns ErrAtom for its node name.
func AppendPid(dst []byte, pid etf.Pid) ([]byte, error) {
	if termfmt.AtomFault(string(pid.Node)) != "" {
		return dst, ErrAtom
	}
	return termfmt.AppendPid(dst, pid), nil
}

// AppendRef appends a reference, or returns ErrAtom for its node name.
func AppendRef(dst []byte, ref etf.Ref) ([]byte, error) {
	if termfmt.AtomFault(string(ref.Node)) != "" {
		return dst, ErrAtom
	}
	return termfmt.AppendRef(dst, ref), nil
}

// AppendAliasTag appends the improper list [alias|Ref].
func AppendAliasTag(dst []byte, ref etf.Ref) ([]byte, error) {
	return AppendRef(termfmt.AppendAtom(termfmt.AppendListHeader(dst, 1), "alias"), ref)
}
