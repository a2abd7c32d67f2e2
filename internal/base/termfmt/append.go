package termfmt

import (
	"encoding/binary"
	"math"
	"math/big"
	"slices"
	"unicode/utf8"

	"github.com/ergo-services/ergo/etf"
)

// AppendInt appends an integer in its shortest encoding.
func AppendInt(dst []byte, n int64) []byte {
	switch {
	case n >= 0 && n <= math.MaxUint8:
		return append(dst, TagSmallInt, byte(n))
	case n >= math.MinInt32 && n <= math.MaxInt32:
		return binary.BigEndian.AppendUint32(append(dst, TagInt), uint32(n))
	case n < 0:
		return appendMagnitude(dst, 1, -uint64(n))
	}
	return appendMagnitude(dst, 0, uint64(n))
}

// AppendUint appends an unsigned integer in its shortest encoding.
func AppendUint(dst []byte, n uint64) []byte {
	if n <= math.MaxInt64 {
		return AppendInt(dst, int64(n))
	}
	return appendMagnitude(dst, 0, n)
}

// appendMagnitude appends a SMALL_BIG. The caller has checked that the number does not
// fit a smaller form.
func appendMagnitude(dst []byte, sign byte, n uint64) []byte {
	var le [8]byte
	binary.LittleEndian.PutUint64(le[:], n)
	return AppendBigBytes(dst, sign, le[:])
}

// AppendBigBytes appends an integer of any size, given its little-endian magnitude, in the shortest
// encoding.
func AppendBigBytes(dst []byte, sign byte, le []byte) []byte {
	for len(le) > 0 && le[len(le)-1] == 0 {
		le = le[:len(le)-1]
	}
	if sign != 0 {
		sign = 1
	}
	if len(le) <= 4 {
		var word [8]byte
		copy(word[:], le)
		n := int64(binary.LittleEndian.Uint64(word[:]))
		if sign == 1 {
			n = -n
		}
		if n >= math.MinInt32 && n <= math.MaxInt32 {
			return AppendInt(dst, n)
		}
	}
	if len(le) <= 255 {
		dst = append(dst, TagSmallBig, byte(len(le)), sign)
	} else {
		dst = binary.BigEndian.AppendUint32(append(dst, TagLargeBig), uint32(len(le)))
		dst = append(dst, sign)
	}
	return append(dst, le...)
}

// AppendBig appends an integer of any size in its shortest encoding.
func AppendBig(dst []byte, n *big.Int) []byte {
	le := n.Bytes()
	slices.Reverse(le)
	sign := byte(0)
	if n.Sign() < 0 {
		sign = 1
	}
	return AppendBigBytes(dst, sign, le)
}

// AppendFloat appends a NEW_FLOAT_EXT.
func AppendFloat(dst []byte, f float64) []byte {
	return binary.BigEndian.AppendUint64(append(dst, TagFloat), math.Float64bits(f))
}

// AppendAtom appends an atom that AtomFault has accepted.
func AppendAtom[T string | []byte | etf.Atom](dst []byte, name T) []byte {
	if len(name) <= 255 {
		dst = append(dst, TagSmallUTF8, byte(len(name)))
	} else {
		dst = binary.BigEndian.AppendUint16(append(dst, TagAtomUTF8), uint16(len(name)))
	}
	return append(dst, name...)
}

// AtomFault returns the reason why name is not a valid atom, or "" if it is.
func AtomFault(name string) string {
	if !utf8.ValidString(name) {
		return "an atom must be UTF-8"
	}
	if len(name) > MaxAtomChars && utf8.RuneCountInString(name) > MaxAtomChars {
		return "an atom has at most 255 characters"
	}
	return ""
}

// AppendBytesList appends a list of bytes.
func AppendBytesList[T string | []byte](dst []byte, s T) []byte {
	if len(s) == 0 {
		return append(dst, TagNil)
	}
	if len(s) <= MaxStringLen {
		dst = binary.BigEndian.AppendUint16(append(dst, TagString), uint16(len(s)))
		return append(dst, s...)
	}
	dst = binary.BigEndian.AppendUint32(append(dst, TagList), uint32(len(s)))
	for i := range len(s) {
		dst = append(dst, TagSmallInt, s[i])
	}
	return append(dst, TagNil)
}

// AppendBinary appends a binary.
func AppendBinary[T string | []byte | etf.String](dst []byte, b T) []byte {
	dst = binary.BigEndian.AppendUint32(append(dst, TagBinary), uint32(len(b)))
	return append(dst, b...)
}

// AppendBits appends whole bytes and the first bits of the last one. Bits is 1 to 8; the
// unused bits are cleared.
func AppendBits(dst []byte, b []byte, bits int) []byte {
	if bits == 8 || len(b) == 0 {
		return AppendBinary(dst, b)
	}
	dst = binary.BigEndian.AppendUint32(append(dst, TagBitBinary), uint32(len(b)))
	dst = append(append(dst, byte(bits)), b...)
	dst[len(dst)-1] &= 0xff << (8 - bits)
	return dst
}

// AppendTupleHeader appends the header of a tuple. Its n elements follow.
func AppendTupleHeader(dst []byte, n int) []byte {
	if n <= 255 {
		return append(dst, TagSmallTuple, byte(n))
	}
	return binary.BigEndian.AppendUint32(append(dst, TagLargeTuple), uint32(n))
}

// AppendListHeader appends the header of a list. Its n elements and its tail follow.
func AppendListHeader(dst []byte, n int) []byte {
	return binary.BigEndian.AppendUint32(append(dst, TagList), uint32(n))
}

// AppendMapHeader appends the header of a map. Its n pairs follow.
func AppendMapHeader(dst []byte, n int) []byte {
	return binary.BigEndian.AppendUint32(append(dst, TagMap), uint32(n))
}

// AppendPid appends a NEW_PID_EXT. The node name must be a valid atom.
func AppendPid(dst []byte, p etf.Pid) []byte {
	dst = AppendAtom(append(dst, TagNewPid), p.Node)
	return AppendPidNumbers(dst, uint32(p.ID), uint32(p.ID>>32), p.Creation)
}

// AppendPidNumbers appends the part of a pid that follows the node name.
func AppendPidNumbers(dst []byte, id, serial, creation uint32) []byte {
	dst = binary.BigEndian.AppendUint32(dst, id)
	dst = binary.BigEndian.AppendUint32(dst, serial)
	return binary.BigEndian.AppendUint32(dst, creation)
}

// RefWords returns how many words of a reference to encode. =:= ignores trailing zero words, so the
// result is three, as for OTP's own references, if the last two are zero, and five otherwise.
// An etf.Ref does not store its length; the fourth word of a five-word reference of OTP 27 is never
// zero.
func RefWords(id [MaxRefWords]uint32) int {
	if id[3] == 0 && id[4] == 0 {
		return 3
	}
	return MaxRefWords
}

// AppendRef appends a NEWER_REFERENCE_EXT. The node name must be a valid atom.
func AppendRef(dst []byte, r etf.Ref) []byte {
	n := RefWords(r.ID)
	dst = append(dst, TagNewerRef, 0, byte(n))
	dst = AppendAtom(dst, r.Node)
	return AppendRefNumbers(dst, r.Creation, r.ID[:n])
}

// AppendRefNumbers appends the part of a reference that follows the node name.
func AppendRefNumbers(dst []byte, creation uint32, words []uint32) []byte {
	dst = binary.BigEndian.AppendUint32(dst, creation)
	for _, w := range words {
		dst = binary.BigEndian.AppendUint32(dst, w)
	}
	return dst
}

// PortTag returns the tag that term_to_binary uses for a port with this ID.
func PortTag(id uint64) byte {
	if id < MaxNewPortID {
		return TagNewPort
	}
	return TagV4Port
}

// AppendPortNumbers appends the part of a port that follows the node name.
func AppendPortNumbers(dst []byte, id uint64, creation uint32) []byte {
	if id < MaxNewPortID {
		dst = binary.BigEndian.AppendUint32(dst, uint32(id))
	} else {
		dst = binary.BigEndian.AppendUint64(dst, id)
	}
	return binary.BigEndian.AppendUint32(dst, creation)
}
