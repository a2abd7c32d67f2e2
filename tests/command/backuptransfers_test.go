package command

import (
	"bufio"
	"io"
	"math/rand/v2"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// transferBetween moves 1 between two random accounts. An empty account has no key.
func transferBetween(t *testing.T, kv *paxoskv.Store, random *rand.Rand, accounts int) error {
	from := random.IntN(accounts)
	keys := []any{from, (from + 1 + random.IntN(accounts-1)) % accounts}
	return kv.Transact(t.Context(), keys, func(tx *paxoskv.Txn, entries []paxoskv.Entry) error {
		if entries[0].Value == nil {
			return nil
		}
		for i, change := range []int{-1, 1} {
			text, _ := entries[i].Value.(string)
			if balance := len(text) + change; balance == 0 {
				tx.Delete(keys[i])
			} else {
				tx.Set(keys[i], strings.Repeat("x", balance))
			}
		}
		return nil
	})
}

var savedBalance = regexp.MustCompile(`"value":"\\"x+`)

// Transfers also commit while the output of the backup is blocked.
func TestTransfersContinueDuringBackup(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c, _ := cluster.Start(t, 3, cluster.Setup{})
	kv := cluster.JoinAsSpare(t, c)
	const accounts, perCommit = 2000, 100 // their lines exceed the buffer of a pipe
	for first := 0; first < accounts; first += perCommit {
		tx := kv.Txn()
		for i := range perCommit {
			tx.Set(first+i, "x")
		}
		require.NoError(t, tx.Commit(t.Context()))
	}
	cluster.Program(t) // builds it before the load starts
	var transfers atomic.Int64
	var isDone atomic.Bool
	var clients sync.WaitGroup
	defer clients.Wait()
	defer isDone.Store(true)
	for client := range uint64(4) {
		random := rand.New(rand.NewPCG(1, client))
		clients.Go(func() {
			for !isDone.Load() && assert.NoError(t, transferBetween(t, kv, random, accounts)) {
				transfers.Add(1)
			}
		})
	}
	for range 3 {
		backup, errs := commandOnFirst(t, c, "backup")
		pipe, err := backup.StdoutPipe()
		require.NoError(t, err)
		require.NoError(t, backup.Start())
		output := bufio.NewReader(pipe)
		_, err = output.Peek(1)
		require.NoError(t, err)
		before := transfers.Load()
		expect.Eventually(t, "transfers commit", func() bool { return transfers.Load() > before+100 })
		file, err := io.ReadAll(output)
		require.NoError(t, err)
		require.NoError(t, backup.Wait(), errs)
		require.Equal(t, accounts, strings.Count(strings.Join(savedBalance.FindAllString(string(file), -1), ""), "x"))
	}
}
