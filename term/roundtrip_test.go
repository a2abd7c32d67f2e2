package term_test

import (
	"errors"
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

func TestGeneratedTypesDecodeIntoThemselves(t *testing.T) {
	const seeds = 5000
	accepted := 0
	for seed := range uint64(seeds) {
		g := generator{rand.New(rand.NewPCG(seed, 0))}
		v := g.value(g.newType(3))
		for _, c := range []comparison{{text: false}, {text: true}} {
			raw, err := c.encode(v)
			if errors.Is(err, term.ErrDuplicateKey) {
				continue
			}
			require.NoError(t, err, "seed %d", seed)
			accepted++
			back := reflect.New(v.Type())
			require.NoError(t, term.DecodeInto(raw, back.Interface()), "seed %d, %+v: %#v", seed, c, v)
			require.True(t, c.same(v, back.Elem()), "seed %d, %+v:\n%#v\n%#v", seed, c, v, back.Elem())
		}
	}
	require.Greater(t, accepted, 2*seeds*9/10, "too few values were checked")
}

// comparison compares a value with its decoded copy, up to the differences that DecodeInto lists.
type comparison struct{ text bool }

func (c comparison) encode(v reflect.Value) ([]byte, error) {
	if c.text {
		return term.Encode(termfmt.Text{Value: v.Interface()})
	}
	return term.Encode(v.Interface())
}

func (c comparison) sameTerm(want reflect.Value, got any) bool {
	raw, err := c.encode(want)
	return err == nil && term.Format(term.Raw(raw)) == term.Format(got)
}

func (c comparison) same(want, got reflect.Value) bool {
	switch want.Interface().(type) {
	case big.Int, etf.ListImproper:
		return c.sameTerm(want, got.Interface())
	}
	switch want.Kind() {
	case reflect.Interface:
		return c.sameTerm(want, got.Interface())
	case reflect.Pointer:
		if got.IsNil() {
			return c.sameTerm(want, nil)
		}
		return !want.IsNil() && c.same(want.Elem(), got.Elem())
	case reflect.Slice, reflect.Array:
		for i := range min(want.Len(), got.Len()) {
			if !c.same(want.Index(i), got.Index(i)) {
				return false
			}
		}
		return want.Len() == got.Len()
	case reflect.Map:
		for key, value := range want.Seq2() {
			if !c.hasPair(got, key, value) {
				return false
			}
		}
		return want.Len() == got.Len()
	case reflect.Struct:
		for i := range want.NumField() {
			if !want.Field(i).CanInterface() {
				return want.Equal(got)
			}
			if !c.same(want.Field(i), got.Field(i)) {
				return false
			}
		}
		return true
	}
	return want.Equal(got)
}

func (c comparison) hasPair(m, key, value reflect.Value) bool {
	for k, v := range m.Seq2() {
		if c.same(key, k) && c.same(value, v) {
			return true
		}
	}
	return false
}

func TestDeepestAcceptedValuesDecode(t *testing.T) {
	for _, leaf := range samples {
		v := leaf
		for range term.MaxDepth - 5 {
			v = []any{v}
		}
		raw, err := term.Encode(v)
		require.NoError(t, err)
		for err == nil {
			require.NoError(t, term.DecodeInto(raw, new([]any)), "%#v", leaf)
			v = []any{v}
			raw, err = term.Encode(v)
		}
		require.ErrorIs(t, err, term.ErrTooDeep)
	}
}

type writeOnly struct{ text string }

func (w writeOnly) MarshalText() ([]byte, error) { return []byte(w.text), nil }

// Erlang and other Go types can read these values, so Encode must accept them.
func TestOneWayValuesNameWhatTheirTypeLacks(t *testing.T) {
	for cause, v := range map[string]any{
		"concrete type": struct{ Wait interface{ Hours() float64 } }{time.Hour},
		"UnmarshalText": writeOnly{"a"},
		"panicked":      struct{ *sealed }{&sealed{"a"}},
	} {
		raw, err := term.Encode(v)
		require.NoError(t, err)
		err = term.DecodeInto(raw, reflect.New(reflect.TypeOf(v)).Interface())
		require.ErrorIs(t, err, term.ErrMisfit)
		require.ErrorContains(t, err, cause)
	}
}

// dated has a field that its text omits and UnmarshalText restores.
type dated struct {
	time.Time
	Century int
	_       int
}

func (d *dated) UnmarshalText(b []byte) error {
	err := d.Time.UnmarshalText(b)
	d.Century = d.Year() / 100
	return err
}

func TestPromotedMarshalerDropsNoField(t *testing.T) {
	type event struct {
		time.Time
		Note string
		_    int
	}
	type labeled struct {
		Quoted
		Note string
	}
	for _, v := range []any{event{Note: "a"}, &event{Note: "a"}, labeled{"a", "b"}, &labeled{"a", "b"}} {
		_, err := term.Encode(v)
		require.ErrorIs(t, err, term.ErrBadTerm, "%T", v)
		require.ErrorContains(t, err, "omits the field Note")
	}
	for _, v := range []any{event{}, labeled{Quoted: "a"}, dated{Time: time.Unix(1e9, 0), Century: 20}} {
		_, err := term.Encode(v)
		require.NoError(t, err)
	}
}

func TestDecodeIntoDropsNoMapKey(t *testing.T) {
	raw, err := term.Encode(etf.Map{"a": 1, etf.Atom("a"): 2})
	require.NoError(t, err)
	require.ErrorIs(t, term.DecodeInto(raw, new(map[string]int)), term.ErrMisfit)
}
