package containers

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The queue shrinks even if it is never empty.
func TestQueueShrinksAfterBurst(t *testing.T) {
	var q Queue[int]
	in, out := 0, 0
	pop := func() {
		if *q.First() != out || q.Pop() != out {
			t.Fatal("out of order")
		}
		out++
	}
	for range 3 {
		for range 100_000 {
			q.Push(in, in+1)
			in += 2
			pop()
		}
		for q.Len() > 10 {
			pop()
		}
		require.LessOrEqual(t, q.Cap(), 8*MinCapacity)
	}
	for !q.Empty() {
		pop()
	}
	require.Equal(t, in, out)
}
