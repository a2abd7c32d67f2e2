package statemerge

import (
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/term"
)

type item struct {
	ID int `etf:"id"`
}

func TestReplacementInheritsNoUnknownFields(t *testing.T) {
	checkSave(t, `#{id=>1,x=>1}`, item{2}, `#{id=>2}`, lossy)
	checkSave(t, `#{id=>0,x=>1}`, item{2}, `#{id=>2,x=>1}`, lossless) // it gets its first ID
	checkSave(t, `#{x=>1}`, item{2}, `#{id=>2,x=>1}`, lossless)       // this code has added the field ID
	checkSave(t, `#{id=>1,'__struct__'=>m}`, item{2}, `#{id=>2,'__struct__'=>m}`, lossless)

	type Base struct{ ID int }
	type derived struct{ *Base }
	checkSave(t, `#{'Base'=>#{'ID'=>1},x=>1}`, derived{&Base{2}}, `#{'Base'=>#{'ID'=>2}}`, lossy)
	checkSave(t, `#{'Base'=>#{'ID'=>1},x=>1}`, derived{}, `#{'Base'=>[]}`, lossy)
}

func TestMovesAreReported(t *testing.T) {
	const counts = `#{1=>#{n=>1,x=>1},2=>#{n=>2,x=>2}}`
	checkSave(t, counts, map[int]count{1: {1}, 3: {7}}, `#{1=>#{n=>1,x=>1},3=>#{n=>7}}`, lossy)
	checkSave(t, counts, map[int]count{1: {2}}, `#{1=>#{n=>2,x=>1}}`, lossy)
	checkSave(t, counts, map[int]count{1: {2}, 2: {1}}, `#{1=>#{n=>2,x=>1},2=>#{n=>1,x=>2}}`, lossy)
	checkSave(t, counts, map[int]count{1: {}, 2: {2}, 3: {7}}, `#{1=>#{n=>0,x=>1},2=>#{n=>2,x=>2},3=>#{n=>7}}`, lossy)

	type archived item
	type lists struct {
		A []item
		B []archived
		C any
	}
	const stored = `#{'A'=>[#{id=>1,x=>1}]}`
	checkSave(t, stored, lists{B: []archived{{1}}}, `#{'A'=>[],'B'=>[#{id=>1}],'C'=>[]}`, lossy)
	checkSave(t, stored, lists{C: item{1}}, `#{'A'=>[],'B'=>[],'C'=>#{id=>1}}`, lossy)
}

func TestChangesInPlaceAreNotReported(t *testing.T) {
	checkSave(t, `#{1=>#{n=>1,x=>1},2=>#{n=>2,x=>2}}`, map[int]count{1: {5}, 2: {6}, 3: {7}},
		`#{1=>#{n=>5,x=>1},2=>#{n=>6,x=>2},3=>#{n=>7}}`, lossless)
	checkSave(t, `[#{id=>1,x=>1},#{id=>2,x=>2}]`, []item{{2}}, `[#{id=>2,x=>2}]`, lossless)
	checkSave(t, `[#{id=>1,x=>1}]`, []item{{2}, {1}}, `[#{id=>2},#{id=>1,x=>1}]`, lossless)
	checkSave(t, `#{#{n=>1,x=>1}=>1}`, map[count]int{{1}: 2, {2}: 2}, `#{#{n=>1,x=>1}=>2,#{n=>2}=>2}`, lossless)
}

// order has every kind of place for other orders. Detail.N is its ID, so that a test can recognize
// a struct without one.
type order struct {
	ID      int
	Version int
	Detail  count
	Lists   [2][]order
	ByKey   map[int]*order
	Next    *order
	Fields  *struct {
		One  order
		Pair [2]order
	}
}

// shuffler moves, copies, replaces, changes and removes orders.
type shuffler struct {
	*rand.Rand
	lastID int
}

func (s *shuffler) newOrder() order {
	s.lastID++
	return order{ID: s.lastID, Detail: count{s.lastID}}
}

func descendants(o *order) []*order {
	if o == nil {
		return nil
	}
	all := append([]*order{o}, descendants(o.Next)...)
	for _, list := range o.Lists {
		for i := range list {
			all = append(all, descendants(&list[i])...)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(o.ByKey)) {
		all = append(all, descendants(o.ByKey[key])...)
	}
	if f := o.Fields; f != nil {
		all = slices.Concat(all, descendants(&f.One), descendants(&f.Pair[0]), descendants(&f.Pair[1]))
	}
	return all
}

// exchange puts o into a random place below root, and returns what that place had. nil is no order.
func (s *shuffler) exchange(root, o *order) (previous *order) {
	parent, i := pick(generator{s.Rand}, descendants(root)...), s.IntN(2)
	switch list := &parent.Lists[i]; s.IntN(5) {
	case 0:
		previous, parent.Next = parent.Next, o
	case 1:
		if parent.ByKey == nil {
			parent.ByKey = make(map[int]*order)
		}
		previous, parent.ByKey[i] = parent.ByKey[i], o
	case 2:
		if parent.Fields == nil {
			fields := reflect.ValueOf(&parent.Fields).Elem()
			fields.Set(reflect.New(fields.Type().Elem()))
		}
		place := pick(generator{s.Rand}, &parent.Fields.One, &parent.Fields.Pair[i])
		previous, *place = new(*place), order{}
		if o != nil {
			*place = *o
		}
	default:
		if o != nil {
			*list = slices.Insert(*list, s.IntN(len(*list)+1), *o)
		} else if len(*list) > 0 {
			previous, *list = &(*list)[0], (*list)[1:]
		}
	}
	return previous
}

func (s *shuffler) shuffle(root *order) {
	some := pick(generator{s.Rand}, descendants(root)...)
	moving := pick(generator{s.Rand}, nil, nil, new(s.newOrder()), &order{ID: some.ID, Detail: some.Detail})
	some.Version++
	for range s.IntN(8) {
		moving = s.exchange(root, moving)
	}
}

// mapOwned replaces each map in a decoded term that belongs to an order with the result of visit.
func mapOwned(t any, visit func(m term.Map, id int) term.Map) any {
	switch t := t.(type) {
	case etf.List:
		for i := range t {
			t[i] = mapOwned(t[i], visit)
		}
	case term.Map:
		id := 0
		for i, pair := range t {
			t[i].Value = mapOwned(pair.Value, visit)
			if name := atomName(pair.Key); name == "ID" || name == "n" {
				id = pair.Value.(int)
			}
		}
		return visit(t, id)
	}
	return t
}

func TestUnknownFieldsStayWithTheirIDOrAreReported(t *testing.T) {
	const ownerKey, seeds = etf.Atom("owner"), 500
	reported := 0
	for seed := range uint64(seeds) {
		s := &shuffler{Rand: rand.New(rand.NewPCG(seed, 0))}
		root, in := new(s.newOrder()), &instance{t: t}
		for range 1 + s.IntN(6) {
			s.exchange(root, new(s.newOrder()))
		}
		in.save(root)
		visitStored := func(visit func(term.Map, int) term.Map) term.Raw {
			decoded, err := term.Decode(in.stored)
			require.NoError(t, err)
			encoded, err := term.Encode(mapOwned(decoded, visit))
			require.NoError(t, err)
			return encoded
		}
		lastStored, plain := s.lastID, s.IntN(6)
		hasOwner := func(id int) bool { return id != 0 && id != plain && id <= lastStored }
		in = &instance{t: t, stored: visitStored(func(m term.Map, id int) term.Map {
			if hasOwner(id) {
				return append(m, term.Pair{Key: ownerKey, Value: id})
			}
			return m
		})}

		root = load[order](in)
		s.shuffle(root)
		loss := in.save(root)
		visitStored(func(m term.Map, id int) term.Map {
			if owner, found := m.Get(ownerKey); found {
				require.Equal(t, id, owner, "seed %d: a field has passed to another order", seed)
			} else if hasOwner(id) {
				require.NotEmpty(t, loss, "seed %d: order %d has lost its field", seed, id)
			}
			return m
		})
		if loss != "" {
			reported++
		}
	}
	require.InDelta(t, seeds/2, reported, seeds/3, "both outcomes must be common")
}
