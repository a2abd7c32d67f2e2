package termfmt

import (
	"encoding/binary"
	"unicode/utf8"
)

// LeadingAtom returns the atom that a term is, or that is the first element of its tuple, without
// decoding the rest. The term has no version byte. arity is 0 for an atom alone, and rest has the
// bytes after the atom. name is nil for any other term, and for a tuple of over 255 elements.
func LeadingAtom(encoded []byte) (name []byte, arity int, rest []byte) {
	if len(encoded) > 2 && encoded[0] == TagSmallTuple && encoded[1] > 0 {
		arity, encoded = int(encoded[1]), encoded[2:]
	}
	if len(encoded) < 3 {
		return nil, 0, nil
	}
	var length int
	switch encoded[0] {
	case TagSmallUTF8, TagSmallLatin1:
		length, rest = int(encoded[1]), encoded[2:]
	case TagAtomUTF8, TagAtomLatin1:
		length, rest = int(binary.BigEndian.Uint16(encoded[1:])), encoded[3:]
	}
	if length == 0 || length > len(rest) || length > utf8.UTFMax*MaxAtomChars {
		return nil, 0, nil
	}
	name, rest = rest[:length], rest[length:]
	if encoded[0] == TagSmallLatin1 || encoded[0] == TagAtomLatin1 {
		name = fromLatin1(name)
	}
	return name, arity, rest
}

func fromLatin1(latin1 []byte) []byte {
	text := make([]byte, 0, len(latin1))
	for _, char := range latin1 {
		text = utf8.AppendRune(text, rune(char))
	}
	return text
}
