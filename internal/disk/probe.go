package disk

import (
	"errors"
	"io"
	"os"
)

// Prober is a Store that can test its disk.
type Prober interface {
	// Probe writes and syncs without changing what is stored, and waits for a running checkpoint.
	// It blocks and fails where Append would.
	Probe() error
	// CheckPaths returns ErrMissing if the path of a file no longer leads to the file that the
	// store has opened. It writes nothing, and may be called concurrently with any method but Load.
	CheckPaths() error
}

// Probe implements Prober. It rewrites the first sector of the current journal: a sync without a
// write may not reach the device.
func (s *disk) Probe() error {
	if err := s.checkWritable(); err != nil {
		return err
	}
	if err := s.probe(); err != nil {
		return s.fail(err)
	}
	return s.confirm()
}

func (s *disk) probe() error {
	if err := s.awaitCheckpoint(); err != nil || s.sectors == 0 {
		return err
	}
	j := &s.journals[s.current]
	if err := s.retry(func() error { return rewriteStart(j.file, sectorSize) }); err != nil {
		return err
	}
	return j.checkTail()
}

// rewriteStart writes the first bytes of a file again, and syncs them.
func rewriteStart(file *os.File, length int) error {
	b := make([]byte, length)
	_, err := file.ReadAt(b, 0)
	if errors.Is(err, io.EOF) {
		return overwritten(file.Name())
	}
	if err != nil {
		return err
	}
	if _, err := file.WriteAt(b, 0); err != nil {
		return err
	}
	return syncData(file)
}
