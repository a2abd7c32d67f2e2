package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/paxoskv/paxoskv"
)

const transfer = "transfer among 1,000 accounts"

// accounts is the number of accounts. Each starts without a value, which is a balance of zero.
const accounts = 1000

var manyTransfers = scenario{transfer, 64, atLeader, here}

// A transferringNode is a node of a store with transactions.
type transferringNode interface {
	// Transfer atomically moves one unit between two decimal balances, and repeats after a
	// conflict.
	Transfer(ctx context.Context, from, to string) error
}

func (l load) account(i int) string { return l.Name + "/" + strconv.Itoa(i%accounts) }

// transferStep returns the step of a client that transfers between two random accounts.
func (l load) transferStep(ctx context.Context, n transferringNode) step {
	return timedStep(func() error {
		from := rand.N(accounts)
		return n.Transfer(ctx, l.account(from), l.account(from+1+rand.N(accounts-1)))
	})
}

// timedStep returns a step that records the latency of call.
func timedStep(call func() error) step {
	return func(_ int, times histogram) error {
		began := time.Now()
		err := call()
		times.add(time.Since(began), 1)
		return err
	}
}

// checkBalances verifies that balances have been written, and that their sum is still zero.
func (l load) checkBalances(ctx context.Context, n node) error {
	sum, written := 0, 0
	for i := range accounts {
		balance, err := n.Get(ctx, l.account(i))
		if err != nil {
			return err
		}
		if balance != "" {
			units, _ := strconv.Atoi(balance)
			sum, written = sum+units, written+1
		}
	}
	if sum != 0 || written == 0 {
		return fmt.Errorf("%d accounts have a balance, and their sum is %d", written, sum)
	}
	return nil
}

// plus adds to a decimal balance. Any other value is zero.
func plus(balance any, units int) string {
	s, _ := balance.(string)
	n, _ := strconv.Atoi(s)
	return strconv.Itoa(n + units)
}

func (n *paxosNode) Transfer(ctx context.Context, from, to string) error {
	return paxoskv.Default().Transact(ctx, []any{from, to}, func(tx *paxoskv.Txn, e []paxoskv.Entry) error {
		tx.Set(from, plus(e[0].Value, -1)).Set(to, plus(e[1].Value, 1))
		return nil
	})
}

// Transfer reads both accounts in one request. A commit that conflicts returns their current
// values.
func (n *etcdNode) Transfer(ctx context.Context, from, to string) error {
	gets := []clientv3.Op{clientv3.OpGet(from), clientv3.OpGet(to)}
	done, err := n.client.Txn(ctx).Then(gets...).Commit()
	for err == nil {
		var unchanged []clientv3.Cmp
		var puts []clientv3.Op
		for i, key := range []string{from, to} {
			balance, revision := "", int64(0)
			if found := done.Responses[i].GetResponseRange().Kvs; len(found) > 0 {
				balance, revision = string(found[0].Value), found[0].ModRevision
			}
			unchanged = append(unchanged, clientv3.Compare(clientv3.ModRevision(key), "=", revision))
			puts = append(puts, clientv3.OpPut(key, plus(balance, 2*i-1)))
		}
		done, err = n.client.Txn(ctx).If(unchanged...).Then(puts...).Else(gets...).Commit()
		if err == nil && done.Succeeded {
			break
		}
	}
	return err
}
