package entity_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/entity"
)

type account struct{ Balance int }

var (
	accounts = &entity.Type[account]{Kind: entity.Kind{Name: "accounts", Idle: time.Minute}}
	book     = entity.Handle(accounts, "book", (*account).book)
)

const errOverdrawn = entity.Error("overdrawn")

func (a *account) book(_ *entity.Context, amount int) (int, error) {
	a.Balance += amount
	if a.Balance < 0 {
		return 0, errOverdrawn // undoes the change
	}
	return a.Balance, nil // saves it before the reply
}

// This example keeps the balance of an account, on a cluster of one node.
func Example() {
	ctx := context.Background()
	options := node.Options{Applications: []gen.ApplicationBehavior{app.New(app.Options{Size: 1, InMemory: true})}}
	_, n, err := dist.Start(ctx, "bank@127.0.0.1", options, dist.Options{Cookie: "secret", EPMD: dist.EPMD{Off: true}})
	if err != nil {
		log.Fatal(err)
	}
	kv, err := paxoskv.Of(n)
	if err != nil {
		log.Fatal(err)
	}
	defer kv.Close()

	host := accounts.Host() // an application adds it to its supervisor
	_, err = n.Spawn(host.Name, host.Options, host.Child)
	if err != nil {
		log.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for _, amount := range []int{10, -30, -3} {
		fmt.Println(book(ctx, n, "alice", amount))
	}
	// Output:
	// 10 <nil>
	// 0 overdrawn
	// 7 <nil>
}
