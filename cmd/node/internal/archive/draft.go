package archive

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"

	"github.com/paxoskv/paxoskv/term"
)

// A Draft has the lines of a bucket while the backup may still replace some. Its memory grows only
// with the keys that are removed.
type Draft struct {
	// spool has the digest of each line's key, followed by the line.
	spool spool
	// unspooled has the lines that follow, so that a write to the file has many.
	unspooled bytes.Buffer
	encoder   *bufio.Writer
	lines     int
	// removed has the number of lines at the last removal of each key.
	removed map[keyDigest]int
}

type keyDigest [sha256.Size]byte

func digestOfKey(key any) keyDigest {
	canonical, _ := term.Key(key) // it is a stored key
	return sha256.Sum256(canonical)
}

// draftBuffer is the size of the writes and reads of a draft's file.
const draftBuffer = 256 << 10

// NewDraft returns an empty draft, which the caller must close.
func NewDraft() *Draft {
	d := &Draft{removed: make(map[keyDigest]int)}
	d.encoder = bufio.NewWriter(&d.unspooled)
	return d
}

// Add adds the line of a key.
func (d *Draft) Add(key any, l Line) error {
	id := digestOfKey(key)
	d.unspooled.Write(id[:])
	d.lines++
	if err := l.Write(d.encoder); err != nil {
		return err
	}
	if err := d.encoder.Flush(); err != nil || d.unspooled.Len() < draftBuffer {
		return err
	}
	defer d.unspooled.Reset()
	_, err := d.spool.add(d.unspooled.Bytes())
	return err
}

// Remove removes the lines that were added for a key.
func (d *Draft) Remove(key any) { d.removed[digestOfKey(key)] = d.lines }

// WriteLines writes the remaining lines, and returns their number.
func (d *Draft) WriteLines(to io.Writer) (written int, err error) {
	from := bufio.NewReaderSize(io.MultiReader(d.spool.reader(), bytes.NewReader(d.unspooled.Bytes())), draftBuffer)
	for number := range d.lines {
		var id keyDigest
		var line []byte
		if _, err = io.ReadFull(from, id[:]); err == nil {
			line, err = from.ReadBytes('\n')
		}
		if err != nil {
			return written, fmt.Errorf("cannot read a temporary file: %w", err)
		}
		if number < d.removed[id] {
			continue
		}
		if _, err := to.Write(line); err != nil {
			return written, err
		}
		written++
	}
	return written, nil
}

// Close deletes the temporary file.
func (d *Draft) Close() { d.spool.close() }
