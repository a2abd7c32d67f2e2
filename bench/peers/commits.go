package main

import (
	"context"

	"github.com/paxoskv/paxoskv"
)

// The transactions that only PaxosKV runs.
const (
	guardedWrite  = "guarded write"
	severalWrites = "commit of three writes"
	commitRace    = "Commit against Update"
	transactRace  = "Transact against Update"
)

// transactionScenarios are grouped by cluster. In a race, the first node runs the transactions, and the second Update.
var transactionScenarios = [][]scenario{
	{manyTransfers, {commitRace, 2, spread, here}, {transactRace, 2, spread, here}},
	{{guardedWrite, 1, atLeader, far}, {severalWrites, 1, atLeader, far}, {commitRace, 2, spread, far}, {transactRace, 2, spread, far}},
	{{guardedWrite, 1, atLeader, farFive}, {severalWrites, 1, atLeader, farFive}},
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
