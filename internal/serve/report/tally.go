package report

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

const (
	// maxGroups is the number of named groups in each list of a report, and so of label values.
	maxGroups = 20
	// maxTallied is the number of groups that a tally counts at a time.
	maxTallied = 4096
)

// groupID identifies a group of keys. With an empty name it stands for all other keys.
type groupID struct{ bucket, name string }

// tally finds the groups with the most bytes in bounded memory, by the weighted Misra-Gries
// algorithm. It is exact up to maxTallied groups. With more, a group's count may lack up to
// 2/maxTallied of all bytes, so every larger group is found.
type tally struct {
	groups      map[groupID]*tallied
	keys, bytes int64
}

type tallied struct {
	keys, bytes int64
	// weight is bytes, less the median of each pruning that the group has outlasted.
	weight int64
}

// add counts a key. It does not retain the strings of id.
func (t *tally) add(id groupID, bytes int64) {
	t.keys++
	t.bytes += bytes
	if id.name == "" {
		return
	}
	g := t.groups[id]
	if g == nil {
		t.makeRoom()
		g = new(tallied)
		t.groups[groupID{strings.Clone(id.bucket), strings.Clone(id.name)}] = g
	}
	g.keys++
	g.bytes += bytes
	g.weight += bytes
}

// makeRoom drops the lighter half of the groups if there are maxTallied.
func (t *tally) makeRoom() {
	if t.groups == nil {
		t.groups = make(map[groupID]*tallied)
	}
	if len(t.groups) < maxTallied {
		return
	}
	weights := make([]int64, 0, len(t.groups))
	for _, g := range t.groups {
		weights = append(weights, g.weight)
	}
	slices.Sort(weights)
	median := weights[len(weights)/2]
	for id, g := range t.groups {
		g.weight -= median
		if g.weight <= 0 {
			delete(t.groups, id)
		}
	}
}

// largest returns a list of a status.Census.
func (t *tally) largest() (list []status.Group) {
	ids := slices.SortedFunc(maps.Keys(t.groups), func(a, b groupID) int {
		return cmp.Or(cmp.Compare(t.groups[b].bytes, t.groups[a].bytes), cmp.Compare(a.bucket, b.bucket), cmp.Compare(a.name, b.name))
	})
	others := status.Group{Keys: t.keys, Bytes: t.bytes}
	for _, id := range ids[:min(len(ids), maxGroups)] {
		g := t.groups[id]
		list = append(list, status.Group{Bucket: status.Printable(id.bucket), Name: status.Printable(id.name), Keys: g.keys, Bytes: g.bytes})
		others.Keys -= g.keys
		others.Bytes -= g.bytes
	}
	if others.Keys > 0 {
		list = append(list, others)
	}
	return list
}
