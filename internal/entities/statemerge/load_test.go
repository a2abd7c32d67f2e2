package statemerge

import (
	"errors"
	"reflect"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/term"
)

type migrations = map[uint64]Migration

type shelf struct {
	Lines []line `etf:"lines"`
	Total int    `etf:"total"`
}

func TestLoadFailsRatherThanLoseValue(t *testing.T) {
	for name, c := range map[string]struct {
		stored string
		// same and older are parts of the errors at version 0 and 1, or empty if the load succeeds.
		same, older string
	}{
		"added":              {`#{lines=>[#{s=>"a"}]}`, "", ""},
		"unknown":            {`#{lines=>[],total=>1,x=>1}`, "", "field x would be lost"},
		"unknown in a list":  {`#{lines=>[#{s=>"a",n=>1,x=>1}],total=>1}`, "", "field lines[].x would be lost"},
		"unknown set":        {`#{lines=>[],total=>1,x=>#{<<"a">>=>#{}}}`, "", "field x would be lost"},
		"unknown zeros":      {`#{lines=>[],total=>1,x=>#{a=>0,b=>nil,c=><<>>,d=>[],e=>false,f=>0.0,g=><<"` + zeroTime + `">>}}`, "", ""},
		"tag":                {`#{'__struct__'=>m,total=>1}`, "", ""},
		"other case":         {`#{lines=>[],'Total'=>1}`, "field Total is not in statemerge.shelf, whose field total is not", "field Total"},
		"renamed zero":       {`#{lines=>[],sum=>0}`, "field sum", ""},
		"renamed in a list":  {`#{lines=>[#{s=>"a",m=>1}],total=>1}`, "field lines[].m is not in statemerge.shelf, whose field lines[].n", "field lines[].m"},
		"moved into a list":  {`#{lines=>[#{s=>"a"}],total=>1,n=>1}`, "field n is not", "field n would"},
		"moved out of there": {`#{lines=>[#{s=>"a",n=>1,total=>1}]}`, "field lines[].total", "field lines[].total"},
		"retyped":            {`#{lines=>[],total=>"one"}`, "field Total", "field Total"},
	} {
		t.Run(name, func(t *testing.T) {
			for version, want := range []string{c.same, c.older} {
				codec := Codec{Mode: Elixir}
				err := codec.LoadVersion(parse(t, c.stored), 0, Schema{version: uint64(version)}, new(shelf))
				if want == "" {
					require.NoError(t, err)
					continue
				}
				require.ErrorIs(t, err, term.ErrMisfit)
				require.ErrorContains(t, err, want)
				require.ErrorContains(t, err, "add a migration")
			}
		})
	}
}

func TestMigrationsRunOnceAndInOrder(t *testing.T) {
	runs := 0
	s := NewSchema(4, migrations{
		0: NewMigration(func(c count) (line, error) { runs++; return line{"first", c.N}, nil }),
		2: NewMigration(func(l line) (shelf, error) { return shelf{[]line{l}, l.N}, nil }),
	})
	require.NoError(t, s.Validate(reflect.TypeFor[shelf]()))
	const second = `#{lines=>[#{s=>"a",n=>7}],total=>7}`
	for version, c := range []struct{ stored, want string }{
		{`#{n=>7,x=>0}`, `#{lines=>[#{s=>"first",n=>7}],total=>7}`},
		{`#{s=>"a",n=>7}`, second}, {`#{s=>"a",n=>7}`, second}, {second, second}, {second, second},
	} {
		in, state := open(t, c.stored), new(shelf)
		in.isOlder = version < 4
		for range 2 {
			require.NoError(t, in.LoadVersion(in.stored, uint64(version), s, state))
		}
		in.check(state, c.want)
		require.Nil(t, in.migrated)
	}
	require.Equal(t, 1, runs)
	require.ErrorContains(t, new(Codec).LoadVersion(parse(t, second), 5, s, new(shelf)), "has version 5")
}

func TestFailedMigrationFailsLoadAndSave(t *testing.T) {
	type tagged struct {
		Struct etf.Atom `etf:"__struct__"`
		N      int      `etf:"n"`
	}
	keep := NewMigration(func(c count) (count, error) { return c, nil })
	for want, c := range map[string]struct {
		stored string
		Migration
	}{
		"field x would be lost":          {`#{n=>1,x=>1}`, keep},
		"field __struct__ would be lost": {`#{n=>1,'__struct__'=>m}`, keep},
		"field N":                        {`#{n=>a}`, keep},
		"version 0 failed: no rate":      {`#{n=>1}`, NewMigration(func(c count) (count, error) { return c, errors.New("no rate") })},
		"version 0 panicked: no rate":    {`#{n=>1,'__struct__'=>m}`, NewMigration(func(tagged) (count, error) { panic("no rate") })},
		"cannot encode":                  {`#{n=>1}`, NewMigration(func(count) (chan int, error) { return nil, nil })},
		"the last migration returns":     {`#{n=>1}`, NewMigration(func(count) (line, error) { return line{"a", 1}, nil })},
	} {
		in := open(t, c.stored)
		in.isOlder = true
		require.ErrorContains(t, in.LoadVersion(in.stored, 0, NewSchema(1, migrations{0: c.Migration}), new(count)), want)
		require.ErrorContains(t, in.trySave(count{}), "did not load")
	}
}

func TestCodeWithoutVersionConvertsEarlierType(t *testing.T) {
	in := open(t, `#{n=>1}`)
	require.ErrorIs(t, in.Load(in.stored, new(item)), term.ErrMisfit)
	in.check(item{load[count](in).N}, `#{id=>1}`)
}
