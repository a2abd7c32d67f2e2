package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/paxoskv/paxoskv"
)

// The transactions that only PaxosKV runs.
const (
	guardedWrite  = "guarded write"
	severalWrites = "commit of three writes"
	commitRace    = "Commit against Update"
	transactRace  = "Transact against Update"
	abandoned     = "Get after a node is killed during transfers"
)

var (
	farGuardedWrite  = scenario{guardedWrite, 1, atLeader, far}
	farSeveralWrites = scenario{severalWrites, 1, atLeader, far}
	abandonedKeys    = scenario{abandoned, 1, atFollower, here}
)

func transactionBudgets() []budget {
	return []budget{
		{"transfers/s, 64 clients", manyTransfers, rate, &manyTransfers, 1.5, etcdName},
		{"guarded write at 50 ms RTT, median ms", farGuardedWrite, p50ms, nil, 160, ""},
		{"commit of three writes at 50 ms RTT, median ms", farSeveralWrites, p50ms, nil, 215, ""},
		{"longest get of a key that a killed node has locked, ms", abandonedKeys, longest, nil, 500, ""},
	}
}

// transactionScenarios are grouped by cluster. In a race, the first node runs the transactions, and
// the second Update.
var transactionScenarios = [][]scenario{
	{manyTransfers, {commitRace, 2, spread, here}, {transactRace, 2, spread, here}},
	{farGuardedWrite, farSeveralWrites, {commitRace, 2, spread, far}, {transactRace, 2, spread, far}},
	{{guardedWrite, 1, atLeader, farFive}, {severalWrites, 1, atLeader, farFive}},
	{abandonedKeys},
}

func (s scenario) races() bool { return s.operation == commitRace || s.operation == transactRace }

// commitStep returns the step of a client on the node with that number.
func (l load) commitStep(ctx context.Context, n *paxosNode, number int, value string) (step, error) {
	kv := paxoskv.Default()
	switch {
	case l.Operation == guardedWrite:
		lock, err := kv.Lock(ctx, l.account(0))
		return timedStep(func() error { return kv.Txn().IfHeld(l.account(0), lock.Token).Set(l.Name, value).Commit(ctx) }), err
	case l.Operation == severalWrites:
		return timedStep(func() error {
			return kv.Txn().Set(l.account(0), value).Set(l.account(1), value).Set(l.account(2), value).Commit(ctx)
		}), nil
	case number > 0:
		return timedStep(func() error { return n.Increment(ctx, l.Name) }), nil
	case l.Operation == commitRace:
		return timedStep(func() error { return kv.Txn().Set(l.Name, value).Set(l.account(0), value).Commit(ctx) }), nil
	}
	return timedStep(func() error { return n.Transfer(ctx, l.account(0), l.Name) }), nil
}

// readAbandoned kills a node that is running transfers, and then reads all accounts on another one.
func (c *cluster) readAbandoned(each time.Duration) (figures, error) {
	l := load{Operation: transfer, Clients: manyTransfers.clients, For: patience, Name: "abandoned"}
	go func() { _, _ = c.ask(0, order{Load: &l}, patience) }() // it fails with the kill
	time.Sleep(each)
	c.kill(0)
	times, sum := make(histogram), 0
	for i := range accounts {
		began := time.Now()
		a, err := c.ask(1, order{Call: "Get", Key: l.account(i)}, patience)
		if err != nil {
			return figures{}, err
		}
		times.add(time.Since(began), 1)
		balance, _ := strconv.Atoi(a.Value) // zero without a value
		sum += balance
	}
	switch {
	case sum != 0:
		return figures{}, fmt.Errorf("the sum of the accounts is %d", sum)
	case times.quantile(1) < 100*time.Millisecond:
		return figures{}, errors.New("no get has waited, so the killed node had no undecided transaction")
	}
	return newFigures(measured{Times: times}), nil
}
