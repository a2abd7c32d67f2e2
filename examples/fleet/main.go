// Command fleet is an ergo application that runs the store under its own supervisor. It has a
// process for each connected device, a registry of those processes that Erlang nodes share, a
// singleton that follows the registry, and an entity for each device. Run it on three nodes, with
// Erlang's cookie:
//
//	export PAXOSKV_COOKIE=$(cat ~/.erlang.cookie)
//	go run ./examples/fleet a@127.0.0.1 127.0.0.1:8081
//	go run ./examples/fleet b@127.0.0.1 127.0.0.1:8082
//	go run ./examples/fleet c@127.0.0.1 127.0.0.1:8083
//
// docs/guides/supervisors.md explains it.
package main

import (
	"context"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"

	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/sup"
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: fleet NAME@HOST HTTP_ADDRESS")
	}
	if err := run(os.Args[1], os.Args[2]); err != nil {
		log.Fatal(err)
	}
}

func run(name, address string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	options := sup.Options{
		Join:    "a@127.0.0.1,b@127.0.0.1,c@127.0.0.1",
		DataDir: os.ExpandEnv("$HOME/fleet-data/" + name),
	}
	n, err := dist.StartNode(name, os.Getenv("PAXOSKV_COOKIE"), node.Options{
		Applications: []gen.ApplicationBehavior{&application{store: options}},
	})
	if err != nil {
		return err
	}
	store, err := paxoskv.Of(n)
	if err != nil {
		return err
	}
	defer store.Close() // hands the singleton and the entities over, and stops the node

	server := &http.Server{Addr: address, Handler: routes(n, store)}
	defer server.Close()
	failed := make(chan error, 1)
	go func() { failed <- server.ListenAndServe() }()
	select {
	case err := <-failed:
		return err
	case <-store.Done():
		return store.Err()
	case <-ctx.Done():
		return nil
	}
}
