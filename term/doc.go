// Package term encodes, compares, parses and prints Erlang terms. It provides a lossless codec for
// the external term format (Encode, Decode, Valid), a canonical form for keys (Key, KeyOfETF), and
// a parser and printer for Erlang syntax (Parse, ParsePrefix, Format; for text from and to users,
// ParseStrict, FormatStrict and UTF8Text). It is pure: it uses no I/O, clock, goroutine or
// randomness.
//
// # Go values and Erlang terms
//
// Built-in Go types follow the conventions of ergo's package etf.
//
//	Go value given to Encode or Key          Erlang term
//	nil, a nil pointer                       []
//	bool                                     the atom true or false
//	every integer type, big.Int, *big.Int    an integer
//	float32, float64, finite                 a float
//	string                                   the list of its bytes
//	etf.Charlist, in UTF-8                   the list of its code points
//	[]byte, etf.String                       a binary
//	etf.Atom, in UTF-8, to 255 characters    an atom
//	etf.Tuple                                a tuple
//	etf.List, other slices and arrays        a list
//	etf.ListImproper                         a list whose tail is the last element
//	Map, etf.Map, other maps                 a map
//	a struct                                 a map: field names, or their etf:"tag", as atoms
//	a struct with unexported fields and a    a binary of that text
//	MarshalText method, such as time.Time
//	a pointer                                what it points to
//	etf.Pid, etf.Ref, etf.Alias              a pid, a reference
//	Port, etf.Port                           a port
//	Export (which is etf.Export)             fun M:F/A
//	Fun, etf.Function                        a closure
//	Bitstring                                a bitstring with a partial last byte
//	Raw                                      the term that it encodes
//	etf.Marshaler                            a binary of what it returns
//	a named bool, integer, float or string   as its underlying type (ergo rejects these)
//
// As in ergo, a named byte-slice type is a list, not a binary. Registering a type with ergo has no
// effect here. Everything else has no Erlang form: channels, Go functions, complex numbers, NaN and
// the infinities, structs with unexported fields and no MarshalText, and cyclic values. Encode and
// Key reject these with ErrBadTerm, and name the Go type and the path to the value. They also
// reject a struct that would lose an exported field to the marshal method of an embedded one.
// [DecodeInto] restores the Go type.
//
// Decode and Parse return the same Go value for a term, however it was written:
//
//	Erlang term                              Go value
//	an integer from 0 to 255                 int
//	another integer                          the first of int64, uint64 and *big.Int that fits
//	a float                                  float64
//	true, false                              bool
//	another atom                             etf.Atom
//	[]                                       etf.List{}
//	a list of bytes that is not empty        string
//	another list                             etf.List, or etf.ListImproper if its tail is not []
//	a tuple                                  etf.Tuple
//	a map                                    Map, in the order of its keys' canonical forms
//	a binary                                 []byte
//	a bitstring                              Bitstring
//	a pid, a reference, a port               etf.Pid, etf.Ref, Port
//	fun M:F/A, a closure                     Export, Fun
//
// A map always decodes to a Map: binaries and lists cannot be keys of a Go map, and a result type
// that depended on the keys would be surprising. etf.Pid has the serial in the upper half of its
// ID. An etf.Ref is encoded with three words if its last two are 0, and otherwise with five.
//
// # Keys
//
// Key(a) and Key(b) are equal if and only if a =:= b in OTP 27. So 1 and 1.0 are different keys. So
// are 0.0 and -0.0, although they compare equal in OTP 26 and earlier; a program on those versions
// must use only one of them. The following are the same key:
//
//   - a string and the list of its bytes;
//   - a bool and its atom;
//   - all encodings of one number, atom, pid, port or reference;
//   - maps with the same pairs in any order;
//   - [1|[2]] and [1,2];
//   - references that differ only in trailing zero words;
//   - closures that differ only in the process that created them.
//
// The canonical form is itself an encoded term. It uses the encodings that OTP 26 and later write,
// with map pairs sorted by the bytes of their keys. A map with a duplicate key is rejected.
//
// Input must be exactly one self-contained term. LOCAL_EXT (ErrLocalExt), atom cache references and
// distribution headers (ErrAtomCache), and trailing bytes are rejected. So are references with zero
// words, which Erlang reads but never creates. Containers nest at most MaxDepth deep, and every
// length is checked against the remaining input before it is used.
//
// # Text
//
// Parse accepts the term syntax of Erlang's own parser, including the sigils and triple-quoted
// strings of OTP 27. The final full stop is optional. Binaries are limited to the forms that Format
// writes: bytes, "text", "text"/utf8, and up to 7 trailing bits, as in <<1,5:3>>. Parse rejects
// other sizes and types of the bit syntax, maps with a duplicate key, and integers of more than
// 1,048,576 digits in any base but 16.
//
// Terms that Erlang prints but cannot read back have their own forms here, which include the node
// and its creation:
//
//	#Pid<node1@127.0.0.1.ID.SERIAL.CREATION>
//	#Ref<node1@127.0.0.1.WORD:WORD:WORD.CREATION>    one to five words
//	#Port<node1@127.0.0.1.ID.CREATION>
//	#Fun<module/ARITY:BASE64>                        the whole external term, in base64url
//
// All numbers are decimal. The forms contain no spaces and are parsed from the right, so a node
// name may contain dots. A node name is quoted like an atom if it lacks an @, or has characters
// other than letters, digits and _ @ - . as in #Port<'a b'.1.2>.
package term
