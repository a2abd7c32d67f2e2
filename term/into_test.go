package term_test

import (
	"math/big"
	"net/netip"
	"reflect"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/term"
)

type place struct {
	Host  string `etf:"host"`
	Ports []uint16
	Next  *place
	Notes map[string]any
}

func TestDecodeIntoRestoresOriginalType(t *testing.T) {
	p := place{Host: "a", Ports: []uint16{80, 8080}, Next: &place{Host: "b", Ports: []uint16{}, Notes: map[string]any{}},
		Notes: map[string]any{"n": 1}}
	for name, v := range map[string]any{
		"struct": p, "int": 7, "int8": int8(-7), "uint64": uint64(1) << 63, "float32": float32(1.5), "bool": true,
		"string": "text", "bytes": []byte("text"), "no string": "", "atom": etf.Atom("a"), "array": [2]string{"a", "b"},
		"map": map[int]string{1: "a"}, "big": new(big.Int).Lsh(big.NewInt(1), 100), "pid": etf.Pid{Node: "n@h", ID: 7, Creation: 3},
		"time": time.Date(2026, 12, 24, 8, 0, 0, 5, time.UTC), "times": map[string][]time.Time{"a": {time.Unix(7, 0).UTC()}},
		"address": netip.MustParseAddrPort("[::1]:9000"),
	} {
		t.Run(name, func(t *testing.T) {
			raw, err := term.Encode(v)
			require.NoError(t, err)
			back := reflect.New(reflect.TypeOf(v))
			require.NoError(t, term.DecodeInto(raw, back.Interface()))
			require.Equal(t, v, back.Elem().Interface())
		})
	}
}

func TestDecodeIntoConvertsOnlyToFittingTypes(t *testing.T) {
	raw := func(text string) term.Raw {
		v, err := term.Parse(text)
		require.NoError(t, err)
		b, err := term.Encode(v)
		require.NoError(t, err)
		return b
	}
	var (
		s    string
		f    float64
		u    uint8
		list []string
		a    any
	)
	for text, into := range map[string]any{"atom": &s, `<<"text">>`: &s, `"text"`: &s, "[8364]": &s, "7": &f,
		"{<<1>>, b}": &list, "#{1 => 2}": &a} {
		require.NoError(t, term.DecodeInto(raw(text), into), text)
	}
	require.Equal(t, 7.0, f)
	require.Equal(t, []string{"\x01", "b"}, list)
	for text, into := range map[string]any{"256": &u, "-1": &u, "1.5": &u, "{a}": &s, "[a]": &s, "<<1:1>>": &s, "7": &list,
		"a": &[1]int{}, "[1,2]": &[1]int{}, "b": &struct{}{}, "#{host => 1}": &place{}, "c": place{}, `<<"today">>`: &time.Time{}} {
		require.ErrorIs(t, term.DecodeInto(raw(text), into), term.ErrMisfit, text)
	}
}
