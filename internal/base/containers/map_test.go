package containers

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMapShrinksAfterBurst(t *testing.T) {
	var m Map[int, int]
	for i := range 100_000 {
		m.Set(i, i)
	}
	for i := range 99_990 {
		m.Delete(i)
	}
	require.Len(t, m.Items, 10)
	require.Equal(t, 99_995, m.Items[99_995])
	require.LessOrEqual(t, m.Cap(), MinCapacity)
}
