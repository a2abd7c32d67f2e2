package disk

// Prober is a Store that can test its disk.
type Prober interface {
	// Probe writes and syncs without changing what is stored. It blocks and fails where Append
	// would.
	Probe() error
	// CheckPaths returns ErrMissing if the path of a file no longer leads to the file that the
	// store has opened, and ErrDamaged if a file was overwritten. It writes nothing, and may be
	// called concurrently with any method but Load.
	CheckPaths() error
}

// Probe implements Prober.
func (s *disk) Probe() error {
	if err := s.checkWritable(); err != nil {
		return err
	}
	return s.confirm(s.log.Probe())
}

// CheckPaths implements Prober.
func (s *disk) CheckPaths() error {
	if s.conversion.Load() != nil {
		return nil
	}
	if err := s.anchor.check(s.fs); err != nil {
		return err
	}
	return s.log.CheckPaths()
}
