package disk

import (
	"fmt"
	"path/filepath"
)

// journalCommit is a commit in a journal, which may lack sectors.
type journalCommit struct {
	length  int
	payload []byte
}

// replay reads the journaled commits that are not in the tree. They must follow the last commit in
// the tree without a gap. A torn last commit is ignored, because it was never reported as durable.
//
// The commit of the start takes the number of a torn commit (see commit). No later commit
// in a journal has that number, so sectors of two commits are never combined.
func (s *disk) replay(readOnly bool) error {
	all, err := s.readJournals(readOnly)
	if err != nil {
		return err
	}
	for next, last := s.lastCommit+1, s.lastCommit+uint64(len(all)); next <= last; next++ {
		c, ok := all[next]
		complete := ok && len(c.payload) >= c.length
		switch {
		case complete:
			cs, err := decode(c.payload[:c.length])
			if err != nil {
				return err
			}
			s.addPending(cs)
			s.lastCommit = next
		case !ok || next < last:
			return fmt.Errorf("%w: commit %d is missing from the journals, but a later one exists", ErrDamaged, next)
		}
	}
	return nil
}

// readJournals returns the commits after the last one of the tree, by their numbers.
func (s *disk) readJournals(readOnly bool) (map[uint64]*journalCommit, error) {
	all := make(map[uint64]*journalCommit)
	if s.sectors == 0 {
		return all, nil
	}
	for i, name := range JournalNames {
		var err error
		s.journals[i], err = openJournal(filepath.Join(filepath.Dir(s.path), name), s.journalID+uint64(i), readOnly)
		if err != nil {
			return nil, err
		}
		err = s.journals[i].read(s.sectors, func(number uint64, length int, payload []byte) {
			if number <= s.lastCommit {
				return
			}
			if all[number] == nil {
				all[number] = &journalCommit{length: length}
			}
			all[number].payload = append(all[number].payload, payload...)
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}
