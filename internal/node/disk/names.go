package disk

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// ErrNames means that the new names are invalid, or do not cover the members in the directory.
var ErrNames = errors.New("storage: wrong names")

// Names describes a renaming of the nodes of a cluster.
type Names struct {
	// New maps the name under which each member last ran to its new name, which may be the same.
	New map[string]string
	// Copy is a label for a copy of a cluster. It gives the copy a cluster ID that differs from
	// those of the original and of other copies.
	Copy string
}

// check rejects invalid and duplicate new names.
func (n Names) check() error {
	old := make(map[string]string)
	for _, was := range slices.Sorted(maps.Keys(n.New)) {
		name := n.New[was]
		if was == "" || name == "" || len(name) > codec.MaxName {
			return fmt.Errorf("%w: cannot rename %q to %q: a name is empty or too long", ErrNames, was, name)
		}
		if other, taken := old[name]; taken {
			return fmt.Errorf("%w: cannot rename both %s and %s to %s", ErrNames, other, was, name)
		}
		old[name] = was
	}
	return nil
}

// owner is the member to which a directory belongs.
type owner struct {
	name string
	// state is nil if none was ever stored.
	state *paxos.MemberState
}

// rename returns o with the new names. They must cover every member that o knows; with partial
// mappings, each directory could end up in a cluster of its own.
func (n Names) rename(o owner) (owner, error) {
	var missing []string
	name := func(old string) string {
		if n.New[old] == "" && !slices.Contains(missing, old) {
			missing = append(missing, old)
		}
		return n.New[old]
	}
	r := owner{name: name(o.name)}
	if o.state != nil {
		s := *o.state
		for _, c := range []**paxos.Config{&s.Config, &s.Next.Vote.Config, &s.Bootstrap.Vote.Config} {
			if *c != nil {
				*c = n.config(*c, name)
			}
		}
		r.state = &s
	}
	if len(missing) > 0 {
		slices.Sort(missing)
		for i, old := range missing {
			if o.wasRemoved(old) {
				missing[i] += " (removed from the cluster)"
			}
		}
		return r, fmt.Errorf("%w: the directory belongs to %s, and members are missing from the list: %s; "+
			"add each as OLD=NEW, or as OLD if it keeps its name or was removed", ErrNames, o.name, strings.Join(missing, ", "))
	}
	return r, nil
}

// wasRemoved reports whether o's configuration refers to a node only as a former member whose state
// is merged.
func (o owner) wasRemoved(name string) bool {
	if o.state == nil || o.state.Config == nil {
		return false
	}
	c := o.state.Config
	return slices.Contains(paxos.Names(c.Reset.Sources), name) && !slices.Contains(paxos.Names(c.Members()), name)
}

func (n Names) config(old *paxos.Config, name func(string) string) *paxos.Config {
	c := old.Clone()
	c.Cluster, c.Former = n.cluster(c.Cluster), n.cluster(c.Former)
	for i := range c.Seats {
		c.Seats[i].Node.Name = name(c.Seats[i].Node.Name)
	}
	slices.SortFunc(c.Seats, func(a, b paxos.Seat) int { return a.Node.Compare(b.Node) })
	for i := range c.Reset.Sources {
		c.Reset.Sources[i].Name = name(c.Reset.Sources[i].Name)
	}
	return &c
}

// cluster derives the new cluster ID from the old one and the names. The zero ID is unchanged.
func (n Names) cluster(id paxos.ClusterID) paxos.ClusterID {
	if id == 0 {
		return 0
	}
	b := binary.BigEndian.AppendUint64(nil, uint64(id))
	add := func(s string) { b = append(binary.AppendUvarint(b, uint64(len(s))), s...) }
	add(n.Copy)
	for _, old := range slices.Sorted(maps.Keys(n.New)) {
		if n.New[old] != old { // unchanged names do not affect the ID
			add(old)
			add(n.New[old])
		}
	}
	sum := sha256.Sum256(b)
	return paxos.ClusterID(binary.BigEndian.Uint64(sum[:]) | 1)
}

// encode returns the stored form of o: the latest incarnation, the length-prefixed name, and the
// state.
func (o owner) encode(incarnation uint64) ([]byte, error) {
	b := binary.BigEndian.AppendUint64(nil, incarnation)
	b = append(binary.AppendUvarint(b, uint64(len(o.name))), o.name...)
	if o.state == nil {
		return b, nil
	}
	return codec.AppendMember(b, o.state)
}

// decodeOwner is the reverse of encode.
func decodeOwner(b []byte) (o owner, incarnation uint64, err error) {
	if len(b) < 8 {
		return o, 0, fmt.Errorf("%w: the record of the previous names is truncated", ErrDamaged)
	}
	incarnation, b = binary.BigEndian.Uint64(b), b[8:]
	n, used := binary.Uvarint(b)
	if used <= 0 || n > uint64(len(b)-used) {
		return o, 0, fmt.Errorf("%w: the record of the previous names is truncated", ErrDamaged)
	}
	o.name, b = string(b[used:used+int(n)]), b[used+int(n):]
	if len(b) > 0 {
		var s paxos.MemberState
		s, err = codec.ReadMember(b)
		o.state = &s
	}
	return o, incarnation, err
}
