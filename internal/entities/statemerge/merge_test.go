package statemerge

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/term"
)

// instance is a Codec with its stored term.
type instance struct {
	Codec
	t       testing.TB
	stored  term.Raw
	isOlder bool
	// limit is that of the stored term in bytes, unless it is 0.
	limit int
}

func parse(t testing.TB, text string) term.Raw {
	raw, err := term.ParseStrictRaw(text)
	require.NoError(t, err)
	return raw
}

func open(t *testing.T, stored string) *instance { return &instance{t: t, stored: parse(t, stored)} }

func load[T any](in *instance) *T {
	state := new(T)
	require.NoError(in.t, in.Load(in.stored, state))
	return state
}

func (in *instance) save(state any) {
	in.t.Helper()
	require.NoError(in.t, in.trySave(state))
}

func (in *instance) trySave(state any) error {
	encoded, err := in.Encode(state)
	require.NoError(in.t, err)
	return in.Save(Change{in.stored, state, encoded, in.isOlder}, func(raw term.Raw) error {
		if in.limit > 0 && len(raw) > in.limit {
			return status.ErrTooLarge
		}
		in.stored = raw
		return nil
	})
}

func (in *instance) check(state any, want string) {
	in.t.Helper()
	in.save(state)
	require.Equal(in.t, term.Format(parse(in.t, want)), term.Format(in.stored))
}

// checkRefused expects a save that fails with the name of a field, and writes nothing.
func (in *instance) checkRefused(state any, field string) {
	in.t.Helper()
	before := in.stored
	err := in.trySave(state)
	require.ErrorIs(in.t, err, term.ErrBadTerm, "saved %v", term.Format(in.stored))
	require.ErrorContains(in.t, err, "the stored field "+field+" ")
	require.Equal(in.t, before, in.stored)
}

// checkSave loads stored as a T, and saves next.
func checkSave[T any](t *testing.T, stored string, next T, want string) {
	t.Helper()
	in := open(t, stored)
	load[T](in)
	in.check(next, want)
}

// checkRefused loads stored as a T, and fails to save next.
func checkRefused[T any](t *testing.T, stored string, next T, field string) {
	t.Helper()
	in := open(t, stored)
	load[T](in)
	in.checkRefused(next, field)
}

type count struct {
	N int `etf:"n"`
}

type line struct {
	Name string `etf:"s"`
	N    int    `etf:"n"`
}

func TestSaveKeepsUnknownFields(t *testing.T) {
	checkSave(t, `#{n=>1,x=>1,<<"n">>=>2}`, count{}, `#{n=>0,x=>1,<<"n">>=>2}`)
	checkSave(t, `#{}`, count{}, `#{n=>0}`)
	checkSave(t, `#{a=>#{n=>1,x=>1},b=>#{n=>2,x=>2},c=>#{n=>3,x=>3}}`, map[string]*count{"a": {1}, "b": nil},
		`#{a=>#{n=>1,x=>1},b=>[]}`)
	checkSave(t, `{#{n=>1,x=>1},#{n=>1,x=>2}}`, [2]count{{2}, {1}}, `{#{n=>2,x=>1},#{n=>1,x=>2}}`)
	checkSave(t, `[[#{n=>1,x=>1}]]`, [][]count{{{1}, {2}}}, `[[#{n=>1,x=>1},#{n=>2}]]`)
}

func TestFieldsKeepTheirKeys(t *testing.T) {
	checkSave(t, `#{<<"n">>=>1,<<"x">>=>1}`, count{2}, `#{<<"n">>=>2,<<"x">>=>1}`)
	checkSave(t, `#{"n"=>1}`, count{2}, `#{"n"=>2}`)
	checkSave(t, `#{n=>1,<<"x">>=>1}`, count{2}, `#{n=>2,<<"x">>=>1}`)
	checkSave(t, `[#{<<"s">>=><<"a">>}]`, []line{{"a", 1}, {"b", 2}},
		`[#{<<"s">>=><<"a">>,<<"n">>=>1},#{<<"s">>=><<"b">>,<<"n">>=>2}]`)

	in := open(t, `#{n=>1,<<"n">>=>[],<<"s">>=>"a",<<"x">>=>0}`)
	in.isOlder = true
	in.check(load[line](in), `#{n=>1,<<"s">>=>"a"}`)
}

func TestSaveKeepsForms(t *testing.T) {
	checkSave(t, `[a,<<"b">>,"c",[8364]]`, []string{"a", "x", "y", "€"}, `[a,<<"x">>,"y",[8364]]`)
	checkSave(t, `#{<<"a">>=>"b"}`, map[string]string{"c": "d"}, `#{<<"c">>=>"d"}`)
	checkSave(t, `#{'__struct__'=>m}`, line{"a", 1}, `#{'__struct__'=>m,s=><<"a">>,n=>1}`)
	checkSave(t, `[a,<<>>,<<>>]`, []*string{new("a"), new(""), nil}, `[a,<<>>,[]]`)
	checkSave(t, `[{1,2}]`, [][2]float64{{1, 3}, {4, 5}}, `[{1,3.0},{4.0,5.0}]`)
	const stamp = `<<"1970-01-01T00:00:01.000000Z">>`
	checkSave(t, stamp, time.Unix(1, 0).UTC(), stamp)

	in := open(t, `#{1=>nil,2=>nil,3=>#{s=>"a",n=>nil}}`)
	in.Mode = Elixir
	state := *load[map[int]line](in)
	state[2] = line{"b", 1}
	in.check(state, `#{1=>nil,2=>#{s=><<"b">>,n=>1},3=>#{s=>"a",n=>nil}}`)
}

func TestListElementsKeepOnlyTheirOwnFields(t *testing.T) {
	const a, b, twin = `#{s=>"a",n=>1,x=>1}`, `#{s=>"b",n=>2,x=>2}`, `#{s=>"a",n=>1,x=>3}`
	for name, c := range map[string]struct {
		stored string
		next   []line
		// want is empty if the save fails.
		want string
	}{
		"removed":         {a + "," + b, []line{{"b", 2}}, b},
		"inserted":        {a + "," + b, []line{{"a", 1}, {"c", 3}, {"b", 2}}, a + `,#{s=>"c",n=>3},` + b},
		"reordered":       {a + "," + b, []line{{"b", 2}, {"a", 1}}, ""},
		"changed":         {a + "," + b, []line{{"a", 1}, {"b", 1}}, ""},
		"other changed":   {a + `,#{s=>"b",n=>2}`, []line{{"a", 1}, {"b", 1}}, a + `,#{s=>"b",n=>1}`},
		"replaced":        {a + "," + b, []line{{"c", 1}, {"b", 2}}, ""},
		"queue":           {a + "," + b, []line{{"b", 2}, {"a", 5}}, ""},
		"two candidates":  {a, []line{{"a", 2}, {"a", 3}}, ""},
		"equal appended":  {a + "," + twin, []line{{"a", 1}, {"a", 1}, {"a", 1}}, a + "," + twin + `,#{s=>"a",n=>1}`},
		"equal removed":   {a + "," + twin, []line{{"a", 1}}, ""},
		"interchangeable": {a + "," + a, []line{{"a", 1}}, a},
		"tag":             {`#{'__struct__'=>m,s=><<"a">>,n=>1}`, []line{{"b", 2}}, `#{'__struct__'=>m,s=><<"b">>,n=>2}`},
	} {
		t.Run(name, func(t *testing.T) {
			if c.want == "" {
				checkRefused(t, "["+c.stored+"]", c.next, "[].x")
			} else {
				checkSave(t, "["+c.stored+"]", c.next, "["+c.want+"]")
			}
		})
	}
	type identified struct {
		N  int `etf:"n"`
		ID int `etf:"k"`
	}
	const stored = `[#{k=>1,n=>1,x=>1},#{k=>2,n=>2,x=>2}]`
	checkSave(t, stored, []identified{{5, 2}, {6, 1}}, `[#{k=>2,n=>5,x=>2},#{k=>1,n=>6,x=>1}]`)
	checkSave(t, stored, []*identified{{7, 3}, nil, {9, 2}}, `[#{k=>3,n=>7},[],#{k=>2,n=>9,x=>2}]`)
	checkRefused(t, stored, []identified{{1, 3}, {2, 2}}, "[].x") // only its ID has changed
	checkRefused(t, stored, []identified{{7, 0}, {2, 2}}, "[].x")
}

func TestSaveDropsWhatTheCodeHasLoaded(t *testing.T) {
	const stored = `[#{s=>"a",n=>1,x=>1}]`
	next := []count{{1}}
	open(t, stored).checkRefused(next, "[].x") // without a load

	in := open(t, `[#{s=>"a",n=>1}]`)
	load[[]line](in)
	in.check(next, `[#{n=>1}]`)

	in = open(t, stored)
	load[[]line](in)
	in.checkRefused(next, "[].x")

	in = open(t, stored)
	require.Error(t, in.Load(in.stored, new(int)))
	require.ErrorContains(t, in.trySave(1), "did not load")
	load[[]count](in)
	load[[]line](in)
	in.check(next, `[#{n=>1,x=>1}]`)
	load[any](in)
	in.checkRefused(next, "[].x")
}

func TestNewVersionDropsUnknownZeros(t *testing.T) {
	in := open(t, `[#{'__struct__'=>m,s=><<"a">>,n=>1,x=>0}]`)
	in.isOlder = true
	in.check(load[[]line](in), `[#{'__struct__'=>m,s=><<"a">>,n=>1}]`)
}

func TestSaveDropsNothingToFitTheLimit(t *testing.T) {
	const stored, withoutUnknown = `#{'__struct__'=>m,n=>1,x=>0}`, `#{'__struct__'=>m,n=>1}`
	in := open(t, stored)
	in.limit = len(parse(t, withoutUnknown))
	state := load[count](in)
	err := in.trySave(state)
	require.ErrorIs(t, err, status.ErrTooLarge)
	require.ErrorContains(t, err, "raise Version")
	require.Equal(t, parse(t, stored), in.stored)

	in.isOlder = true
	in.check(state, withoutUnknown)
}

func TestSaveDropsNothingAfterFailedMerge(t *testing.T) {
	type loose struct {
		N any `etf:"n"`
	}
	saveAsBothTypes := func(stored string) (*instance, error) {
		in := open(t, stored)
		load[count](in)
		load[loose](in)
		in.save(loose{"no number"})
		return in, in.trySave(count{2})
	}
	in, err := saveAsBothTypes(`#{n=>1,x=>1}`)
	require.ErrorIs(t, err, term.ErrBadTerm)
	require.Equal(t, `#{n => "no number",x => 1}`, term.Format(in.stored))

	in, err = saveAsBothTypes(`#{<<"n">>=>1}`)
	require.NoError(t, err, "there is no field to keep")
	require.Equal(t, `#{n => 2}`, term.Format(in.stored))
}

// initialized cannot be encoded while it is zero.
type initialized struct{ text *string }

func (i initialized) MarshalText() ([]byte, error) { return []byte(*i.text), nil }

func (i *initialized) UnmarshalText(b []byte) error {
	i.text = new(string(b))
	return nil
}

func TestPreviousStateNeedsNoEncoding(t *testing.T) {
	checkSave(t, `#{}`, struct{ I initialized }{initialized{new("a")}}, `#{'I'=><<"a">>}`)
}
