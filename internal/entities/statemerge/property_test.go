package statemerge

import (
	"math/big"
	"math/rand/v2"
	"reflect"
	"strconv"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/term"
)

type digest []byte

type tree struct {
	ID       int
	Name     string
	Status   etf.Atom
	Share    float64
	Digest   digest
	Any      any
	At       time.Time
	Big      *big.Int
	Nick     *string
	Next     *tree
	Children []tree
	Lines    []*line
	Grid     [][]int
	Pair     [2]count
	ByName   map[string][]line
	ByLine   map[line]string
}

// generator draws from few values, so that many elements are equal.
type generator struct{ *rand.Rand }

func pick[T any](g generator, choices ...T) T { return choices[g.IntN(len(choices))] }

// change changes some parts of v.
func (g generator) change(v reflect.Value, depth int) {
	switch to := v.Addr().Interface().(type) {
	case *any:
		*to = pick[any](g, nil, "a", []int{1}, []byte("b"), count{1})
	case *time.Time:
		*to = time.Unix(g.Int64N(3), 0).UTC()
	case **big.Int:
		*to = pick(g, nil, big.NewInt(1))
	case **string: // Plain loads a pointer to "" as nil
		*to = pick(g, nil, new("a"), new("nil"))
	case *string, *etf.Atom, *digest:
		v.Set(reflect.ValueOf(pick(g, "", "a", "é", "nil")).Convert(v.Type()))
	case *int, *float64:
		v.Set(reflect.ValueOf(pick(g, 0, 1, 300)).Convert(v.Type()))
	default:
		if depth > 4 || g.IntN(12) == 0 {
			v.SetZero()
		} else {
			g.changeParts(v, depth)
		}
	}
}

func (g generator) changeParts(v reflect.Value, depth int) {
	perhaps := func(part reflect.Value) reflect.Value {
		if g.IntN(2) == 0 {
			g.change(part, depth+1)
		}
		return part
	}
	create := func(t reflect.Type) reflect.Value { return perhaps(reflect.New(t).Elem()) }
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		perhaps(v.Elem())
	case reflect.Struct:
		for _, field := range v.Fields() {
			perhaps(field)
		}
	case reflect.Map:
		if v.IsNil() {
			v.Set(reflect.MakeMap(v.Type()))
		}
		v.SetMapIndex(create(v.Type().Key()), reflect.Value{})
		v.SetMapIndex(create(v.Type().Key()), create(v.Type().Elem()))
	case reflect.Slice:
		v.Set(reflect.Append(v, create(v.Type().Elem()), create(v.Type().Elem())))
		reflect.Swapper(v.Interface())(g.IntN(v.Len()), g.IntN(v.Len()))
		perhaps(v.Index(g.IntN(v.Len())))
		v.SetLen(v.Len() - g.IntN(3))
	case reflect.Array:
		perhaps(v.Index(g.IntN(v.Len())))
	}
}

// foreign adds unknown fields to a decoded term, and changes the forms of its names and lists.
func (g generator) foreign(t any) any {
	switch t := t.(type) {
	case etf.List:
		for i := range t {
			t[i] = g.foreign(t[i])
		}
		if len(t) > 0 {
			return pick[any](g, t, etf.Tuple(t))
		}
	case term.Map:
		for i, pair := range t {
			t[i] = term.Pair{Key: g.foreign(pair.Key), Value: g.foreign(pair.Value)}
		}
		if len(t) > 0 && atomName(t[0].Key) != "" {
			name := atomName(t[0].Key)
			t[0].Key = pick[any](g, t[0].Key, []byte(name), name)
			if g.IntN(8) == 0 { // with more, most saves would fail
				return append(t, term.Pair{Key: pick[etf.Atom](g, "x", structKey), Value: g.IntN(3)})
			}
		}
	case string:
		if t[0] >= 'a' {
			return pick[any](g, t, []byte(t))
		}
	case float64:
		return pick[any](g, t, int(t))
	}
	return t
}

func TestMergedStateLoadsAsThePlainEncoding(t *testing.T) {
	encode := func(mode Mode, v any) term.Raw {
		raw, err := mode.Encode(v)
		require.NoError(t, err)
		return raw
	}
	saved := 0
	for seed := range uint64(200) {
		g, state := generator{rand.New(rand.NewPCG(seed, 0))}, new(tree)
		for range 3 {
			g.change(reflect.ValueOf(state).Elem(), 0)
		}
		mode := pick(g, Plain, Elixir)
		decoded, err := term.Decode(encode(pick(g, Plain, mode), state))
		require.NoError(t, err)
		stored := encode(Plain, g.foreign(decoded))
		in := &instance{Codec: Codec{Mode: mode}, t: t, stored: stored}
		state = load[tree](in)
		require.NoError(t, in.trySave(state), "seed %d", seed)
		require.Equal(t, term.Format(stored), term.Format(in.stored), "seed %d: nothing has changed", seed)
		for range 3 {
			g.change(reflect.ValueOf(state).Elem(), 0)
			in.isOlder = g.IntN(10) == 0
			if err := in.trySave(state); err != nil {
				require.Regexp(t, "has moved|no field ID", err, "seed %d", seed)
				state = load[tree](in)
				continue
			}
			saved++
			var want tree
			require.NoError(t, mode.Decode(encode(mode, state), &want))
			require.Equal(t, &want, load[tree](in), "seed %d", seed)
		}
	}
	require.Greater(t, saved, 300)
}

// ownedLine is a line of a newer version. Owner is the Name with which it was stored.
type ownedLine struct {
	Name  string `etf:"s"`
	N     int    `etf:"n"`
	Owner string
}

func ownedLines(t testing.TB, n int) *instance {
	lines := make([]ownedLine, n)
	for i := range lines {
		lines[i] = ownedLine{strconv.Itoa(i), i % 3, strconv.Itoa(i)}
	}
	stored, err := term.Encode(lines)
	require.NoError(t, err)
	return &instance{t: t, stored: stored}
}

func TestUnknownFieldsStayOnTheirElementOrSaveFails(t *testing.T) {
	for seed := range uint64(1000) {
		g := rand.New(rand.NewPCG(seed, 0))
		in := ownedLines(t, 1+g.IntN(6))
		lines := append(*load[[]line](in), line{"new", g.IntN(3)})
		for range g.IntN(3) {
			reflect.Swapper(lines)(g.IntN(len(lines)), g.IntN(len(lines)))
			lines[g.IntN(len(lines))].N = g.IntN(3)
		}
		if err := in.trySave(lines[g.IntN(2):]); err != nil {
			require.ErrorContains(t, err, "[].Owner", "seed %d", seed)
		}
		for _, l := range *load[[]ownedLine](in) {
			require.True(t, l.Owner == l.Name || l.Owner == "" && l.Name == "new", "seed %d: %v", seed, l)
		}
	}
}

func TestSaveOfOwnStateMergesNothing(t *testing.T) {
	in := ownedLines(t, 10)
	state := load[[]ownedLine](in)
	in.save(state)
	require.Zero(t, testing.AllocsPerRun(10, func() { _, _ = in.merge(Change{in.stored, state, in.stored, false}) }))
}

func BenchmarkSave(b *testing.B) {
	for _, n := range []int{1000, 20000} {
		run := func(name string, prepare func(*instance) any, from origin) {
			b.Run(name+"/"+strconv.Itoa(n), func(b *testing.B) {
				in := ownedLines(b, n)
				state := prepare(in)
				b.SetBytes(int64(len(in.stored)))
				for b.Loop() {
					in.origin = from
					in.save(state)
				}
			})
		}
		known := func(in *instance) any { return load[[]ownedLine](in) }
		run("own", known, own)
		run("first", known, inherited)
		run("foreign", func(in *instance) any {
			return append(*load[[]line](in), line{})
		}, merged)
	}
}
