package ext

import (
	"encoding/binary"
	"errors"
	"math"
	"unicode/utf8"

	"github.com/ergo-services/ergo/etf"
)

// ErrAtom reports a name that cannot be an atom: it exceeds 255 characters or is invalid UTF-8.
var ErrAtom = errors.New("ext: not an atom")

// AppendAtom appends an atom in its UTF-8 form.
func AppendAtom(dst []byte, atom etf.Atom) ([]byte, error) {
	n := len(atom)
	if n > 255 && utf8.RuneCountInString(string(atom)) > 255 {
		return dst, ErrAtom
	}
	if !utf8.ValidString(string(atom)) {
		return dst, ErrAtom
	}
	if n <= 255 {
		dst = append(dst, tagSmallAtomUTF8, byte(n))
	} else {
		dst = append(dst, tagAtomUTF8, byte(n>>8), byte(n))
	}
	return append(dst, atom...), nil
}

// AppendPid appends a pid as NEW_PID_EXT.
func AppendPid(dst []byte, pid etf.Pid) ([]byte, error) {
	dst, err := AppendAtom(append(dst, tagNewPid), pid.Node)
	dst = binary.BigEndian.AppendUint32(dst, uint32(pid.ID))
	dst = binary.BigEndian.AppendUint32(dst, uint32(pid.ID>>32))
	return binary.BigEndian.AppendUint32(dst, pid.Creation), err
}

// AppendRef appends a reference. etf.Ref does not store its length, so AppendRef writes three words if the
// last two are zero, and five otherwise. OTP 25 creates three-word references, and the fourth word of OTP
// 27's is never zero.
func AppendRef(dst []byte, ref etf.Ref) ([]byte, error) {
	words := 5
	if ref.ID[3] == 0 && ref.ID[4] == 0 {
		words = 3
	}
	dst, err := AppendAtom(append(dst, tagNewerRef, 0, byte(words)), ref.Node)
	dst = binary.BigEndian.AppendUint32(dst, ref.Creation)
	for _, word := range ref.ID[:words] {
		dst = binary.BigEndian.AppendUint32(dst, word)
	}
	return dst, err
}

// AppendUint appends a non-negative integer in its shortest form.
func AppendUint(dst []byte, n uint64) []byte {
	if n < 256 {
		return append(dst, tagSmallInt, byte(n))
	}
	if n <= math.MaxInt32 {
		return binary.BigEndian.AppendUint32(append(dst, tagInt), uint32(n))
	}
	at := len(dst)
	dst = append(dst, tagSmallBig, 0, 0)
	for ; n > 0; n >>= 8 {
		dst = append(dst, byte(n))
	}
	dst[at+1] = byte(len(dst) - at - 3)
	return dst
}

// AppendTuple appends a tuple header.
func AppendTuple(dst []byte, arity int) []byte {
	if arity < 256 {
		return append(dst, tagSmallTuple, byte(arity))
	}
	return binary.BigEndian.AppendUint32(append(dst, tagLargeTuple), uint32(arity))
}

// AppendList appends a list header. The elements and the tail follow it.
func AppendList(dst []byte, length int) []byte {
	return binary.BigEndian.AppendUint32(append(dst, tagList), uint32(length))
}

// AppendNil appends the empty list.
func AppendNil(dst []byte) []byte { return append(dst, tagNil) }

// AppendBinary appends a binary.
func AppendBinary(dst, b []byte) []byte {
	dst = binary.BigEndian.AppendUint32(append(dst, tagBinary), uint32(len(b)))
	return append(dst, b...)
}

// AppendAliasTag appends the improper list [alias|Ref].
func AppendAliasTag(dst []byte, ref etf.Ref) ([]byte, error) {
	dst = append(dst, tagList, 0, 0, 0, 1)
	dst, _ = AppendAtom(dst, "alias")
	return AppendRef(dst, ref)
}
