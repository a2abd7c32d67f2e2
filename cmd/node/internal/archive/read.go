package archive

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"golang.org/x/text/encoding"
	"golang.org/x/text/transform"

	"github.com/paxoskv/paxoskv/internal/base/typed"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// Archive is a validated file: one backup, or several that were concatenated.
type Archive struct {
	Parts []*Part
	// MaxToken is the highest fencing token in the file.
	MaxToken uint64
	// SplitsEntities is set if the last line of any backup has that field.
	SplitsEntities bool
	spool          spool
}

// Part contains the keys of one bucket in one backup.
type Part struct {
	// Bucket and Kind are empty if the file does not record them.
	Bucket string
	Kind   Kind
	// Unselected counts the keys that Select has removed.
	Unselected RoleCounts

	spool *spool
	// chunks and records have the keys to restore.
	chunks  []chunk
	records []*Record
	// dependent is the number of leading records that append has found to depend on others.
	dependent int
	// targets are the records of Line.Targets.
	targets []*Record
}

// Read reads and validates a whole file. The caller must close the Archive.
func Read(r io.Reader) (*Archive, error) {
	a := &Archive{}
	if err := a.read(r); err != nil {
		a.Close()
		return nil, err
	}
	for _, p := range a.Parts {
		if err := p.link(); err != nil {
			a.Close()
			return nil, err
		}
	}
	return a, nil
}

// Close removes the temporary file.
func (a *Archive) Close() { a.spool.close() }

func (a *Archive) read(r io.Reader) error {
	text := &lineCounter{Reader: transform.NewReader(typed.Reader(r), encoding.UTF8Validator)} // package json would replace invalid bytes
	lines := json.NewDecoder(text)
	parts, keys, complete := make(map[string]*Part), 0, false // of the current backup
	part := func(name string) (*Part, error) {
		if name != "" {
			if err := bucket.CheckBucket(name); err != nil {
				return nil, err
			}
		}
		if parts[name] == nil {
			parts[name] = &Part{Bucket: name, spool: &a.spool}
			a.Parts = append(a.Parts, parts[name])
		}
		return parts[name], nil
	}
	declare := func(l *Line) error {
		if l.Bucket == "" || !slices.Contains([]Kind{Emptiable, Permanent, Undecided}, l.Kind) {
			return errors.New("a bucket needs a name, and the kind emptiable, permanent or undecided")
		}
		p, err := part(l.Bucket)
		if err == nil {
			p.Kind = l.Kind
		}
		return err
	}
	addTargets := func(last *Line, number int) error {
		for _, l := range last.Targets {
			p, err := part(l.Bucket)
			if err == nil {
				err = a.addTarget(p, &l, number)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
	for {
		var l Line
		var p *Part
		err := lines.Decode(&l)
		number := text.lineOf(err, lines.InputOffset())
		switch {
		case errors.Is(err, io.EOF) && complete:
			return nil
		case errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF):
			return errors.New("the backup is truncated, so nothing was put: its last line is missing")
		case err != nil:
		case l.Keys != nil && *l.Keys != keys:
			err = fmt.Errorf("the count is %d, but %d keys precede it: if you have edited the file, set it to %[2]d", *l.Keys, keys)
		case l.Keys != nil:
			if l.Kind != "" {
				err = declare(&l)
			}
			if err == nil {
				err = addTargets(&l, number)
			}
			a.SplitsEntities = a.SplitsEntities || l.SplitsEntities
			clear(parts)
			keys = 0
		case l.Kind != "" && l.Key == nil:
			err = declare(&l)
		default:
			if p, err = part(l.Bucket); err == nil {
				err = a.add(p, &l, number)
			}
			keys++
		}
		complete = l.Keys != nil
		if unfit := (*json.UnmarshalTypeError)(nil); errors.As(err, &unfit) {
			err = fmt.Errorf("unexpected %s: a line is {\"key\":TEXT,\"value\":TEXT,\"ties\":[TEXT]}, and the last one {\"keys\":NUMBER}", unfit.Value)
		}
		if err != nil {
			return fmt.Errorf("cannot read the backup, so nothing was put: line %d: %w", number, err)
		}
	}
}

// lineCounter maps offsets, which must not decrease, to line numbers.
type lineCounter struct {
	io.Reader
	read   int64
	passed int     // lines before the last offset
	ends   []int64 // offsets of the line ends after it
}

func (c *lineCounter) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	for i, b := range p[:n] {
		if b == '\n' {
			c.ends = append(c.ends, c.read+int64(i))
		}
	}
	c.read += int64(n)
	return n, err
}

// lineOf returns the line of an error, or else of the value that ends at offset.
func (c *lineCounter) lineOf(err error, offset int64) int {
	var syntax *json.SyntaxError
	switch {
	case errors.As(err, &syntax):
		offset = syntax.Offset - 1
	case errors.Is(err, encoding.ErrInvalidUTF8):
		offset = c.read
	}
	before, _ := slices.BinarySearch(c.ends, offset)
	c.passed, c.ends = c.passed+before, c.ends[before:]
	return c.passed + 1
}
