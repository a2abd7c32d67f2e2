package termfmt

// IsSequence reports whether a canonical term has elements. As a prefix, any other term matches
// only itself.
func IsSequence(encoded []byte) bool {
	switch encoded[1] {
	case TagSmallTuple, TagLargeTuple, TagNil, TagString, TagList, TagBinary:
		return true
	}
	return false
}

// IsEmptySequence reports whether a canonical term is an empty tuple, list or binary. As a prefix,
// it matches all of its kind.
func IsEmptySequence(encoded []byte) bool {
	switch string(encoded[1:]) {
	case string([]byte{TagNil}), string([]byte{TagSmallTuple, 0}), string([]byte{TagBinary, 0, 0, 0, 0}):
		return true
	}
	return false
}

// IsBinary reports whether an encoded term is an uncompressed binary.
func IsBinary[T ~string | ~[]byte](encoded T) bool {
	return len(encoded) > 1 && encoded[1] == TagBinary
}
