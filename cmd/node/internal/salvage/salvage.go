// Package salvage reads the keys of a cluster from the data directories of some of its stopped
// nodes, and reports what they may lack. It never changes a directory. It keeps the keys in memory,
// but only one key's records.
//
// If the directories intersect every quorum, the result is what a merge of them would store, and so
// has every chosen entry or a successor. Otherwise it is the latest state that any of them has.
//
// The same rule applies to each key that is damaged in some directories, with the other ones.
package salvage

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

var (
	errClusters = errors.New("the directories belong to different clusters")
	errSameNode = errors.New("two directories belong to the same node")
	errNoData   = errors.New("no directory belongs to a member or has keys")
)

// Survivors are the open directories of one cluster.
type Survivors struct {
	// all has every directory, and used those whose records count for an undamaged key.
	all, used []*directory
	// skipped has the errors of the directories that are too damaged to be read.
	skipped []error
	// newest is the latest configuration that a directory has adopted.
	newest *paxos.Config
	// isComplete reports that the directories provably have every acknowledged write, except for
	// those of keys with damaged records.
	isComplete bool
}

// Open opens and verifies data directories, and skips what is damaged. The caller must close the
// result.
func Open(paths []string) (*Survivors, error) {
	return openWith(paths, func(path string) (reader, error) { return disk.OpenReader(path) })
}

func openWith(paths []string, open opener) (*Survivors, error) {
	s := &Survivors{}
	if err := s.open(paths, open); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *Survivors) open(paths []string, open opener) error {
	for _, path := range paths {
		d, err := openDirectory(path, open)
		if errors.Is(err, disk.ErrDamaged) {
			s.skipped = append(s.skipped, err)
			continue
		} else if err != nil {
			return withAdvice(err)
		}
		if err := s.add(d); err != nil {
			d.Close()
			return err
		}
	}
	switch hasData := func(d *directory) bool { return d.hasRecords || s.isVoter(d) }; {
	case slices.ContainsFunc(s.all, hasData):
	case len(s.skipped) > 0:
		return fmt.Errorf("%w; use an intact copy of the directory, or pass those of other nodes", errors.Join(s.skipped...))
	default:
		return fmt.Errorf("%w; pass the directories of members, former members or standbys", errNoData)
	}
	s.used = s.votersThat((*directory).isWhole)
	s.isComplete = s.findGap(s.used) == ""
	if !s.isComplete {
		s.used = s.all
	}
	return nil
}

// withAdvice adds the next step to the error of a directory.
func withAdvice(err error) error {
	switch {
	case errors.Is(err, disk.ErrLocked):
		return fmt.Errorf("%w; stop the node that uses the directory", err)
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, disk.ErrForeign):
		return fmt.Errorf("%w; pass the data directory of one node, which contains %s", err, disk.FileName)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w; run the command as the user of the node", err)
	}
	return err
}

// add adds a directory, unless it conflicts with an earlier one.
func (s *Survivors) add(d *directory) error {
	for _, other := range s.all {
		switch {
		case d.config.Cluster != other.config.Cluster && d.config.Cluster != 0 && other.config.Cluster != 0:
			return fmt.Errorf("%w: %s to %s, and %s to %s; write a backup of each cluster",
				errClusters, other.path, other.config.Cluster, d.path, d.config.Cluster)
		case d.Self() == other.Self():
			return fmt.Errorf("%w, %s: %s and %s; pass only the newer one", errSameNode, d.Self().Name, other.path, d.path)
		}
	}
	s.all = append(s.all, d)
	if s.newest == nil || s.newest.Epoch < d.config.Epoch {
		s.newest = d.config
	}
	return nil
}

// Close closes the directories.
func (s *Survivors) Close() {
	for _, d := range s.all {
		d.Close()
	}
}
