// Package termfmt has the tags of Erlang's external term format, and functions that append one leaf
// or one header in its canonical encoding. The encoder of package term, its canonical form and the
// control messages of package dist all use them, so that equal terms always have equal bytes.
package termfmt

// Tags of the external term format, as the OTP document erl_ext_dist lists them.
const (
	TagVersion     = 131
	TagCompressed  = 80
	TagDistHeader  = 68
	TagCacheRef    = 82
	TagLocal       = 121
	TagRecord      = 67
	TagSmallInt    = 97
	TagInt         = 98
	TagSmallBig    = 110
	TagLargeBig    = 111
	TagFloatText   = 99
	TagFloat       = 70
	TagAtomLatin1  = 100
	TagSmallLatin1 = 115
	TagAtomUTF8    = 118
	TagSmallUTF8   = 119
	TagSmallTuple  = 104
	TagLargeTuple  = 105
	TagMap         = 116
	TagNil         = 106
	TagString      = 107
	TagList        = 108
	TagBinary      = 109
	TagBitBinary   = 77
	TagNewPid      = 88
	TagPid         = 103
	TagPort        = 102
	TagNewPort     = 89
	TagV4Port      = 120
	TagRef         = 101
	TagNewRef      = 114
	TagNewerRef    = 90
	TagExport      = 113
	TagOldFun      = 117
	TagNewFun      = 112
)

// Limits of the format.
const (
	// MaxAtomChars is the maximum length of an atom, in characters.
	MaxAtomChars = 255
	// MaxStringLen is the maximum length of a STRING_EXT, in bytes.
	MaxStringLen = 65535
	// MaxRefWords is the maximum number of 32-bit words in a reference.
	MaxRefWords = 5
	// MaxNewPortID is the lowest port ID that needs V4_PORT_EXT.
	MaxNewPortID = 1 << 28
)
