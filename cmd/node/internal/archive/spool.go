package archive

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
)

// maxSpoolMemory is how many bytes a spool keeps in memory before it uses a temporary file.
const maxSpoolMemory = 8 << 20

// ErrNoSpool is wrapped by the errors of a temporary file.
var ErrNoSpool = errors.New("cannot write a temporary file")

// spool stores the data of a backup or a restore until it is complete. Its file has no name, and
// only its owner may read it.
type spool struct {
	memory []byte
	file   *os.File
	size   int64
}

// span is a byte range in a spool.
type span struct {
	offset int64
	length int
}

func (s *spool) add(b []byte) (at span, err error) {
	at = span{s.size, len(b)}
	s.size += int64(len(b))
	if s.size <= maxSpoolMemory {
		s.memory = append(s.memory, b...)
		return at, nil
	}
	if s.file == nil {
		s.file, err = os.CreateTemp("", "paxoskv-")
		if err == nil {
			_ = os.Remove(s.file.Name()) // a crash then leaves nothing; where this fails, close removes it
		}
	}
	if err == nil {
		_, err = s.file.Write(b)
	}
	if err != nil {
		return at, fmt.Errorf("%w: %w; set TMPDIR to a directory with room for the backup", ErrNoSpool, err)
	}
	return at, nil
}

func (s *spool) read(at span) ([]byte, error) {
	if end := at.offset + int64(at.length); end <= int64(len(s.memory)) {
		return s.memory[at.offset:end:end], nil
	}
	b := make([]byte, at.length)
	_, err := s.file.ReadAt(b, at.offset-int64(len(s.memory)))
	return b, err
}

// reader returns all bytes that were added.
func (s *spool) reader() io.Reader {
	if s.file == nil {
		return bytes.NewReader(s.memory)
	}
	return io.MultiReader(bytes.NewReader(s.memory), io.NewSectionReader(s.file, 0, s.size-int64(len(s.memory))))
}

func (s *spool) close() {
	if s.file != nil {
		_ = s.file.Close() // its content is no longer needed
		_ = os.Remove(s.file.Name())
	}
}
