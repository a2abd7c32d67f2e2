package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"go.etcd.io/bbolt"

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
func Rename(dir string, n Names) (r Renamed, err error) {
	s := newDisk(dir)
	if err = n.check(); err == nil {
		r, err = s.rename(n)
	}
	if err = errors.Join(err, s.Close()); err != nil {
		err = wrapError(s.path, err)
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
	old, ended, err := s.owner(n)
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
	return r, s.commit(func(t *transaction) error {
		return errors.Join(t.putAbout(beforeName, before), t.putNode(s.self, s.incarnation), t.write(state), t.change(ended...))
	})
}

// owner returns the member that owned the directory when its node last ran. It also returns changes
// that give an expired deadline to the entries tied to a renamed node or its processes. Those ties
// have ended, but no node with the old name will connect to reveal that.
func (s *disk) owner(n Names) (o owner, ended []change, err error) {
	o.name = s.self.Name
	var failed error
	err = s.load(func(w paxos.Write) {
		var err error
		switch w.Kind {
		case paxos.WriteMember:
			o.state = w.Member
		case paxos.WriteRecord:
			if n.endTies(w.Record.Held.Entry) {
				ended, err = appendHeld(ended, &w.Record)
			}
		case paxos.WriteProvisional:
			if n.endTies(w.Record.Provisional.Entry) {
				ended, err = appendProvisional(ended, &w.Record)
			}
		}
		failed = errors.Join(failed, err)
	})
	if err = errors.Join(err, failed); err != nil {
		return o, nil, err
	}
	var before []byte
	err = s.view(func(tx *bbolt.Tx) error {
		before, _ = unseal(beforeName, slices.Clone(tx.Bucket(aboutBucket).Get(beforeName)))
		return nil
	})
	if err != nil || before == nil {
		return o, ended, err
	}
	if was, incarnation, err := decodeOwner(before); err != nil || incarnation == s.incarnation {
		return was, ended, err
	}
	return o, ended, nil
}

// endTies replaces the ties of an entry by an expired deadline if one of them names a renamed node,
// and reports whether it did. The entry must not be shared.
func (n Names) endTies(e *paxos.Entry) bool {
	if !slices.ContainsFunc(e.Ties, func(g paxos.Tie) bool { return n.New[g.Node] != "" }) {
		return false
	}
	e.Ties = []paxos.Tie{{Kind: paxos.TieTime, Deadline: 1}}
	return true
}
