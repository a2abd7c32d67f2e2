package bucket

import "github.com/ergo-services/ergo/gen"

// Renew is OfProcess, except that it replaces a store that has stopped. It first waits until that store's data directory
// is closed.
func Renew(p gen.Process) (*Store, error) {
	s, err := OfProcess(p)
	if err != nil || s.Err() == nil {
		return s, err
	}
	s.Close()
	s.deregister()
	return OfProcess(p)
}
