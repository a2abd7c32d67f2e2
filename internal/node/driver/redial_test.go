package driver

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRedialBacksOffUntilNodeIsConnected(t *testing.T) {
	var r redials
	var dialed []int
	start := time.Now()
	at := func(ms int) time.Time { return start.Add(time.Duration(ms) * time.Millisecond) }
	for ms := 0; ms <= 3500; ms += 50 {
		if len(r.due([]string{"a@host"}, at(ms))) > 0 {
			dialed = append(dialed, ms)
		}
	}
	require.Equal(t, []int{0, 100, 300, 700, 1500, 2500, 3500}, dialed)
	require.Empty(t, r.due(nil, at(3550)))
	require.Equal(t, []string{"a@host"}, r.due([]string{"a@host"}, at(3600)))
}
