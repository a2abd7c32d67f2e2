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
	checkRefused(t, `#{id=>1,x=>1}`, item{2}, "x")
	checkSave(t, `#{id=>0,x=>1}`, item{2}, `#{id=>2,x=>1}`) // it gets its first ID
	checkSave(t, `#{id=>1,'__struct__'=>m}`, item{2}, `#{id=>2,'__struct__'=>m}`)

	type Base struct{ ID int }
	type derived struct {
		*Base
		N int
	}
	const stored = `#{'Base'=>#{'ID'=>1},'N'=>1,x=>1}`
	checkRefused(t, stored, derived{&Base{2}, 2}, "x")
	const inMap = `#{1=>` + stored + `}`
	checkSave(t, inMap, map[int]derived{1: {&Base{2}, 2}}, `#{1=>#{'Base'=>#{'ID'=>2},'N'=>2}}`)
	checkRefused(t, inMap, map[int]derived{1: {&Base{2}, 1}}, "[].x")
	checkRefused(t, inMap, map[int]derived{1: {N: 2}}, "[].x")
}

func TestSaveOfMovedStructFails(t *testing.T) {
	const counts = `#{1=>#{n=>1,x=>1},2=>#{n=>2,x=>2},3=>#{n=>3}}`
	for name, next := range map[string]map[int]count{
		"to a new key":         {1: {1}, 3: {3}, 4: {7}},
		"to a used key":        {1: {7}, 3: {3}},
		"to one without":       {1: {1}, 3: {7}},
		"from one without":     {1: {7}, 2: {2}},
		"swapped":              {1: {2}, 2: {1}, 3: {3}},
		"swapped and changed":  {1: {6}, 2: {5}, 3: {3}},
		"moved and replaced":   {1: {5}, 2: {2}, 3: {3}, 4: {6}},
		"cleared for the next": {1: {}, 2: {2}, 3: {3}},
	} {
		t.Run(name, func(t *testing.T) { checkRefused(t, counts, next, "[].x") })
	}
	checkRefused(t, `[#{n=>1,x=>1},#{n=>2,x=>2}]`, [2]count{{2}, {1}}, "[].x")

	type archived item
	type counted count
	type lists struct {
		A []item
		B []archived
		C any
		D []count
		E []counted
	}
	const stored = `#{'A'=>[#{id=>1,x=>1}],'B'=>[],'C'=>[],'D'=>[#{n=>1,y=>1}],'E'=>[]}`
	items, counters := []item{{1}}, []count{{1}}
	checkRefused(t, stored, lists{B: []archived{{1}}, D: counters}, "A[].x")
	checkRefused(t, stored, lists{C: item{1}, D: counters}, "A[].x")
	checkRefused(t, stored, lists{A: items, E: []counted{{2}}}, "D[].y")
	checkRefused(t, stored, lists{A: items, D: counters, E: []counted{{1}}}, "D[].y") // a copy
	checkSave(t, stored, lists{}, `#{'A'=>[],'B'=>[],'C'=>[],'D'=>[],'E'=>[]}`)
}

func TestChangesInPlaceAndDeletionsSucceed(t *testing.T) {
	const counts = `#{1=>#{n=>1,x=>1},2=>#{n=>2,x=>2}}`
	checkSave(t, counts, map[int]count{1: {2}, 2: {2}}, `#{1=>#{n=>2,x=>1},2=>#{n=>2,x=>2}}`)
	checkSave(t, counts, map[int]count{2: {2}}, `#{2=>#{n=>2,x=>2}}`)
	checkSave(t, `[#{id=>1,x=>1},#{id=>2,x=>2}]`, []item{{2}}, `[#{id=>2,x=>2}]`)
	checkSave(t, `[#{id=>1,x=>1}]`, []item{{2}, {1}}, `[#{id=>2},#{id=>1,x=>1}]`)
	checkSave(t, `#{1=>#{id=>1,x=>1}}`, map[int]item{1: {}}, `#{1=>#{id=>0}}`)
	checkSave(t, `#{#{n=>1,x=>1}=>1}`, map[count]int{{1}: 2, {2}: 2}, `#{#{n=>1,x=>1}=>2,#{n=>2}=>2}`)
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

func TestUnknownFieldsStayWithTheirIDOrSaveFails(t *testing.T) {
	const ownerKey, seeds = etf.Atom("owner"), 500
	refused := 0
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
		if err := in.trySave(root); err != nil {
			require.ErrorContains(t, err, string(ownerKey), "seed %d", seed)
			refused++
		}
		visitStored(func(m term.Map, id int) term.Map {
			if owner, found := m.Get(ownerKey); found {
				require.Equal(t, id, owner, "seed %d: a field has passed to another order", seed)
			} else {
				require.False(t, hasOwner(id), "seed %d: order %d has lost its field", seed, id)
			}
			return m
		})
	}
	require.InDelta(t, seeds/2, refused, seeds/3, "both outcomes must be common")
}
