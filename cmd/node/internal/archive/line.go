// Package archive is the file format of "paxoskv backup": it writes and validates the lines, and
// orders the keys for a restore. Keys and values wait in a temporary file, so memory grows only
// with the number of keys that depend on each other.
//
//	{"bucket":"jobs","kind":"emptiable"}       starts each bucket, in a backup of several
//	{"key":…,"value":…,"rev":…,"ties":[…],"key_revs":[…],"bucket":…}
//	{"keys":1}                                 ends a backup
//
// In a backup of one bucket other than the default one, the last line has the bucket and its kind.
//
// In a backup of a prefix, the last line has tie_targets: the other keys that its keys are tied to,
// each with value_sha256 instead of a value. Releases up to 0.4 ignore them, and skip the tied
// keys. It has splits_entities if the prefix separates the records, messages and receipts of
// entities, which releases up to 0.5 ignore.
//
// Files of release 0.2 have no bucket, kind or key_revs. Its restore ignores these fields and
// rejects a line of the first form, so it reads a backup of one bucket, and cannot mix the keys of
// several.
package archive

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv"
)

// Line is a line of a backup.
type Line struct {
	// Key, Value and Ties are Erlang terms as text.
	Key   *string      `json:"key,omitempty"`
	Value *string      `json:"value,omitempty"`
	Rev   *paxoskv.Rev `json:"rev,omitempty"`
	Ties  []string     `json:"ties,omitzero"`
	// KeyRevs has the rev of the entry that each {key,K} of Ties refers to.
	KeyRevs []paxoskv.Rev `json:"key_revs,omitempty"`
	Bucket  string        `json:"bucket,omitempty"`
	Kind    Kind          `json:"kind,omitempty"`
	Keys    *int          `json:"keys,omitempty"`
	// Targets describes the keys outside the prefix of the backup that its keys are tied to. Each
	// has a Digest instead of its Value.
	Targets []Line `json:"tie_targets,omitempty"`
	Digest  string `json:"value_sha256,omitempty"`
	// SplitsEntities is set if the backup has only some keys of entities that use messages or
	// keyed calls.
	SplitsEntities bool `json:"splits_entities,omitempty"`
}

// Kind records whether a bucket can be emptied.
type Kind string

// The kinds of bucket. A bucket is undecided until its first put.
const (
	Emptiable Kind = "emptiable"
	Permanent Kind = "permanent"
	Undecided Kind = "undecided"
)

// Write writes the line in ASCII, so that a program that assumes another encoding cannot change it.
func (l Line) Write(w *bufio.Writer) error {
	lines := json.NewEncoder(asciiWriter{w})
	lines.SetEscapeHTML(false) // binaries begin with <<
	return lines.Encode(l)
}

// asciiWriter escapes the non-ASCII characters of JSON.
type asciiWriter struct{ to io.Writer }

func (w asciiWriter) Write(p []byte) (int, error) {
	written := 0
	for i := 0; i < len(p); {
		if p[i] < utf8.RuneSelf {
			i++
			continue
		}
		r, size := utf8.DecodeRune(p[i:])
		if _, err := w.to.Write(p[written:i]); err != nil {
			return written, err
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			if _, err := fmt.Fprintf(w.to, `\u%04x`, unit); err != nil {
				return i, err
			}
		}
		i += size
		written = i
	}
	n, err := w.to.Write(p[written:])
	return written + n, err
}

// Version splits the key of a version of a paxoskv.Config. number is 0 for any other key.
func Version(key any) (name any, number int64) {
	t, _ := key.(etf.Tuple)
	if len(t) != 3 || t[0] != etf.Atom("config") {
		return nil, 0
	}
	number, _ = integer(t[2])
	return t[1], max(number, 0)
}

// VersionKey returns the key of a version of a paxoskv.Config. It is the inverse of Version.
func VersionKey(name any, number int64) etf.Tuple { return etf.Tuple{etf.Atom("config"), name, number} }

func integer(v any) (int64, bool) {
	if n, ok := v.(int); ok {
		return int64(n), true
	}
	n, ok := v.(int64)
	return n, ok
}
