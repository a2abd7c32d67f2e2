package boot

import "fmt"

// Storage is the user's choice of where a node keeps its data. There is no default, because a node
// that is in memory by mistake loses data that its user takes to be durable.
type Storage struct {
	DataDir          string
	InMemory, NoSeat bool
}

// StorageNames has the names of the fields of Storage in one user interface.
type StorageNames struct{ DataDir, InMemory, NoSeat string }

// Check returns an error if the choice is missing or contradictory.
func (s Storage) Check(names StorageNames) error {
	switch {
	case s.DataDir != "" && s.InMemory:
		return fmt.Errorf("%s stores the data on disk, which %s forbids; use only one of them", names.DataDir, names.InMemory)
	case s.DataDir == "" && !s.InMemory && !s.NoSeat:
		return fmt.Errorf("the node has no data directory; set %s to store the data on disk, "+
			"%s to accept that it is lost when a majority of the members is down, "+
			"or %s for a node that stores nothing and uses the members", names.DataDir, names.InMemory, names.NoSeat)
	}
	return nil
}
