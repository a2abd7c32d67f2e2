// Package damage finds places in the data directory of a real node, and damages them from outside.
// It parses the log without package seglog, and verifies no checksum.
package damage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/node/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// Kind is the kind of an entry.
type Kind byte

// The kinds that tests select.
const (
	Header   Kind = 1
	Metadata Kind = 2
	Kills    Kind = 3
	Piece    Kind = 4
	Vote     Kind = 'h'
)

// The layout of an entry, in bytes: see entry.go and header.go in package seglog.
const (
	kindAt, flagBit = 6, 0x80
	checksumBytes   = 4
	pieceRangeBytes = 20
	// commitLengthAt is an offset in the body of a header.
	commitLengthAt = 32
	padding        = 0xff
)

// File is a file with the content that it had when it was read.
type File struct {
	Path    string
	content []byte
}

// Range is a part of a file.
type Range struct {
	*File
	Offset, Length int
}

// Bytes returns the content that the range had when its file was read.
func (r Range) Bytes() []byte { return r.content[r.Offset:][:r.Length] }

// Entry is an entry of the log, which may be garbage.
type Entry struct {
	Kind Kind
	// Commit is an index of Log.Commits.
	Commit int
	// Head is all but the Value, which is empty unless it is long and not in pieces.
	Head, Key, Value Range
}

// Log describes the files of a data directory, from the oldest to the newest part.
type Log struct {
	// Anchor is the whole file.
	Anchor Range
	// Segments has the commits of each segment, if it has any.
	Segments []Range
	Commits  []Range
	Entries  []Entry
}

// Read reads a data directory. It omits the segments that a running node removes meanwhile, and
// what follows an unreadable header.
func Read(dir string) (*Log, error) {
	anchor, err := readFile(filepath.Join(dir, disk.FileName))
	if err != nil {
		return nil, err
	}
	l := &Log{Anchor: Range{anchor, 0, len(anchor.content)}}
	paths, err := seglog.Segments(vfs.OS{}, anchor.Path)
	if err != nil {
		return nil, err
	}
	for _, path := range paths {
		segment, err := readFile(path)
		if err == nil {
			l.addSegment(segment)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return l, nil
}

func readFile(path string) (*File, error) {
	content, err := os.ReadFile(path)
	return &File{path, content}, err
}

func (l *Log) addSegment(f *File) {
	end := 0
	for {
		header, ok := parseEntry(Range{f, end, len(f.content) - end})
		if !ok || header.Kind != Header {
			break
		}
		length := int(binary.BigEndian.Uint32(f.content[header.Key.Offset+commitLengthAt:]))
		if length == 0 || end+length > len(f.content) {
			break
		}
		l.addCommit(Range{f, end, length})
		end += length
	}
	if end > 0 {
		l.Segments = append(l.Segments, Range{f, 0, end})
	}
}

func (l *Log) addCommit(commit Range) {
	for rest := commit; bytes.Count(rest.Bytes(), []byte{padding}) < rest.Length; {
		e, ok := parseEntry(rest)
		if !ok {
			break
		}
		e.Commit = len(l.Commits)
		l.Entries = append(l.Entries, e)
		size := e.Head.Length + e.Value.Length
		rest.Offset, rest.Length = rest.Offset+size, rest.Length-size
	}
	l.Commits = append(l.Commits, commit)
}

// parseEntry parses the entry with which a range begins.
func parseEntry(r Range) (e Entry, ok bool) {
	b := r.Bytes()
	if len(b) <= kindAt || b[0] == 0 {
		return e, false
	}
	keyAt := kindAt + 1
	var key, body, value int
	for _, length := range []*int{&key, &body, &value} {
		n, used := binary.Uvarint(b[keyAt:])
		if used <= 0 || n > uint64(2*len(b)) {
			return e, false
		}
		*length, keyAt = int(n), keyAt+used
	}
	head := keyAt + key + body
	if isInPieces := value%2 == 1; isInPieces {
		head, value = head+pieceRangeBytes, 0
	} else if value > 0 {
		head, value = head+checksumBytes, value/2
	}
	e = Entry{Kind: Kind(b[kindAt] &^ flagBit), Head: Range{r.File, r.Offset, head},
		Key: Range{r.File, r.Offset + keyAt, key}, Value: Range{r.File, r.Offset + head, value}}
	return e, head+value <= len(b)
}

// Select returns the entries that satisfy a condition.
func (l *Log) Select(is func(Entry) bool) []Entry {
	return slices.DeleteFunc(slices.Clone(l.Entries), func(e Entry) bool { return !is(e) })
}

// Votes returns the votes for a text key, of which only the last may be live. No other key may
// contain that text.
func (l *Log) Votes(key string) []Entry {
	return l.Select(func(e Entry) bool { return e.Kind == Vote && bytes.Contains(e.Key.Bytes(), []byte(key)) })
}
