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
	t           testing.TB
	stored      term.Raw
	dropUnknown bool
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

func (in *instance) save(state any) (loss string) {
	loss, err := in.trySave(state)
	require.NoError(in.t, err)
	return loss
}

func (in *instance) trySave(state any) (loss string, _ error) {
	encoded, err := in.Encode(state)
	require.NoError(in.t, err)
	return in.Save(Change{in.stored, state, encoded, in.dropUnknown}, func(raw term.Raw) error {
		if in.limit > 0 && len(raw) > in.limit {
			return status.ErrTooLarge
		}
		in.stored = raw
		return nil
	})
}

// Whether a save reports a loss.
const lossless, lossy = false, true

func (in *instance) check(state any, want string, isLossy bool) {
	in.t.Helper()
	loss := in.save(state)
	require.Equal(in.t, term.Format(parse(in.t, want)), term.Format(in.stored))
	require.Equal(in.t, isLossy, loss != "", loss)
}

// checkSave loads stored as a T, and saves next.
func checkSave[T any](t *testing.T, stored string, next T, want string, isLossy bool) {
	t.Helper()
	in := open(t, stored)
	load[T](in)
	in.check(next, want, isLossy)
}

type count struct {
	N int `etf:"n"`
}

type line struct {
	Name string `etf:"s"`
	N    int    `etf:"n"`
}

func TestSaveKeepsUnknownFields(t *testing.T) {
	checkSave(t, `#{n=>1,x=>1,<<"n">>=>2}`, count{}, `#{n=>0,x=>1,<<"n">>=>2}`, lossless)
	checkSave(t, `#{x=>1}`, count{}, `#{n=>0,x=>1}`, lossless)
	checkSave(t, `#{a=>#{n=>1,x=>1},b=>#{n=>2,x=>2},c=>#{n=>3,x=>3}}`, map[string]*count{"a": {5}, "b": nil},
		`#{a=>#{n=>5,x=>1},b=>[]}`, lossless)
	checkSave(t, `{#{n=>1,x=>1},#{n=>1,x=>2}}`, [2]count{{2}, {1}}, `{#{n=>2,x=>1},#{n=>1,x=>2}}`, lossless)
	checkSave(t, `[#{n=>1,x=>1},#{n=>2,x=>2}]`, [2]count{{2}, {1}}, `[#{n=>2,x=>2},#{n=>1,x=>1}]`, lossless)
	checkSave(t, `[[#{n=>1,x=>1}]]`, [][]count{{{1}, {2}}}, `[[#{n=>1,x=>1},#{n=>2}]]`, lossless)
}

func TestFieldsKeepTheirKeys(t *testing.T) {
	checkSave(t, `#{<<"n">>=>1,<<"x">>=>1}`, count{2}, `#{<<"n">>=>2,<<"x">>=>1}`, lossless)
	checkSave(t, `#{"n"=>1}`, count{2}, `#{"n"=>2}`, lossless)
	checkSave(t, `#{<<"x">>=>1}`, count{2}, `#{n=>2,<<"x">>=>1}`, lossless)
	checkSave(t, `[#{<<"s">>=><<"a">>}]`, []line{{"a", 1}, {"b", 2}},
		`[#{<<"s">>=><<"a">>,<<"n">>=>1},#{<<"s">>=><<"b">>,<<"n">>=>2}]`, lossless)

	in := open(t, `#{n=>1,<<"n">>=>[a],<<"s">>=>"a",<<"x">>=>1}`)
	in.dropUnknown = true
	in.check(load[line](in), `#{n=>1,<<"s">>=>"a"}`, lossless)
}

func TestSaveKeepsForms(t *testing.T) {
	checkSave(t, `[a,<<"b">>,"c",[8364]]`, []string{"a", "x", "y", "€"}, `[a,<<"x">>,"y",[8364]]`, lossless)
	checkSave(t, `#{<<"a">>=>"b"}`, map[string]string{"c": "d"}, `#{<<"c">>=>"d"}`, lossless)
	checkSave(t, `#{'__struct__'=>m}`, line{"a", 1}, `#{'__struct__'=>m,s=><<"a">>,n=>1}`, lossless)
	checkSave(t, `[nil,<<>>,<<>>]`, []*string{new("nil"), new(""), nil}, `[nil,<<>>,[]]`, lossless)
	checkSave(t, `[{1,2}]`, [][2]float64{{1, 3}, {4, 5}}, `[{1,3.0},{4.0,5.0}]`, lossless)
	const stamp = `<<"1970-01-01T00:00:01.000000Z">>`
	checkSave(t, stamp, time.Unix(1, 0).UTC(), stamp, lossless)

	in := open(t, `#{1=>nil,2=>nil,3=>#{s=>"a",n=>nil}}`)
	in.Mode = Elixir
	state := *load[map[int]line](in)
	state[2] = line{"b", 1}
	in.check(state, `#{1=>nil,2=>#{s=><<"b">>,n=>1},3=>#{s=>"a",n=>nil}}`, lossless)
}

func TestListElementsKeepOnlyTheirOwnFields(t *testing.T) {
	const a, b, twin = `#{s=>"a",n=>1,x=>1}`, `#{s=>"b",n=>2,x=>2}`, `#{s=>"a",n=>1,x=>3}`
	for name, c := range map[string]struct {
		stored  string
		next    []line
		want    string
		isLossy bool
	}{
		"removed":         {a + "," + b, []line{{"b", 2}}, b, lossless},
		"reordered":       {a + "," + b, []line{{"b", 2}, {"c", 3}, {"a", 1}}, b + `,#{s=>"c",n=>3},` + a, lossless},
		"all changed":     {a + "," + b, []line{{"a", 2}, {"b", 1}}, `#{s=>"a",n=>2,x=>1},#{s=>"b",n=>1,x=>2}`, lossless},
		"shifted":         {a + "," + b, []line{{}, {"a", 1}, {"b", 3}}, `#{s=>"",n=>0},` + a + `,#{s=>"b",n=>3,x=>2}`, lossless},
		"replaced":        {a + "," + b, []line{{"c", 1}, {"b", 2}}, `#{s=>"c",n=>1},` + b, lossy},
		"queue":           {a + "," + b, []line{{"b", 2}, {"a", 5}}, b + `,#{s=>"a",n=>5}`, lossy},
		"two candidates":  {a, []line{{"a", 2}, {"a", 3}}, `#{s=>"a",n=>2},#{s=>"a",n=>3}`, lossy},
		"equal appended":  {a + "," + twin, []line{{"a", 1}, {"a", 1}, {"a", 1}}, a + "," + twin + `,#{s=>"a",n=>1}`, lossless},
		"equal removed":   {a + "," + twin, []line{{"a", 1}}, `#{s=>"a",n=>1}`, lossy},
		"interchangeable": {a + "," + a, []line{{"a", 1}}, a, lossless},
	} {
		t.Run(name, func(t *testing.T) { checkSave(t, "["+c.stored+"]", c.next, "["+c.want+"]", c.isLossy) })
	}
	type identified struct {
		N  int `etf:"n"`
		ID int `etf:"k"`
	}
	checkSave(t, `[#{k=>1,n=>1,x=>1},#{k=>2,n=>2,x=>2}]`, []*identified{{1, 3}, nil, {9, 2}},
		`[#{k=>3,n=>1},[],#{k=>2,n=>9,x=>2}]`, lossy)
	checkSave(t, `[#{'Sort'=>"a",'Name'=>"b",x=>1}]`, []struct{ Sort, Name string }{{"a", "c"}},
		`[#{'Sort'=>"a",'Name'=>"c"}]`, lossy)
}

func TestSaveDropsWhatTheCodeHasLoaded(t *testing.T) {
	const stored = `[#{s=>"a",n=>1,x=>1}]`
	next := []count{{1}}
	open(t, stored).check(next, `[#{n=>1}]`, lossless) // without a load

	in := open(t, `[#{s=>"a",n=>1}]`)
	load[[]line](in)
	in.check(next, `[#{n=>1}]`, lossless)

	in = open(t, stored)
	load[[]line](in)
	in.check(next, `[#{n=>1}]`, lossy)

	in = open(t, stored)
	require.Error(t, in.Load(in.stored, new(int)))
	load[[]count](in)
	load[[]line](in)
	in.check(next, `[#{n=>1,x=>1}]`, lossless)
	load[any](in)
	in.check(next, `[#{n=>1}]`, lossy)
}

func TestNewVersionDropsUnknownFields(t *testing.T) {
	in := open(t, `[#{'__struct__'=>m,s=><<"a">>,n=>1,x=>1}]`)
	in.dropUnknown = true
	in.check(load[[]line](in), `[#{'__struct__'=>m,s=><<"a">>,n=>1}]`, lossless)
}

func TestSaveDropsNothingToFitTheLimit(t *testing.T) {
	const stored, withoutUnknown = `#{'__struct__'=>m,n=>1,x=>1}`, `#{'__struct__'=>m,n=>1}`
	in := open(t, stored)
	in.limit = len(parse(t, withoutUnknown))
	state := load[count](in)
	_, err := in.trySave(state)
	require.ErrorIs(t, err, status.ErrTooLarge)
	require.ErrorContains(t, err, "raise Version")
	require.Equal(t, parse(t, stored), in.stored)

	in.dropUnknown = true
	in.check(state, withoutUnknown, lossless)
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
		_, err := in.trySave(count{2})
		return in, err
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
	checkSave(t, `#{x=>1}`, struct{ I initialized }{initialized{new("a")}}, `#{x=>1,'I'=><<"a">>}`, lossless)
}
