package disk

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Renamed is the result of Rename.
type Renamed struct {
	// Node is the new name of the directory's node, and Was is the name under which it last ran.
	Node, Was string
	// Cluster is 0 if the node has none yet.
	Cluster paxos.ClusterID
}

// Rename atomically renames all nodes of a cluster in the data directory of one stopped node. The
// old names are those under which the nodes last ran, so until the node starts again, another
// Rename replaces this one.
//
// The cluster also gets a new ID, derived from the old ID and the names. Directories with the same
// renaming therefore form one cluster again. A directory with another renaming, or none, belongs to
// another cluster, which for the protocol equals a member whose messages are lost. Each member is
// in only one of these clusters, so at most one of them has a quorum.
//
// Ballots keep the names of their proposers, because only their uniqueness and order matter.
//
// If many entries are tied to the nodes, only the first expire atomically with the
// renaming. An interrupted Rename must then be repeated.
func Rename(dir string, n Names) (Renamed, error) { return renameWith(dir, n, defaultOptions(dir)) }

func renameWith(dir string, n Names, o options) (r Renamed, err error) {
	s := newDisk(dir, o)
	if err = n.check(); err == nil {
		r, err = s.rename(n)
	}
	if err = errors.Join(err, s.Close()); err != nil {
		err = wrapError(s.path, err)
	}
	return r, err
}

func (s *disk) rename(n Names) (r Renamed, err error) {
	if _, err := s.fs.Stat(s.path); errors.Is(err, fs.ErrNotExist) {
		return r, fmt.Errorf("%w: is this the directory of a node?", fs.ErrNotExist)
	}
	if err := s.lockDirectory(); err != nil {
		return r, err
	}
	if err := s.openFiles(false); err != nil {
		return r, err
	}
	if err := s.refuseLoss(); err != nil {
		return r, err
	}
	old, err := s.metadata.lastOwner()
	if err != nil {
		return r, err
	}
	now, err := n.rename(old)
	if err != nil {
		return r, err
	}
	r = Renamed{Node: now.name, Was: old.name}
	if now.state != nil && now.state.Config != nil {
		r.Cluster = now.state.Config.Cluster
	}
	if err := s.convert(); err != nil {
		return r, err
	}
	tied, err := s.loadTied(n)
	if err != nil {
		return r, err
	}
	if err := s.refuseLoss(); err != nil {
		return r, err
	}
	if err := s.metadata.setOwner(old, now); err != nil {
		return r, err
	}
	if err := s.log.Start(true); err != nil {
		return r, err
	}
	return r, s.commitRenaming(n, tied)
}

// refuseLoss returns an error if the directory has lost state. Its members may be outdated, and
// only its node can make it whole again.
func (s *disk) refuseLoss() error {
	if s.log == nil || s.log.Loss() == nil {
		return nil
	}
	return fmt.Errorf("%w; start the node under its old name until it has rejoined%s", s.log.Loss(), fault.OrReset(false))
}

// lastOwner returns the member that owned the directory when its node last ran.
func (m *metadata) lastOwner() (o owner, err error) {
	if len(m.before) > 0 {
		if was, incarnation, err := decodeOwner(m.before); err != nil || incarnation == m.incarnation {
			return was, err
		}
	}
	o.name = m.self.Name
	o.state, err = m.memberState()
	return o, err
}

// setOwner replaces the owner, and records the former one.
func (m *metadata) setOwner(old, now owner) (err error) {
	m.self.Name = now.name
	m.before, err = old.encode(m.incarnation)
	if err != nil || now.state == nil {
		return err
	}
	return m.setMemberState(now.state)
}

// loadTied loads the log, and returns the names of the records that endTies changes.
func (s *disk) loadTied(n Names) (tied []seglog.Name, err error) {
	err = s.log.Load(func(r *seglog.Record) error {
		w, err := writeOf(r)
		if err == nil && n.endTies(&w) {
			tied = append(tied, r.Name)
		}
		return err
	})
	return tied, err
}

// maxRenamingBytes is the size at which a batch of Rename is full. It fits into any reserve.
const maxRenamingBytes = 512 << 10

// commitRenaming commits the metadata, and gives an expired deadline to the entries tied to a
// renamed node or its processes. Those ties have ended, but no node with the old name will connect
// to reveal that. No entry expires before the commit, because the old cluster may still be running.
func (s *disk) commitRenaming(n Names, tied []seglog.Name) error {
	for b := (seglog.Batch{State: s.metadata.encode()}); b.State != nil || len(tied) > 0; b = (seglog.Batch{}) {
		for size := int64(0); size < maxRenamingBytes && len(tied) > 0; tied = tied[1:] {
			w, err := readWrite(s.log, tied[0])
			if err != nil {
				return err
			}
			n.endTies(&w)
			b.Changes, err = appendPart(b.Changes, &w)
			if err != nil {
				return err
			}
			size += b.Changes[len(b.Changes)-1].Size()
		}
		if err := s.log.Commit(&b); err != nil {
			return err
		}
	}
	return nil
}

// endTies replaces the ties of an entry by an expired deadline if one of them names a renamed node,
// and reports whether it did.
func (n Names) endTies(w *paxos.Write) bool {
	e := cmp.Or(w.Record.Held.Entry, w.Record.Provisional.Proposed())
	if e == nil || !slices.ContainsFunc(e.Ties, func(g paxos.Tie) bool { return n.New[g.Node] != "" }) {
		return false
	}
	e.Ties = []paxos.Tie{{Kind: paxos.TieTime, Deadline: 1}}
	return true
}
