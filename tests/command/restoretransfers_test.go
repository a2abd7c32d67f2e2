package command

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// bank is a Go host of accounts in a new cluster.
type bank struct {
	t    *testing.T
	c    *cluster.Cluster
	node node.Node
	kind *entity.Type[int]
	// transfer moves 10 to the account that it names, and returns the sender's balance.
	transfer entity.Method[string, int]
	balance  entity.Method[bool, int]
	// isClosed makes the messages fail, so that they stay pending.
	isClosed atomic.Bool
}

func newBank(t *testing.T) *bank {
	b := &bank{t: t, kind: &entity.Type[int]{Kind: entity.Kind{Name: "accounts"}, Repeatable: true}}
	b.c, _ = cluster.Start(t, 3, cluster.Setup{EPMD: true})
	deposit := entity.Handle(b.kind, "deposit", func(balance *int, _ *entity.Context, amount int) (bool, error) {
		if b.isClosed.Load() {
			return false, errors.New("the bank is closed")
		}
		*balance += amount
		return true, nil
	})
	b.transfer = entity.Handle(b.kind, "transfer", func(balance *int, c *entity.Context, to string) (int, error) {
		*balance -= 10
		deposit.Post(c, to, 4)
		deposit.Post(c, to, 6)
		return *balance, nil
	})
	b.balance = entity.Handle(b.kind, "balance", func(balance *int, _ *entity.Context, _ bool) (int, error) { return *balance, nil })
	return b
}

func (b *bank) startHost() {
	b.node = startGoSpare(b.t, b.c)
	_, err := b.node.Spawn("", gen.ProcessOptions{}, apptest.Supervisor(b.kind.Host()))
	require.NoError(b.t, err)
	expect.Eventually(b.t, "the host serves", func() bool { return len(b.kind.Hosts(b.node)) == 1 })
}

// payBob makes a keyed call to Ann's account, and returns its reply.
func (b *bank) payBob(key entity.Key) int {
	ctx, cancel := context.WithTimeout(b.t.Context(), expect.Timeout)
	defer cancel()
	balance, err := b.transfer.OnceAs(ctx, b.node, "ann", "bob", key)
	require.NoError(b.t, err)
	return balance
}

// awaitMessages waits until the list of the pending messages passes a test.
func (b *bank) awaitMessages(what string, test func(table string) bool) {
	expect.Eventually(b.t, what, func() (bool, any) {
		table := cluster.OnFirst(b.t, b.c, 0, "", "entity", "accounts", "--messages")
		return test(table), table
	})
}

// requireBalances checks the accounts once all messages have ended.
func (b *bank) requireBalances(ann, bob int) {
	b.awaitMessages("no message is pending", func(table string) bool { return table == "" })
	for id, want := range map[string]int{"ann": ann, "bob": bob} {
		got, err := b.balance(apptest.Context(b.t), b.node, id, true)
		require.NoError(b.t, err)
		require.Equal(b.t, want, got, id)
	}
}

func TestRestoredMessagesAndKeyedCallsTakeEffectOnce(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	until := time.Now().Add(30 * time.Minute)
	handled, pending := entity.Key{ID: "handled", Until: until}, entity.Key{ID: "pending", Until: until}
	old := newBank(t)
	old.startHost()
	require.Equal(t, -10, old.payBob(handled))
	old.requireBalances(-10, 10)
	old.isClosed.Store(true)
	require.Equal(t, -20, old.payBob(pending))
	old.awaitMessages("a deposit fails", func(table string) bool { return strings.Contains(table, "the bank is closed") })
	file := cluster.OnFirst(t, old.c, 0, "", "backup")

	restored := newBank(t)
	cluster.OnFirst(t, restored.c, 0, file, "restore")
	restored.startHost()
	require.Equal(t, -10, restored.payBob(handled))
	require.Equal(t, -20, restored.payBob(pending))
	restored.requireBalances(-20, 20)

	require.Contains(t, cluster.OnFirst(t, restored.c, 6, file, "restore"), "(messages: 2, receipts: 0)")
	restored.requireBalances(-20, 20)
}
