package budget

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func TestBudgetAdmitsWhatFits(t *testing.T) {
	const mib = 1 << 20
	b := OfBytes("bodies", 8*mib)
	only := Client{Name: "only", Clients: 2}
	oversized, err := b.Reserve(t.Context(), 0, only, 100*mib)
	require.NoError(t, err, "a claim above the limit is possible")
	_, err = b.Reserve(t.Context(), 0, only, 100*mib)
	require.ErrorIs(t, err, status.ErrBusy, "but only one at a time")

	granted := make(chan *Claim)
	go func() {
		c, _ := b.Reserve(t.Context(), expect.Timeout, only, 4*mib)
		granted <- c
	}()
	expect.Eventually(t, "the wait", func() bool { return b.Waiting() == 1 })
	small, err := b.Try(only, 2*mib)
	require.NoError(t, err, "it overtakes the claim that waits")
	require.ErrorIs(t, small.Grow(2*mib+1), status.ErrBusy)
	_, err = b.Try(only, FreeBytes)
	require.NoError(t, err)

	oversized.Settle(2 * mib)
	waited := expect.Receive(t, "the grant", granted)
	require.Equal(t, 8*mib, b.used)
	for _, c := range []*Claim{oversized, small, waited, waited} {
		c.Release()
	}
	require.Zero(t, b.used)
}

func TestShareIsGuaranteedAndTotalIsBounded(t *testing.T) {
	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 0))
		b, clients := &Budget{limit: 96 << 20, isCount: seed%2 == 0}, 2+r.IntN(30)
		size, bound := func() int { return 1 << (15 + r.IntN(13)) }, 3
		if b.isCount {
			b.limit, size, bound = 16, func() int { return 1 }, 2
		}
		var held []*Claim
		for range 1000 {
			if len(held) > 0 && r.IntN(4) == 0 {
				i := r.IntN(len(held))
				held[i].Release()
				held = slices.Delete(held, i, i+1)
			}
			by, n := Client{Name: fmt.Sprint(r.IntN(1 + r.IntN(clients))), Clients: clients}, size()
			fits := b.Usages()[by.Name].Used+b.charge(n) <= b.limit/clients || b.used+b.charge(n) <= b.limit
			c, err := b.Try(by, n)
			require.True(t, err == nil || !fits, "seed %d: %v", seed, err)
			require.LessOrEqual(t, b.used, bound*b.limit, "seed %d", seed)
			held = append(held, c)
		}
		for _, c := range held {
			c.Release()
		}
		require.Zero(t, b.used)
	}
}
