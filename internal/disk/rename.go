package disk

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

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
// If megabytes of entries are tied to the nodes, only the first expire atomically with the
// renaming. An interrupted Rename must then be repeated.
func Rename(dir string, n Names) (r Renamed, err error) {
	s := newDisk(dir)
	if err = n.check(); err == nil {
		r, err = s.rename(n)
	}
	if err = errors.Join(err, s.Close()); err != nil {
		err = wrapError(s.path, s.adviseOnSpace(err))
	}
	return r, err
}

func (s *disk) rename(n Names) (r Renamed, err error) {
	if _, err := os.Stat(s.path); errors.Is(err, fs.ErrNotExist) {
		return r, fmt.Errorf("%w: is this the directory of a node?", fs.ErrNotExist)
	}
	s.lock, err = lockFile(filepath.Join(filepath.Dir(s.path), lockName), os.O_CREATE)
	if err != nil {
		return r, err
	}
	if err := s.read(); err != nil {
		return r, err
	}
	old, used, err := s.owner()
	if err != nil {
		return r, err
	}
	now, err := n.rename(old)
	if err != nil {
		return r, err
	}
	before, err := old.encode(s.incarnation)
	if err != nil {
		return r, err
	}
	r = Renamed{Node: now.name, Was: old.name}
	var state []paxos.Write
	if now.state != nil {
		state = []paxos.Write{{Kind: paxos.WriteMember, Member: now.state}}
		if c := now.state.Config; c != nil {
			r.Cluster = c.Cluster
		}
	}
	s.self.Name = now.name
	if err := s.openForWriting(used); err != nil {
		return r, err
	}
	return r, s.commitRenaming(n, func(t *transaction) error {
		return errors.Join(t.putAbout(beforeName, before), t.putNode(s.self, s.incarnation), t.write(state))
	})
}

// commitRenaming commits putNames, and gives an expired deadline to the entries tied to a renamed
// node or its processes. Those ties have ended, but no node with the old name will connect to
// reveal that. No entry expires before the commit, because the old cluster may still be running.
func (s *disk) commitRenaming(n Names, putNames func(*transaction) error) error {
	if err := s.flush(); err != nil {
		return err
	}
	ended, next, err := s.nextEdits(firstName, n.endTies)
	if err != nil {
		return err
	}
	if err := s.commit(func(t *transaction) error { return errors.Join(putNames(t), t.change(ended...)) }); err != nil {
		return err
	}
	return s.editRecords(next, n.endTies)
}

// owner verifies the tree, and returns the member that owned the directory when its node last ran,
// and the pages in use.
func (s *disk) owner() (o owner, used pageSet, err error) {
	o.name = s.self.Name
	used, err = s.load(func(w paxos.Write) {
		if w.Kind == paxos.WriteMember {
			o.state = w.Member
		}
	})
	if err != nil {
		return o, nil, err
	}
	about, err := s.readAbout()
	before, wasRenamed := about.get(beforeName)
	if err != nil || !wasRenamed {
		return o, used, err
	}
	if was, incarnation, err := decodeOwner(before); err != nil || incarnation == s.incarnation {
		return was, used, err
	}
	return o, used, nil
}

// endTies is an editor. It replaces the ties of an entry by an expired deadline if one of them
// names a renamed node.
func (n Names) endTies(w *paxos.Write) bool {
	e := cmp.Or(w.Record.Held.Entry, w.Record.Provisional.Proposed())
	if e == nil || !slices.ContainsFunc(e.Ties, func(g paxos.Tie) bool { return n.New[g.Node] != "" }) {
		return false
	}
	e.Ties = []paxos.Tie{{Kind: paxos.TieTime, Deadline: 1}}
	return true
}
