// Package salvage reads the keys of a cluster from the data directories of some of its stopped
// nodes, and reports what they may lack. It never changes a directory. It keeps the keys in memory,
// but only one key's records.
//
// If the directories intersect every quorum, the result is what a merge of them would store, and so
// has every chosen entry or a successor. Otherwise it is the latest state that any of them has.
package salvage

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/paxoskv/paxoskv/internal/disk"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

var (
	errClusters = errors.New("the directories belong to different clusters")
	errSameNode = errors.New("two directories belong to the same node")
	errNoData   = errors.New("no directory belongs to a member or has keys")
)

// Survivors are the open directories of one cluster.
type Survivors struct {
	// all has every directory, and used those whose records count.
	all, used []*directory
	// newest is the latest configuration that a directory has adopted.
	newest *paxos.Config
	// gap is why acknowledged writes may be missing; "" if none is.
	gap string
}

// Open opens and verifies data directories. The caller must close the result.
func Open(paths []string) (*Survivors, error) {
	s := &Survivors{}
	if err := s.open(paths); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *Survivors) open(paths []string) error {
	for _, path := range paths {
		d, err := openDirectory(path)
		if err != nil {
			return withAdvice(err)
		}
		if err := s.add(d); err != nil {
			d.Close()
			return err
		}
	}
	if !slices.ContainsFunc(s.all, func(d *directory) bool { return d.hasRecords || s.isVoter(d) }) {
		return fmt.Errorf("%w; pass the directories of members, former members or standbys", errNoData)
	}
	s.gap = s.findGap()
	for _, d := range s.all {
		if s.isVoter(d) || !s.isComplete() {
			s.used = append(s.used, d)
		}
	}
	return nil
}

// withAdvice adds the next step to the error of a directory.
func withAdvice(err error) error {
	switch {
	case errors.Is(err, disk.ErrLocked):
		return fmt.Errorf("%w; stop the node that uses the directory", err)
	case errors.Is(err, disk.ErrDamaged):
		return fmt.Errorf("%w; use an intact copy of the directory, or omit it", err)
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
