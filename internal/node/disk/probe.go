package disk

// Prober is a Store that can test its disk.
type Prober interface {
	// Probe writes and syncs without changing what is stored. It blocks and fails where Append
	// would. If a segment was removed or replaced, but the directory and the anchor are in place,
	// it writes the content of that segment again.
	Probe() error
	// CheckPaths returns ErrMissing if the path of a file no longer leads to the file that the
	// store has opened, and ErrDamaged if the anchor was overwritten by another one. It writes
	// nothing, and may be called concurrently with any method but Load.
	CheckPaths() error
}

// Probe implements Prober.
func (s *disk) Probe() error {
	if err := s.checkWritable(); err != nil || s.isAwaitingID() {
		return err
	}
	return s.confirm(s.log.Probe())
}

// CheckPaths implements Prober.
func (s *disk) CheckPaths() error {
	if s.conversion.Load() != nil || s.isAwaitingID() {
		return nil
	}
	if err := s.checkAnchor(); err != nil {
		return err
	}
	return s.log.CheckPaths()
}
