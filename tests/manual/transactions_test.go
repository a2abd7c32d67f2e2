package manual_test

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
)

func guardedExample(ctx context.Context, kv *paxoskv.Store) error {
	return kv.Campaign(ctx, "leader", func(ctx context.Context, token uint64) error {
		return kv.Txn().IfHeld("leader", token).Set("state", 42).Commit(ctx)
	})
}

func transferExample(ctx context.Context, kv *paxoskv.Store) error {
	keys := []any{"alice", "bob"}
	return kv.Transact(ctx, keys, func(tx *paxoskv.Txn, accounts []paxoskv.Entry) error {
		var alice, bob int
		if err := errors.Join(accounts[0].Decode(&alice), accounts[1].Decode(&bob)); err != nil {
			return err
		}
		if alice < 10 {
			return errors.New("insufficient funds")
		}
		tx.Set("alice", alice-10).Set("bob", bob+10)
		return nil
	})
}

func receiptExample(ctx context.Context, kv *paxoskv.Store) error {
	receipt, until := "receipt "+rand.Text(), paxoskv.Until(time.Now().Add(time.Hour))
	attempt, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	tx := kv.Txn().Delete("queued").Set("running", 7).Create(receipt, "committed", until)
	err := tx.Commit(attempt)
	if !errors.Is(err, paxoskv.ErrIndeterminate) {
		return err
	}
	e, err := kv.Put(ctx, receipt, "aborted", until)
	if err == nil && e.Value == "aborted" {
		err = errors.New("the transaction has not committed, and never will")
	}
	return err
}

// The bodies of the functions above are the code blocks of the page.
func TestTransactionExamples(t *testing.T) {
	source, err := os.ReadFile("transactions_test.go")
	require.NoError(t, err)
	examples := regexp.MustCompile(`(?ms)^func \w+Example\(.*?{(\n.*?)^}`).FindAllStringSubmatch(string(source), -1)
	require.Len(t, examples, 3)
	for _, m := range examples {
		require.Contains(t, pages(t)["docs/guides/transactions.md"], "```go"+strings.ReplaceAll(m[1], "\n\t", "\n")+"```")
	}

	kv, ctx := apptest.Cluster(t, 1).Store(0), t.Context()
	require.NoError(t, kv.Txn().Set("alice", 15).Set("bob", 0).Commit(ctx))
	require.NoError(t, guardedExample(ctx, kv))
	require.NoError(t, transferExample(ctx, kv))
	require.EqualError(t, transferExample(ctx, kv), "insufficient funds")
	require.NoError(t, receiptExample(ctx, kv))
	for key, want := range map[string]int{"state": 42, "alice": 5, "bob": 10, "running": 7} {
		got, err := paxoskv.As[int](kv.Get(ctx, key))
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}
