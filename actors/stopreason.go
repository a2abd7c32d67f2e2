package actors

import "github.com/paxoskv/paxoskv/internal/store/bucket"

// stopReason returns the exit reason of a process after a requested stop. That is the error of its
// store if the next start may not find the data.
func stopReason(s *bucket.Store, requested string) string {
	if s.Driver.Err() == nil { // another supervisor runs the store
		return requested
	}
	s.Driver.Close()
	if err := s.Driver.StopError(); err != nil {
		return err.Error()
	}
	return requested
}
