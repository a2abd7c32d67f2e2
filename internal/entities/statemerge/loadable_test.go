package statemerge

import (
	"math/big"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/term"
)

type (
	// These types cannot decode their encodings.
	writeOnly     int
	writeOnlyText struct{ _ int }
	// chain recurs before the field that cannot be loaded.
	chain struct {
		Next []chain
		Wait interface{ Hours() float64 }
	}
)

func (*writeOnly) MarshalETF() ([]byte, error)     { return nil, nil }
func (writeOnlyText) MarshalText() ([]byte, error) { return nil, nil }

func discard(term.Raw) error { return nil }

// nest returns v inside a random container.
func (g generator) nest(v reflect.Value) reflect.Value {
	t := v.Type()
	switch g.IntN(5) {
	case 0:
		return reflect.Append(reflect.Zero(reflect.SliceOf(t)), v, reflect.Zero(t))
	case 1:
		pointer := reflect.New(t)
		pointer.Elem().Set(v)
		return pointer
	case 2:
		s := reflect.New(reflect.StructOf([]reflect.StructField{{Name: "F", Type: t}})).Elem()
		s.Field(0).Set(v)
		return s
	}
	key := reflect.ValueOf(1)
	if v.Comparable() {
		key = pick(g, key, v)
	}
	m := reflect.MakeMap(reflect.MapOf(key.Type(), t))
	m.SetMapIndex(key, v)
	m.SetMapIndex(reflect.Zero(key.Type()), v)
	return m
}

func TestSaveRefusesExactlyWhatDoesNotLoad(t *testing.T) {
	leaves := []any{
		true, 300, uint64(1 << 63), float32(0.1), "", "\xff", digest{1}, []byte{1}, big.NewInt(1), etf.Pid{},
		etf.Atom("nil"), etf.Atom("true"), etf.String("a"), []any{nil, writeOnlyText{}}, line{}, (*line)(nil),
		writeOnly(1), writeOnlyText{}, chain{}, chain{Wait: time.Hour}, termfmt.Text{Value: 1},
		map[*any]int{nil: 1, new(any(etf.List{})): 2}, time.Unix(-1<<36, 0), time.Unix(1<<38, 0),
	}
	for _, offset := range []int{0, -30, 3601, 24*3600 - 1, 24 * 3600, -100 * 3600} {
		leaves = append(leaves, time.Unix(1e9, 1).In(time.FixedZone("", offset)))
	}
	proven, refused := 0, 0
	for seed := range uint64(5000) {
		g := generator{rand.New(rand.NewPCG(seed, 0))}
		v := reflect.ValueOf(pick(g, leaves...))
		for range g.IntN(3) {
			v = g.nest(v)
		}
		loaded := v.Type()
		if v.Kind() == reflect.Pointer {
			loaded = pick(g, loaded, loaded.Elem())
		}
		c, state, target := Codec{Mode: pick(g, Plain, Elixir)}, v.Interface(), reflect.New(loaded).Interface()
		encoded, err := c.Encode(state)
		if err != nil {
			continue
		}
		require.NoError(t, c.Load(nil, target))
		err = c.Save(Change{State: state, Encoded: encoded}, discard)
		require.Equal(t, c.Decode(encoded, target) == nil, err == nil, "seed %d: %#v", seed, state)
		if err != nil {
			refused++
		} else if provablyLoads(state, loaded) {
			proven++
		}
	}
	require.Greater(t, proven, 2000)
	require.Greater(t, refused, 300)
}

func TestSaveOfOrdinaryTypeDecodesNothing(t *testing.T) {
	type account struct {
		Lines  map[string][]line
		Opened time.Time
		Parent *account
		Note   any
	}
	var c Codec
	state := &account{Lines: map[string][]line{"a": {{}}}}
	require.NoError(t, c.Load(nil, state))
	encoded, err := c.Encode(state)
	require.NoError(t, err)
	require.Zero(t, testing.AllocsPerRun(10, func() { err = c.Save(Change{State: state, Encoded: encoded}, discard) }))
	require.NoError(t, err)
}
