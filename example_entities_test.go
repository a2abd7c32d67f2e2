package paxoskv_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/paxoskv/paxoskv"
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

func runBank(ctx context.Context, name string) error {
	store, err := paxoskv.Start(ctx, name, paxoskv.InMemory(), paxoskv.Size(1), paxoskv.Cookie("secret"), paxoskv.Entities(accounts))
	if err != nil {
		return err
	}
	defer store.Close()

	kv := store.Text()
	if _, err := kv.Set(ctx, "app/mode", "fast"); err != nil {
		return err
	}
	mode, err := paxoskv.As[string](kv.Get(ctx, "app/mode"))
	fmt.Println(mode, err)

	fmt.Println(book(ctx, store, "alice", 10))
	fmt.Println(book(ctx, store, "alice", -30))
	return nil
}

// This example uses a key and an entity, on a cluster of one node.
func ExampleEntities() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := runBank(ctx, "bank@127.0.0.1"); err != nil {
		log.Fatal(err)
	}
	// Output:
	// fast <nil>
	// 10 <nil>
	// 0 overdrawn
}
