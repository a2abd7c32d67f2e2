package statemerge

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/term"
)

func TestRaisedVersionDropsNoZeroWithInformation(t *testing.T) {
	type account struct {
		Name  string `etf:"name"`
		Limit *int   `etf:"limit"`
	}
	for stored, isLost := range map[string]bool{
		`#{limit=>1,x=>#{admin=>#{}}}`:          true,
		`#{limit=>1,x=>#{'EUR'=>0,'USD'=>0}}`:   true,
		`#{limit=>1,x=>#{a=>0,b=>#{c=>false}}}`: true,
		`#{limit=>1,x=>#{a=>0,b=>false}}`:       false,
		`#{limit=>1,x=>#{}}`:                    false,
		`#{x=>0}`:                               true,
		`#{x=>[]}`:                              false,
		`#{x=>false}`:                           false,
		`#{limit=>[],x=>0}`:                     false,
	} {
		for _, mode := range []Mode{Plain, Elixir} {
			err := (&Codec{Mode: mode}).LoadVersion(parse(t, stored), 0, Schema{version: 1}, new(account))
			if isLost {
				require.ErrorContains(t, err, "field x would be lost", stored)
			} else {
				require.NoError(t, err, stored)
			}
		}
	}
}

func TestLoadRoundsNoNumber(t *testing.T) {
	type prices struct{ Net []float32 }
	for _, mode := range []Mode{Plain, Elixir} {
		for _, stored := range []string{`#{'Net'=>[1234567.89]}`, `#{'Net'=>[16777217]}`} {
			err := (&Codec{Mode: mode}).Load(parse(t, stored), new(prices))
			require.ErrorIs(t, err, term.ErrMisfit, stored)
			require.ErrorContains(t, err, "field Net")
		}
		require.NoError(t, (&Codec{Mode: mode}).Load(parse(t, `#{'Net'=>[19.99,0.5,7]}`), new(prices)))
	}
}
