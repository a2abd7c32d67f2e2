// Command auction is a node of an auction service. It is a member of the store, hosts a share of
// the lots and the accounts, and reads commands from standard input. See README.md.
package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/paxoskv/paxoskv"
)

const members = "a@127.0.0.1,b@127.0.0.1,c@127.0.0.1"

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: auction NODE, which is one of ", members)
	}
	if err := run(os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

func run(name string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	kv, err := paxoskv.Start(ctx, name, paxoskv.Join(members), paxoskv.InMemory(), paxoskv.Entities(Accounts, Lots))
	if err != nil {
		return err
	}
	go runConsole(ctx, kv)
	select {
	case <-ctx.Done():
		return kv.Close() // hands the entities over to the other nodes
	case <-kv.Done():
		return kv.Err()
	}
}
