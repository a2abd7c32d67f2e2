package budget

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

func TestSetReportsRefusalUntilItIsOld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refused := make(map[string]status.Budget)
		s := Set{OnRefusal: func(client string, state status.Budget) { refused[client] = state }}
		reported := func() []status.Budget {
			var r status.Report
			s.Report(&r)
			return r.Budgets
		}
		s.Add(OfCount("unused", 4, ""))
		b, shop := s.Add(OfCount("watches", 4, "")), Client{Name: "shop", Clients: 2}
		held, err := b.Try(shop, 4)
		require.NoError(t, err)
		_, err = b.Try(shop, 1)
		require.ErrorIs(t, err, status.ErrBusy)
		held.Release()

		exhausted := status.Budget{Name: "watches", Used: 4, Limit: 4, Token: "shop", TokenUsed: 4, Refusals: 1}
		require.Equal(t, map[string]status.Budget{"shop": exhausted}, refused)
		require.Equal(t, []status.Budget{exhausted}, reported())
		time.Sleep(refusalMemory + time.Second) // the time is simulated
		require.Empty(t, reported())
	})
}
