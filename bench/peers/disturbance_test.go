package main

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyStolenTimeSelectsAnAttempt(t *testing.T) {
	fast, slow := figures{rate: 9}, figures{rate: 1}
	for name, c := range map[string]struct {
		attempts     []attempt
		chosen, made int
	}{
		"the first valid one": {[]attempt{{fast, 0.3, nil}, {slow, 0.01, nil}, {fast, 0, nil}}, 1, 2},
		"the least disturbed": {[]attempt{{fast, 0.3, nil}, {slow, 0.1, nil}, {fast, 0.2, nil}}, 1, 3},
		"a failure":           {[]attempt{{fast, 0.3, nil}, {slow, 0.4, errors.New("timeout")}, {fast, 0, nil}}, 1, 2},
	} {
		made := 0
		got := leastDisturbed(len(c.attempts), func() attempt { made++; return c.attempts[made-1] })
		require.Equal(t, c.attempts[c.chosen], got, name)
		require.Equal(t, c.made, made, name)
	}
}
