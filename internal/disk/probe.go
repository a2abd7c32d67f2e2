package disk

import (
	"errors"
	"io"
)

// Prober is a Store that can test its disk.
type Prober interface {
	// Probe writes and syncs without changing what is stored, and waits for a running checkpoint.
	// It blocks and fails where Append would.
	Probe() error
	// CheckPaths returns ErrMissing if the path of a file no longer leads to the file that the
	// store has opened. It writes nothing, and may be called concurrently with any method.
	CheckPaths() error
}

// Probe implements Prober. It rewrites the first sector of the current journal: a sync without a
// write may not reach the device.
func (s *disk) Probe() error {
	if err := s.checkUsable(); err != nil {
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
	file, sector := s.journals[s.current].file, make([]byte, sectorSize)
	_, err := file.ReadAt(sector, 0)
	if errors.Is(err, io.EOF) {
		return overwritten(file.Name())
	}
	if err != nil {
		return err
	}
	if _, err := file.WriteAt(sector, 0); err != nil {
		return err
	}
	if err := syncData(file); err != nil {
		return err
	}
	return s.journals[s.current].checkTail()
}
